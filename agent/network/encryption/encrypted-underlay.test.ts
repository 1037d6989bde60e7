import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, test } from 'node:test'
import type { OverlayTable, TunnelKey } from '../../../src/api/engine/overlay.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import { FakeNetworkKernel } from '../../kernel/fake-network-kernel.ts'
import { RecordFiles } from '../../disk/record-files.ts'
import { EncryptedUnderlay } from './encrypted-underlay.ts'
import { KEY_LIFE_MS, type OwnKeys } from './own-keys.ts'

const NETNS = '/run/netns/encrypted'
const PEER = '7.7.7.7'
let folder: string
let kernel: FakeNetworkKernel
let clock: FakeClock
let underlay: EncryptedUnderlay

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'shoal-keys-'))
  kernel = new FakeNetworkKernel()
  clock = new FakeClock()
  underlay = start()
})
afterEach(async () => {
  await underlay[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

function start(): EncryptedUnderlay {
  const logger = new MemoryLogger()
  const files = new RecordFiles<OwnKeys>(folder, { durable: false, logger, isSound: () => true })
  return new EncryptedUnderlay({ kernel, files, netns: NETNS, clock, random: new SeededRandom(1), logger })
}
let revision = 0
function table(keys: readonly TunnelKey[], more: { readonly renewBeforeMs?: number } = {}): OverlayTable {
  const peers = [{ nodeId: 'n2', address: PEER, dataAddress: '10.99.0.2', keys }]
  const encryption = { address: '8.8.8.8', peers, renewBeforeMs: 0, ...more }
  return { networkId: 'sealed', revision: ++revision, mtu: 0, encrypted: true, encryption } as unknown as OverlayTable
}
const generations = (): readonly number[] => underlay.describe().keys.map(key => key.generation)
const keyOf = (generation: number): TunnelKey => ({ generation, publicKey: `peer's ${generation}`, port: 4788 })
/** Key generation that packets for the peer use: the digits at the end of the device's name. */
function wayToPeer(): number | undefined {
  const last = kernel.linkOperations.flatMap(({ operation }) =>
    (operation.kind === 'add-route' || operation.kind === 'delete-route') && operation.to === `${PEER}/32`
      ? [operation]
      : [],
  )
  const link = last.at(-1)?.link
  return link === undefined ? undefined : Number(link.slice(-1))
}
const devices = (): readonly string[] => kernel.links.names(NETNS)

test('a host has a device of WireGuard for its key, in a namespace without any other link', async () => {
  const [own = 0] = generations()
  await underlay.apply(table([keyOf(own)]))
  assert.equal(devices().length, 1)
  assert.deepEqual(
    [...(kernel.wireguard.devices.get(devices()[0] ?? '')?.values() ?? [])],
    [
      {
        publicKey: `peer's ${own}`,
        endpoint: { ip: '10.99.0.2', port: 4788 },
        address: PEER,
        keepaliveSeconds: 25,
      },
    ],
  )
  assert.equal(wayToPeer(), own % 10)
  await underlay.remove('sealed')
  assert.ok(!kernel.netns.exists(NETNS))
})

test('a host sends with a new key after a handshake with the peer, and then removes the old one', async () => {
  const [old = 0] = generations()
  kernel.wireguard.handshakes.set(`peer's ${old}`, clock.nowMs())
  await underlay.apply(table([keyOf(old)]))
  await underlay.apply(table([keyOf(old), keyOf(old + 1)]))
  assert.deepEqual(generations(), [old, old + 1], 'it follows a peer that changes')
  assert.equal(devices().length, 2)
  await clock.advance(5_000)
  assert.equal(wayToPeer(), old % 10, 'the peer may not know the new key yet')
  kernel.wireguard.handshakes.set(`peer's ${old + 1}`, clock.nowMs())
  await clock.advance(1_000)
  assert.equal(wayToPeer(), (old + 1) % 10)
  assert.equal(devices().length, 2, 'the peer may send by the old key for a while')
  await clock.advance(90_000)
  assert.deepEqual([generations(), devices().length], [[old + 1], 1])
})

test('a host that was away for five days, which is ten generations, has a device for each of its keys', async () => {
  const [own = 0] = generations()
  await underlay.apply(table([keyOf(own)]))
  await underlay.apply(table([keyOf(own + 10)]))
  assert.deepEqual(generations(), [own, own + 10])
  assert.equal(devices().length, 2)
})

test('keys are made anew after twelve hours, and when the cluster asks', async () => {
  const [first = 0] = generations()
  await underlay.apply(table([]))
  await clock.advance(KEY_LIFE_MS - 60_000)
  assert.deepEqual(generations(), [first])
  await clock.advance(300_000)
  assert.deepEqual(generations(), [first + 1])
  await underlay.apply(table([], { renewBeforeMs: clock.nowMs() }))
  assert.deepEqual(generations(), [first + 1, first + 2])
  await clock.advance(300_000)
  assert.deepEqual(generations(), [first + 2], 'one order is followed once')
})

test('a restart keeps the keys; a device that has gone is made again with its routes', async () => {
  const before = underlay.describe()
  const [own = 0] = generations()
  await underlay.apply(table([keyOf(own)]))
  await underlay[Symbol.asyncDispose]()
  underlay = start()
  assert.deepEqual(underlay.describe(), before)
  await underlay.apply(table([keyOf(own)]))
  await kernel.wireguard.remove(NETNS, devices()[0] ?? '')
  kernel.linkOperations.length = 0
  await clock.advance(10_000)
  assert.equal(devices().length, 1)
  assert.equal(wayToPeer(), own % 10)
})

test('WireGuard takes the next port if another program has the usual one, and the other hosts learn it', async () => {
  kernel.wireguard.takenPorts.add(4788).add(4787)
  await underlay.apply(table([]))
  assert.deepEqual(
    underlay.describe().keys.map(key => key.port),
    [4786],
  )
})

test('WireGuard fails, instead of searching for ever, if other programs have all its ports', async () => {
  for (let port = 4770; port <= 4788; port++) kernel.wireguard.takenPorts.add(port)
  await assert.rejects(underlay.apply(table([])), { code: 'address-in-use' })
})

test('a host without WireGuard reports it with the remedy', async () => {
  kernel.wireguard.missing = 'install something'
  assert.deepEqual(underlay.describe(), { keys: [], problem: 'install something' })
  await assert.rejects(underlay.apply(table([])), {
    code: 'overlay-encryption-unsupported',
    message: /install something/,
  })
})
