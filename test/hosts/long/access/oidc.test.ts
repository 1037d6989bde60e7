/** CI jobs and people prove who they are at a real OIDC provider. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { generateKeyPair } from 'jose'
import type { Session } from '../../../../src/api/dashboard/access.ts'
import { shoalOk } from '../../../support/dashboard-lab.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { Job, ORIGIN, SHOAL } from './tokens/job.ts'
import { CLIENT, OidcProvider } from './tokens/provider.ts'

const provider = new OidcProvider()
let lab: Lab
let job: Job
const file = (name: string): string => join(lab.folder, name)
before(async () => {
  process.env['SSL_CERT_FILE'] = provider.caPath
  lab = await Lab.up('shoaloidc', 1)
  await Promise.all([lab.form(1, 1), provider.start(lab)])
  job = await Job.at(lab, 1)
  writeFileSync(file('roots.pem'), [job.caPath, provider.caPath].map(path => readFileSync(path, 'utf8')).join(''))
  writeFileSync(file('stack.yaml'), 'services: { web: { image: busybox, deploy: { replicas: 0 } } }')
  writeFileSync(file('secret'), `\uFEFF${CLIENT.secret}\r\n`)
})
after(async () => {
  provider[Symbol.dispose]()
  await dispose(lab)
})

const admin = (...words: readonly string[]): Promise<string> => shoalOk(lab, 1, ...words)
const deploy = (status: number, stack: string, variables: Record<string, string>): Promise<string> =>
  job.run(status, [SHOAL, 'stack', 'deploy', '-d', '-c', file('stack.yaml'), stack], variables)
const curl = (...words: readonly string[]): Promise<string> =>
  job.run(0, ['curl', '-s', '--cacert', file('roots.pem'), ...words])
const statusWith = (key: string, path: string): Promise<string> =>
  curl('-o', '/dev/null', '-w', '%{http_code}', '--oauth2-bearer', key, ORIGIN + path)

test('a trust needs an issuer that answers, and a claim', async () => {
  const add = (...flags: readonly string[]) => admin('trust', 'add', 'main', '--stack', 'shop', ...flags)
  await assert.rejects(add('--issuer', provider.issuer), /at least one claim/)
  await assert.rejects(add('--issuer', `${provider.issuer}/typo`, '--claim', 'a=b'), /answers with the status 404/)
  await assert.rejects(add('--issuer', 'https://10.99.0.254:1', '--claim', 'a=b'), /refuses the connection/)
  const claims = ['--claim', 'repository=acme/shop', '--claim', 'ref=refs/heads/main']
  assert.match(await add('--issuer', `${provider.issuer}/`, ...claims), /audience https:\/\/shoal\.example\.test/)
  await admin(
    'trust',
    'add',
    'previews',
    '--issuer',
    provider.issuer,
    '--claim',
    'repository=acme/*',
    '--stack',
    'shop-*',
  )
})

test('a job deploys the stacks of the trusts that its own token matches, and is named in the audit log', async () => {
  const asOnGithub = {
    ACTIONS_ID_TOKEN_REQUEST_URL: `${provider.issuer}/actions?api-version=2.0`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'of-the-job',
    NODE_EXTRA_CA_CERTS: file('roots.pem'),
  }
  for (const stack of ['shop', 'shop-1']) await deploy(0, stack, asOnGithub)
  const ofBranch = { SHOAL_ID_TOKEN: await provider.jobToken({ ref: 'refs/heads/try' }) }
  await deploy(0, 'shop-2', ofBranch)
  assert.match(await deploy(1, 'shop', ofBranch), /no access to the stack shop/)
  const { stdout } = await run('curl', ['-s', '--unix-socket', lab.socket(1), 'http://h/shoal/audit'])
  assert.match(stdout, /"Who":"acme\/shop#17"/)
})

test('other tokens are refused with the reason', async () => {
  const refused = [
    [await provider.jobToken({ repository: 'acme-evil/shop' }), /no trust matches .*repository=acme-evil\/shop/],
    [await provider.jobToken({ aud: 'https://other.test' }), /its audience is https:\/\/other\.test/],
    [await provider.jobToken({ exp: Date.now() / 1000 - 120 }), /has expired/],
    [await provider.jobToken({ iss: `${provider.issuer}/other` }), /is not trusted/],
    [await provider.jobToken({}, (await generateKeyPair('RS256')).privateKey), /signature verification failed/],
    ['nonsense', /not a JWT/],
  ] as const
  for (const [SHOAL_ID_TOKEN, reason] of refused) assert.match(await deploy(1, 'shop-3', { SHOAL_ID_TOKEN }), reason)
})

test('the removal of a trust ends the tokens that it has given', async () => {
  const token = (await job.run(0, [SHOAL, 'token', 'exchange'], { SHOAL_ID_TOKEN: await provider.jobToken({}) })).trim()
  assert.equal(await statusWith(token, '/services'), '200')
  await admin('trust', 'rm', 'main')
  assert.equal(await statusWith(token, '/services'), '401')
})

/** Follows the redirects as a browser with a new profile does. @returns the last page and its address */
async function visit(person: string): Promise<string> {
  provider.person = person
  return curl('-L', '-b', '/dev/null', '-w', '%{url_effective}', `${ORIGIN}/shoal/public/sso/start`)
}

async function signIn(person: string): Promise<Session> {
  const said = await visit(person)
  const Token = /\/#(\S+)$/.exec(said)?.[1] ?? assert.fail(said)
  return JSON.parse(await curl('-d', JSON.stringify({ Token }), `${ORIGIN}/shoal/session`)) as Session
}

const setUp = (...flags: readonly string[]): Promise<string> =>
  admin('sso', 'set', '--issuer', provider.issuer, '--client-id', CLIENT.id, '--group', 'staff=viewer', ...flags)

test('a wrong setting of single sign-on is named to the person who signs in', async () => {
  assert.match(await visit('ada'), /<p>Single sign-on is not set up/)
  assert.match(await setUp(), /Redirect URI: +https:\/\/shoal\.example\.test\/shoal\/public\/sso\/callback/)
  assert.match(await visit('ada'), /invalid_client/)
  await setUp('--client-secret-file', file('secret'))
  assert.match(await visit('ada'), /no claim "groups"; it may need another scope, or in Keycloak a mapper/)
})

test('people get the highest role of their groups, until the settings change', async () => {
  await setUp('--client-secret-file', file('secret'), '--scope', 'groups', '--group', 'ops=admin')
  const [ada, vic] = [await signIn('ada'), await signIn('vic')]
  assert.deepEqual([ada.Name, ada.Role, vic.Role], ['ada', 'admin', 'viewer'])
  assert.deepEqual([await statusWith(ada.Key, '/swarm'), await statusWith(vic.Key, '/swarm')], ['200', '403'])
  assert.match(await visit('eve'), /none of your groups has a role: guests/)
  assert.match(await curl(`${ORIGIN}/shoal/public/sso/callback?code=x&state=y`), /began in another browser/)
  assert.doesNotMatch(await curl('--oauth2-bearer', ada.Key, `${ORIGIN}/shoal/sso`), new RegExp(CLIENT.secret))
  const found = await run('grep', ['-rlsF', '-D', 'skip', CLIENT.secret, join(lab.folder, 'h1')])
  assert.equal(found.stdout, '')
  await admin('sso', 'rm')
  assert.equal(await statusWith(ada.Key, '/info'), '401')
})

test('one person is signed out by an admin, or signs out, and the others stay', async () => {
  await setUp('--client-secret-file', file('secret'), '--scope', 'groups', '--group', 'ops=admin')
  const [ada, adaElsewhere, vic, vicElsewhere] = [
    await signIn('ada'),
    await signIn('ada'),
    await signIn('vic'),
    await signIn('vic'),
  ]
  const statuses = async (): Promise<readonly string[]> =>
    Promise.all([ada, adaElsewhere, vic, vicElsewhere].map(async ({ Key }) => statusWith(Key, '/info')))
  assert.match(await admin('token', 'ls'), /ada +session +admin[^]*vic +session +viewer/)
  const stream = join(lab.folder, 'events')
  const flags = ['-sN', '--cacert', file('roots.pem'), '-D', stream, '--oauth2-bearer', ada.Key]
  const streaming = job.run(0, ['sh', '-c', 'curl "$@"; true', 'sh', ...flags, `${ORIGIN}/events`])
  await eventually('the stream', 60_000, async () => / 200/.exec(readFileSync(stream, 'utf8')) ?? undefined)
  await admin('token', 'rm', 'ada')
  await streaming
  assert.deepEqual(await statuses(), ['401', '401', '200', '200'])
  assert.equal(
    await curl('-X', 'DELETE', '-w', '%{http_code}', '--oauth2-bearer', vic.Key, `${ORIGIN}/shoal/session`),
    '204',
  )
  assert.deepEqual(await statuses(), ['401', '401', '401', '200'])
  await admin('sso', 'rm')
  assert.doesNotMatch(await admin('token', 'ls'), /session/)
})

test('people sign in whichever method the client has for its secret, and a wrong secret is named', async () => {
  await setUp('--client-secret-file', file('secret'), '--scope', 'groups')
  for (const place of ['header', 'body', undefined] as const) {
    provider.secretIn = place
    assert.equal((await signIn('vic')).Role, 'viewer')
  }
  writeFileSync(file('wrong'), 'another-secret')
  await setUp('--client-secret-file', file('wrong'))
  assert.match(await visit('vic'), /invalid_client/)
})

test("Keycloak's realm roles need no mapper", async () => {
  provider.hasRealmRoles = true
  await setUp('--client-secret-file', file('secret'), '--groups-claim', 'realm_access.roles', '--group', 'ops=admin')
  assert.deepEqual([(await signIn('ada')).Role, (await signIn('vic')).Role], ['admin', 'viewer'])
})
