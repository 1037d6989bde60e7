import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { FakeClock } from '../../../../src/platform/clock/fake-clock.ts'
import { Container } from '../record/container.ts'
import { NEW_STATE, type ContainerRecord } from '../record/container-record.ts'
import { HealthMonitor } from './health-monitor.ts'

const RECORD: ContainerRecord = {
  id: 'ab'.repeat(32),
  name: 'web',
  created: '2024-01-01T00:00:00Z',
  imageId: 'sha256:1',
  diffIds: [],
  config: { Healthcheck: { Test: ['CMD', 'check'], Interval: 1e9, Retries: 1 } },
  hostConfig: {},
  endpoints: {},
  mounts: [],
  state: { ...NEW_STATE, status: 'running' },
  restartCount: 0,
  stoppedByUser: false,
}

test('the health monitor keeps checking and reporting while the disk is full', async () => {
  const clock = new FakeClock()
  let isFull = true
  const unsaved: unknown[] = []
  const container = new Container(
    RECORD,
    async () => {
      if (isFull) throw new Error('no space left on device')
    },
    err => {
      unsaved.push(err)
    },
  )
  const published: string[] = []
  let exitCode = 0
  const monitor = new HealthMonitor({
    clock,
    probe: async () => ({ exitCode, output: '' }),
    publish: (_container, action) => {
      published.push(action)
    },
  })
  const status = (): unknown => container.state.health?.Status
  const ended = new AbortController()
  const running = monitor.run(container, ended.signal)
  await clock.advance(1000)
  assert.equal(status(), 'healthy')
  assert.ok(unsaved.length > 0)
  isFull = false
  exitCode = 1
  await clock.advance(1000)
  assert.equal(status(), 'unhealthy')
  assert.deepEqual(published, ['health_status: healthy', 'health_status: unhealthy'])
  ended.abort(new Error('ended'))
  await running
})

test('a health check that times out counts as failed, and its log keeps the output', async () => {
  const clock = new FakeClock()
  const config = { Healthcheck: { ...RECORD.config.Healthcheck, Timeout: 2e9 } }
  const container = new Container(
    { ...RECORD, config },
    async () => undefined,
    () => undefined,
  )
  const monitor = new HealthMonitor({
    clock,
    probe: async (_container, _command, signal) => {
      await once(signal, 'abort')
      return { exitCode: 137, output: 'connecting to the database\n' }
    },
    publish: () => undefined,
  })
  const ended = new AbortController()
  const running = monitor.run(container, ended.signal)
  await clock.advance(1000)
  await clock.advance(2000)
  const [result] = container.state.health?.Log ?? []
  assert.deepEqual(
    [result?.ExitCode, result?.Output],
    [-1, 'Health check exceeded timeout (2s): connecting to the database\n'],
  )
  ended.abort(new Error('ended'))
  await running
})

test('no check starts during a freeze, and one that a freeze interrupts does not count', async () => {
  const clock = new FakeClock()
  const container = new Container(
    RECORD,
    async () => undefined,
    () => undefined,
  )
  let probes = 0
  const monitor = new HealthMonitor({
    clock,
    probe: async () => {
      probes++
      await clock.sleep(500)
      return { exitCode: 1, output: 'cannot exec in a paused container' }
    },
    publish: () => undefined,
  })
  const ended = new AbortController()
  const running = monitor.run(container, ended.signal)
  await clock.advance(1000)
  const suspension = monitor.suspend(container)
  for (let step = 0; step < 20; step++) await clock.advance(500)
  assert.deepEqual([probes, container.state.health?.Status], [1, undefined])
  suspension[Symbol.dispose]()
  for (let step = 0; step < 2; step++) await clock.advance(500)
  assert.deepEqual([probes, container.state.health?.Status], [2, 'unhealthy'])
  ended.abort(new Error('ended'))
  await running
})
