import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { TLSSocket } from 'node:tls'
import type { CheckTarget } from '../../../src/api/engine/build-request.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { certificatePair } from '../../../test/support/certificate-pair.ts'
import { MemoryRegistry } from '../../../test/support/memory-registry.ts'
import { NameLookup } from './name-lookup.ts'
import { Registries } from './registries.ts'
import { DEFAULT_REGISTRY_CONFIG, type RegistryConfig } from './registry-config.ts'

const refuseAll: CheckTarget = async ({ host, addresses }) => {
  throw new Error(`refused ${host} at ${addresses.join()}`)
}
const urlAt = (registries: Registries, domain: string): Promise<string> =>
  registries.at(domain, {}, { mirrors: true }, async ({ url }) => url)

/** Every name is this host's. */
function registriesWith(config: Partial<RegistryConfig>): Registries {
  const lookup = new NameLookup(async () => [{ address: '127.0.0.1', family: 4 }])
  return new Registries({ config: () => ({ ...DEFAULT_REGISTRY_CONFIG, ...config }), lookup, clock: new SystemClock() })
}

test("a guarded client checks a server before it asks a proxy for it, and may use the admin's mirrors", async () => {
  await using server = await MemoryRegistry.listen()
  const url = `http://${server.domain}`
  const proxied = registriesWith({ proxies: { http: url } }).guarded(refuseAll)
  await assert.rejects(urlAt(proxied, 'registry.test'), /refused registry\.test at 127\.0\.0\.1/)
  assert.deepEqual(server.requests, [])
  assert.equal(await urlAt(registriesWith({ mirrors: [url] }).guarded(refuseAll), 'docker.io'), url)
})

test("a guarded client does not show the host's certificate", async t => {
  const pair = certificatePair('localhost')
  const shown: boolean[] = []
  const options = { cert: pair, key: pair, ca: pair, requestCert: true, rejectUnauthorized: false }
  await using server = createServer(options, ({ socket }, response) => {
    shown.push((socket as TLSSocket).authorized)
    response.end()
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const domain = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const folder = await mkdtemp(join(tmpdir(), 'certs-'))
  t.after(() => rm(folder, { recursive: true }))
  await mkdir(join(folder, domain))
  for (const name of ['client.cert', 'client.key']) await writeFile(join(folder, domain, name), pair)
  const registries = registriesWith({ certificateFolders: [folder] })
  for (const each of [registries, registries.guarded(async () => undefined)]) await urlAt(each, domain)
  assert.deepEqual(shown, [true, false])
})
