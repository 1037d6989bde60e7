/** What differs between the releases of lego. No authority answers here; http-wildcards makes whole orders. */
import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { orderByLego } from '../../../../src/platform/acme/lego.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { unpackCurrentAcmeTools } from '../../../support/loopback-authority.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'

const PATH = process.env['PATH']
/**
 * Stands in for lego 5, which neither Debian nor conda-forge has. After v5.3.1 of https://github.com/go-acme/lego:
 * its migration guide, cmd/internal/storage/storage_accounts.go, cmd/logger.go and main.go.
 */
const LEGO_5 = String.raw`#!/bin/sh -e
[ "$1" != --version ] || exec echo lego version 5.3.1 linux/amd64
[ "$1" = run ] || { echo 'flag provided but not defined: -path' >&2; exit 1; }
cd "$(printf '%s\n' "$@" | sed -n 's/^--path=//p')"
grep -q 'PRIVATE KEY' accounts/127.0.0.1_1/shoal/shoal.key
grep -q '"registration":{"status":"valid","accountURL":"https:' accounts/127.0.0.1_1/shoal/account.json
[ "$HETZNER_API_TOKEN" != right-token ] || { mkdir certificates; exec echo chain >certificates/_.apps.test.crt; }
[ "$LEGO_LOG_FORMAT" = json ]
echo '{"level":"WARN","msg":"Cleaning up","error":"no record"}'
printf '{"level":"ERROR","msg":"Error","error":"hetzner: \\"%s\\" is unknown"}\n' "$HETZNER_API_TOKEN"
exit 1
`

function orderAtHetzner(folderOfLego: string, variables: Record<string, string>): Promise<string> {
  process.env['PATH'] = `${folderOfLego}:${PATH}`
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const keyPem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  const order = {
    account: { directory: 'https://127.0.0.1:1/dir', email: '', keyPem },
    accountUrl: 'https://127.0.0.1:1/account/1',
    provider: { name: 'hetzner', variables, resolvers: ['127.0.0.1:1'] },
    ...{ profile: undefined, request: Buffer.alloc(0), roots: certificatePair('ca.test') },
  }
  return orderByLego(order, new AbortController().signal)
}

test("Hetzner needs a token of its present API, and a newer lego than Debian 12's", async () => {
  const [current, remedy] = [await unpackCurrentAcmeTools(), /lego 4\.27 or later.*HETZNER_API_TOKEN/]
  await assert.rejects(orderAtHetzner('/usr/bin', { HETZNER_API_TOKEN: 'right-token' }), remedy)
  await assert.rejects(orderAtHetzner(current, { HETZNER_API_KEY: 'old-key' }), remedy)
  await assert.rejects(orderAtHetzner(current, { HETZNER_API_TOKEN: 'right-token' }), { reason: 'unreachable' })
})

test('lego 5 gets its flags and account in its own form, and its error is shown without credentials', async () => {
  using folder = new ProjectFolder({ lego: LEGO_5 })
  chmodSync(join(folder.path, 'lego'), 0o755)
  assert.equal(await orderAtHetzner(folder.path, { HETZNER_API_TOKEN: 'right-token' }), 'chain\n')
  await assert.rejects(orderAtHetzner(folder.path, { HETZNER_API_TOKEN: 'wrong-token' }), {
    message: 'lego: hetzner: "$HETZNER_API_TOKEN" is unknown',
  })
})
