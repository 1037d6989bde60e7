import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { make } from '../../src/api/codec/codec.ts'
import { createLatch } from '../../src/base/async/latch.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { until } from '../../test/support/until.ts'
import { NetworkProgrammer } from './network-programmer.ts'

test('the ingress network is confirmed when the proxy serves it, and other networks do not wait for that', async () => {
  const applied = new Map<string, number>()
  let serve = (): void => undefined
  const programmer = new NetworkProgrammer({
    engine: {
      applyOverlay: async ({ networkId, revision }) => void applied.set(networkId, revision),
      removeOverlay: async networkId => void applied.delete(networkId),
      overlayRevisions: () => applied,
    },
    proxy: {
      apply: ({ revision }) =>
        revision === 7 ? Promise.reject(new Error('not loaded')) : new Promise(resolve => (serve = resolve)),
      stop: async () => {},
    },
    clock: new FakeClock(),
    logger: new MemoryLogger(),
  })
  try {
    const ingress = { networkId: 'mesh', ingress: true, httpIngress: { acmeThumbprint: '' } }
    programmer.put(make('NetworkTable', { ...ingress, revision: 5 }))
    await until(() => applied.get('mesh') === 5)
    programmer.put(make('NetworkTable', { networkId: 'other', revision: 6 }))
    await until(() => applied.get('other') === 6)
    assert.deepEqual(
      [...programmer.revisions()],
      [
        ['mesh', 0],
        ['other', 6],
      ],
    )
    serve()
    await until(() => programmer.revisions().get('mesh') === 5)
    programmer.put(make('NetworkTable', { ...ingress, revision: 7 }))
    await until(() => applied.get('mesh') === 7)
    await setImmediate()
    assert.equal(programmer.revisions().get('mesh'), 5, 'a table that the proxy has failed to load')
  } finally {
    serve()
    await programmer[Symbol.asyncDispose]()
  }
})

test('a stand-in is a backend for the kernel, but not for the HTTP ingress', async () => {
  const seen: Record<string, unknown> = {}
  await using programmer = new NetworkProgrammer({
    engine: {
      applyOverlay: async ({ services, endpoints }) => {
        seen['kernel'] = [services[0]?.backends, endpoints[0]?.ready]
      },
      removeOverlay: async () => {},
      overlayRevisions: () => new Map(),
    },
    proxy: { apply: async ({ services }) => void (seen['proxy'] = services[0]?.backends), stop: async () => {} },
    clock: new FakeClock(),
    logger: new MemoryLogger(),
  })
  programmer.put(
    make('NetworkTable', {
      ...{ networkId: 'mesh', ingress: true, httpIngress: {}, services: [{ serviceId: 's' }] },
      endpoints: [{ serviceId: 's', address: '10.0.0.5', standsIn: true }],
    }),
  )
  await until(() => 'proxy' in seen)
  assert.deepEqual(seen, { kernel: [['10.0.0.5'], true], proxy: [] })
})

test('a network that is removed during its creation is listed until it has left the kernel', async () => {
  const [clock, applied] = [new FakeClock(), new Map<string, number>()]
  await using programmer = new NetworkProgrammer({
    engine: {
      applyOverlay: async ({ networkId }) => clock.sleep(100).then(() => void applied.set(networkId, 1)),
      removeOverlay: async networkId => void applied.delete(networkId),
      overlayRevisions: () => applied,
    },
    clock,
    logger: new MemoryLogger(),
  })
  programmer.put(make('NetworkTable', { networkId: 'n' }))
  await clock.advance(10)
  programmer.remove('n')
  const meanwhile = programmer.ids()
  await clock.advance(100)
  assert.deepEqual([meanwhile, programmer.ids(), applied.size], [['n'], [], 0])
})

test('a network that keeps failing is tried at growing intervals, however many tables came', async () => {
  const clock = new FakeClock()
  let attempts = 0
  await using programmer = new NetworkProgrammer({
    engine: {
      applyOverlay: async () => Promise.reject(new Error(`attempt ${++attempts}`)),
      removeOverlay: async () => {},
      overlayRevisions: () => new Map(),
    },
    clock,
    logger: new MemoryLogger(),
  })
  for (let revision = 1; revision <= 10; revision++) {
    programmer.put(make('NetworkTable', { networkId: 'n', revision }))
    await clock.advance(10)
  }
  assert.equal(attempts, 10)
  await clock.advance(60_000)
  assert.equal(attempts, 14)
})

test("a table is confirmed once a starting task's assets are here, and later tables do not wait for them", async () => {
  const [applied, served] = [new Map<string, number>(), [] as number[]]
  const fetches = new Map([5, 6].map(revision => [revision, createLatch()]))
  await using programmer = new NetworkProgrammer({
    engine: {
      applyOverlay: async ({ networkId, revision }) => void applied.set(networkId, revision),
      removeOverlay: async () => {},
      overlayRevisions: () => applied,
    },
    proxy: { apply: async ({ revision }) => void served.push(revision), stop: async () => {} },
    assets: { follow: async ({ revision }) => fetches.get(revision)?.opened },
    clock: new FakeClock(),
    logger: new MemoryLogger(),
  })
  for (const revision of fetches.keys()) {
    programmer.put(make('NetworkTable', { networkId: 'mesh', ingress: true, httpIngress: {}, revision }))
    await until(() => served.includes(revision))
  }
  assert.equal(programmer.revisions().get('mesh'), 0)
  for (const revision of [6, 5]) {
    fetches.get(revision)?.open()
    await setImmediate()
    assert.equal(programmer.revisions().get('mesh'), 6)
  }
})
