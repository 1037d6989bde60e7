/** Behaviour of public registries that the specification leaves open, and of old registries. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, test } from 'node:test'
import { digestOf, MemoryRegistry } from '../../../test/support/memory-registry.ts'
import { closeAll, collect, layerOf, open, owned, passing, pull } from '../../../test/support/registry-world.ts'
import { registryTls } from './registry-tls.ts'

afterEach(closeAll)

const LOGIN = { username: 'me', password: 'secret' }

test('a redirect to another host is followed without the credentials of the first', async () => {
  const world = await open()
  const other = await MemoryRegistry.listen()
  owned.push(other)
  other.behaviour.auth = { kind: 'public' }
  other.addImage('team/app', '1', [layerOf('there')])
  world.registry.behaviour.redirectTo = `http://${other.domain}`
  await pull(world, 'team/app:1', { auth: LOGIN })
  const name = `${world.registry.domain}/team/app`
  await world.engine.images.tag(`${name}:1`, name, '2')
  const registryAuth = Buffer.from(JSON.stringify(LOGIN)).toString('base64url')
  other.blobs.clear()
  await collect(world.engine.images.push({ name, tag: '2', registryAuth }))
  assert.ok(other.manifests.has('team/app:2'))
  assert.equal(other.blobs.size, 2)
  assert.deepEqual([...other.authorizations], [`Bearer let-me-in-${other.domain}`])
  await assert.rejects(world.engine.images.login({ ...LOGIN, serveraddress: world.registry.domain }), {
    code: 'login-denied',
    message: `${world.registry.domain} sends its visitors to ${other.domain}: log in to that one, by its name`,
  })
})

test('a public image is pulled without a login when the registry offers both tokens and passwords', async () => {
  const world = await open()
  world.registry.behaviour.auth = { kind: 'public', otherChallenge: 'Basic realm="Registry"' }
  world.registry.addImage('team/app', '1', [layerOf('free')])
  await pull(world)
  assert.equal((await world.engine.images.list({})).length, 1)
})

test('a pull waits for a short Retry-After, and reports a longer one', async () => {
  const world = await open()
  world.registry.addImage('team/app', '1', [layerOf('busy')])
  world.registry.behaviour.failWith = { status: 429, code: 'TOOMANYREQUESTS', times: 1, retryAfter: '5' }
  const before = world.clock.monotonicMs()
  await passing(world, pull(world))
  assert.equal(world.clock.monotonicMs() - before, 5000)
  const inSixHours = new Date(Date.now() + 6 * 3_600_000).toUTCString()
  for (const [retryAfter, words] of [
    ['300', '5 minutes'],
    [inSixHours, '6 hours'],
  ] as const) {
    world.registry.behaviour.failWith = { status: 429, code: 'TOOMANYREQUESTS', times: 9, retryAfter }
    await assert.rejects(pull(world, 'team/app:2'), {
      message: `toomanyrequests: toomanyrequests; it asks to try again in ${words}`,
    })
  }
})

test('a pull accepts manifests of old tools and digests of other algorithms', async () => {
  const world = await open()
  const { registry } = world
  const layer = layerOf('old')
  const digest512 = (bytes: Buffer): string => `sha512:${createHash('sha512').update(bytes).digest('hex')}`
  const config = Buffer.from(JSON.stringify({ rootfs: { type: 'layers', diff_ids: [digestOf(layer)] } }))
  for (const bytes of [layer, config]) registry.blobs.set(digest512(bytes), bytes)
  const manifest = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      config: { mediaType: 'application/json', digest: digest512(config), size: config.length },
      layers: [{ digest: digest512(layer), size: layer.length }],
    }),
  )
  const name = `team/app:${digest512(manifest)}`
  registry.manifests.set(name, { bytes: manifest, mediaType: 'application/vnd.oci.image.manifest.v1+json' })
  await pull(world, `team/app@${digest512(manifest)}`)
  const image = await world.engine.images.inspect(`${registry.domain}/team/app@${digest512(manifest)}`)
  assert.equal(image.Id, digestOf(config))
  registry.behaviour.tampered.add(digest512(layer))
  await world.engine.images.remove(image.Id ?? '', { force: true, prune: true })
  await assert.rejects(pull(world, `team/app@${digest512(manifest)}`), /verification failed for digest sha512/)
})

test("additional certificate authorities are read from the distribution's bundle", async () => {
  const folder = mkdtempSync('/tmp/shoal-roots-')
  try {
    writeFileSync(join(folder, 'bundle.pem'), 'company')
    const paths = [join(folder, 'none'), join(folder, 'bundle.pem')]
    assert.match((await registryTls('host', [], paths)).ca.join(), /^company$/m)
    assert.match((await registryTls('host', [], [])).ca.join(), /BEGIN CERTIFICATE/)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
})
