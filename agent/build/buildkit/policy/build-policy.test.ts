import assert from 'node:assert/strict'
import { test } from 'node:test'
import type {
  CheckPolicyRequest,
  CheckPolicyResponse,
  SourceRule,
} from '../../../../src/api/generated/buildkit/policy.ts'
import { make, type Draft } from '../../../../src/api/codec/codec.ts'
import { BuildPolicy, type PolicyDeps } from './build-policy.ts'

const [ALLOW, DENY, CONVERT] = [0, 1, 2]
const DIGEST = `sha256:${'a'.repeat(64)}`
const HUB = 'docker-image://docker.io/library'

function policyOf(
  rules: readonly Draft<SourceRule>[],
  decide?: (request: CheckPolicyRequest) => Draft<CheckPolicyResponse>,
): BuildPolicy {
  const unary = async (_method: unknown, request: CheckPolicyRequest) =>
    make('CheckPolicyResponse', decide?.(request) ?? {})
  const deps: PolicyDeps = {
    rules: [make('SourceRules', { rules })],
    verifier: decide && ({ unary } as PolicyDeps['verifier']),
    architecture: 'amd64',
    resolve: async name => {
      const isLocal = !name.includes('remote')
      return { isLocal, digest: isLocal ? undefined : DIGEST, configDigest: 'sha256:1', config: Buffer.from('{}') }
    },
  }
  return new BuildPolicy(deps, new AbortController().signal)
}
const rule = (action: number, identifier: string, updates?: Draft<SourceRule['updates']>): Draft<SourceRule> => ({
  action,
  selector: { identifier },
  updates,
})

test('the last ALLOW or DENY that matches counts, by the name and by the digest behind it', async () => {
  const policy = policyOf([rule(DENY, '*'), rule(ALLOW, `${HUB}/busybox:*`), rule(ALLOW, `${HUB}/remote:*`)])
  assert.equal(await policy.image('busybox', ''), 'busybox')
  assert.equal(await policy.image('remote:1', ''), `docker.io/library/remote:1@${DIGEST}`)
  await assert.rejects(policy.image('alpine', ''), /source "docker-image:.*alpine:latest" denied by policy/)
  await assert.rejects(policy.check({ identifier: 'local://context', attrs: {} }), /denied/)
  await assert.rejects(policy.address({ address: 'https://u:pw@a.test/f', checksum: undefined }), /"https:\/\/a.test/)
  await assert.rejects(policyOf([rule(DENY, `*@${DIGEST}`)]).image('remote', ''), /denied by policy/)
})

test('CONVERT replaces images, addresses and checksums, and its result is decided again', async () => {
  const policy = policyOf([
    rule(CONVERT, `${HUB}/go:*`, { identifier: 'docker-image://mirror.test/go:${1}-slim' }),
    rule(DENY, 'docker-image://mirror.test/go:1-*'),
    rule(CONVERT, 'https://a.test/f', { attrs: { 'http.checksum': DIGEST } }),
    rule(CONVERT, 'git://a.test/site.git#main', { identifier: 'git://a.test/site.git#v1:docs' }),
    rule(CONVERT, 'https://a.test/image', { identifier: `${HUB}/busybox` }),
    rule(CONVERT, 'https://a.test/mode', { attrs: { 'http.perm': '0777' } }),
    rule(CONVERT, 'https://circle.test/*', { identifier: 'https://circle.test/x$1' }),
  ])
  const address = (text: string) => policy.address({ address: text, checksum: undefined })
  assert.equal(await policy.image('go:2', ''), 'mirror.test/go:2-slim')
  await assert.rejects(policy.image('go:1', ''), /go:1-slim" denied/)
  assert.deepEqual(await address('https://a.test/f'), { address: 'https://a.test/f', checksum: DIGEST })
  assert.equal((await address('git@a.test:site.git#main')).address, 'git@a.test:site.git#v1:docs')
  await assert.rejects(address('https://a.test/image'), /a policy that converts .* is not supported/)
  await assert.rejects(address('https://a.test/mode'), /changes http.perm/)
  await assert.rejects(address('https://circle.test/'), /too many conversions/)
})

test('rules may be regular expressions with constraints, and invalid ones fail at once', async () => {
  const constraints = [{ key: 'http.checksum', value: '' }]
  const policy = policyOf([{ action: DENY, selector: { identifier: '^https?://', matchType: 2, constraints } }])
  await policy.address({ address: 'https://a.test/f', checksum: DIGEST })
  await assert.rejects(policy.address({ address: 'https://a.test/f', checksum: undefined }), /denied/)
  for (const bad of [{ action: DENY }, rule(7, 'a'), rule(CONVERT, 'a'), rule(DENY, '**')])
    assert.throws(() => policyOf([bad]), /source policy: /)
})

test("a client that decides gets an image's digest when it asks, and other questions are refused", async () => {
  const policy = policyOf([], ({ source: facts, platform }) => {
    if (facts?.image === undefined) return { question: {} }
    const isAllowed = facts.image.digest === DIGEST && platform?.architecture === 'arm64'
    return { decision: { action: isAllowed ? ALLOW : DENY, reasons: [{ message: 'not pinned' }] } }
  })
  assert.match(await policy.image('remote', 'linux/arm64'), /@sha256:a/)
  await assert.rejects(policy.image('busybox', ''), /not allowed by policy: action DENY; not pinned/)
  await assert.rejects(policy.address({ address: 'https://a.test/a.git', checksum: undefined }), /reads checksums/)
  const signed = policyOf([], () => ({ question: { image: { attestationChain: true } } }))
  await assert.rejects(signed.image('remote', ''), /reads provenance or signatures/)
})
