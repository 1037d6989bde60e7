import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { awaitInitialization } from './initialization.ts'

const READY_S = 700
const SETUP = 'bash /usr/local/bin/docker-entrypoint.sh mariadbd '

interface Server {
  readonly command?: string
  /** The command line of its process. */
  readonly process?: string
  readonly hasData?: boolean
  /** Absent: it is its slot's first task. */
  readonly byUpdate?: boolean
  /** Set if its version has run well. */
  readonly hungStarts?: number
  /** The address of its port. */
  readonly listens?: string
  readonly isConnected?: boolean
  readonly bytesPerSecond?: number
  /** What those bytes go to. By default, its data. */
  readonly writes?: 'logs'
  /** The bytes are those of children that exit again and again. */
  readonly isSupervisor?: boolean
  readonly trafficPerSecond?: number
  /** Until which second it keeps a processor busy. */
  readonly computesUntil?: number
  readonly health?: 'none' | 'starting' | 'healthy' | 'unhealthy'
  /** It publishes a port that stays closed. */
  readonly closedPort?: number
}

/** Starts a server that is as described until READY_S, and then serves. @returns each change, with its second */
async function start(server: Server): Promise<string> {
  const { command = 'app', process = command, hasData = true, health = 'unhealthy', bytesPerSecond = 0 } = server
  const clock = new FakeClock()
  const beganMs = clock.monotonicMs()
  const seconds = (): number => Math.floor((clock.monotonicMs() - beganMs) / 1000)
  const isReady = (): boolean => seconds() >= READY_S
  const inspect = async (): Promise<ContainerInspectResponse> => ({
    Config: {
      Cmd: [command],
      ExposedPorts: { '3306/tcp': {} },
      ...(health !== 'none' && { Healthcheck: { Test: ['CMD', 'check'] } }),
    },
    Mounts: [{ Type: 'volume', Name: 'data', Destination: '/var/lib/mysql' }],
    State: { Running: true, Health: { Status: isReady() ? 'healthy' : health } },
  })
  const listeners = () =>
    [isReady() ? '0.0.0.0' : (server.listens ?? [])].flat().map(address => ({ address, port: 3306 }))
  const changes: string[] = []
  const note = (state: string): void => {
    // Samples drift by a few seconds.
    if (changes.at(-1)?.split(' ')[0] !== state) changes.push(`${state} ${Math.floor(seconds() / 10) * 10}`)
  }
  const ended = awaitInitialization(
    {
      task: make('Task', {
        serviceAnnotations: { labels: { 'compose.service': 'app' } },
        spec: { container: { mounts: hasData ? [{ type: 'volume', source: 'data', target: '/var/lib/mysql/' }] : [] } },
        restart: server.byUpdate === undefined ? undefined : { byUpdate: server.byUpdate },
        hungStarts: server.hungStarts,
      }),
      inspect,
      closedPorts: async () =>
        server.closedPort === undefined || isReady()
          ? undefined
          : { ports: [server.closedPort], listeners: listeners(), timeoutMs: 120_000, areRequired: true },
      readSockets: async () => ({ listeners: listeners(), isConnected: server.isConnected === true }),
      probes: {
        activity: async () => {
          const [disk, cpuMs] = [seconds() * bytesPerSecond, Math.min(seconds(), server.computesUntil ?? 0) * 1000]
          const childFaults = server.isSupervisor === true ? seconds() : 0
          return new Map([[1, { disk, diskRead: 0, all: 0, cpuMs, childFaults, command: process }]])
        },
        traffic: async () => seconds() * (server.trafficPerSecond ?? 0),
        hasChangedData: async () => server.writes !== 'logs',
      },
      report: async ({ initializing }) =>
        note({ true: 'working', false: 'overdue', undefined: 'waiting' }[`${initializing}`]),
      clock,
    },
    new AbortController().signal,
  ).then(note)
  await clock.advance(READY_S * 1000 + 1000)
  await ended
  return changes.join(', ')
}

test('an idle, unhealthy container is overdue after a minute, and is left running', async () => {
  for (const byUpdate of [false, true]) {
    assert.equal(await start({ byUpdate }), 'working 0, overdue 60, healthy 700')
    assert.equal(await start({ byUpdate, hasData: false }), 'waiting 0, overdue 60, healthy 700')
  }
})

test('a start period holds the idle deadline off', async () => {
  assert.equal(await start({ health: 'starting' }), 'working 0, waiting 60, healthy 700')
})

test('work on data has no deadline, in a volume or in another server', async () => {
  for (const server of [{ bytesPerSecond: 10 }, { listens: '0.0.0.0', bytesPerSecond: 1e6 }])
    assert.equal(await start(server), 'working 0, healthy 700')
  assert.match(await start({ hasData: false, isConnected: true, bytesPerSecond: 1e6 }), /working 30, healthy 700$/)
  assert.match(await start({ hasData: false, isConnected: true, trafficPerSecond: 12e6 }), /working 0, healthy 700$/)
  assert.equal(await start({ isSupervisor: true, bytesPerSecond: 10 }), 'working 0, healthy 700')
})

test('a log in a volume is no work, and a crash loop under a supervisor is no work on data', async () => {
  for (const isSupervisor of [false, true])
    assert.equal(
      await start({ isSupervisor, writes: 'logs', bytesPerSecond: 4096 }),
      'working 0, overdue 60, healthy 700',
    )
  const heavy = { isSupervisor: true, writes: 'logs', bytesPerSecond: 1e6 } as const
  assert.equal(await start(heavy), 'working 0, waiting 60, healthy 700')
})

test('an unhealthy container that computes gets the listen timeout', async () => {
  assert.equal(await start({ hasData: false, computesUntil: 700 }), 'waiting 0, overdue 120, healthy 700')
  assert.equal(await start({ hasData: false, computesUntil: 20 }), 'waiting 0, overdue 80, healthy 700')
})

test('the progress timeout applies to a wait for another server, and to work without data', async () => {
  for (const server of [{ isConnected: true }, { bytesPerSecond: 1e6 }])
    assert.equal(await start({ ...server, hasData: false }), 'waiting 0, healthy 700')
})

test('a database on the wrong address is overdue, whatever its check says and although it logs', async () => {
  const wrong = { command: 'mariadbd', listens: '127.0.0.1', bytesPerSecond: 4096, byUpdate: true }
  assert.equal(await start(wrong), 'working 0, overdue 60, healthy 700')
  for (const health of ['healthy', 'none'] as const)
    assert.equal(await start({ ...wrong, health }), 'working 0, overdue 30, healthy 700')
})

test('a closed port is overdue after the listen timeout, and sooner on loopback', async () => {
  const server = { hasData: false, health: 'healthy', isConnected: true, listens: '127.0.0.1' } as const
  assert.equal(await start({ ...server, closedPort: 80 }), 'waiting 0, overdue 120, healthy 700')
  assert.equal(await start({ ...server, closedPort: 3306 }), 'waiting 0, overdue 30, healthy 700')
  const migrating = { hasData: false, health: 'none', isConnected: true, closedPort: 80 } as const
  assert.equal(await start(migrating), 'waiting 0, healthy 700')
})

test('a database without a health check serves when it listens, or idles on its Unix socket', async () => {
  assert.equal(await start({ command: 'mariadbd', health: 'none', bytesPerSecond: 10 }), 'working 0, healthy 700')
  assert.equal(await start({ command: 'mariadbd', health: 'none' }), 'working 0, healthy 60')
})

test('a database does not serve during the setup script of its image, which may pause but not hang', async () => {
  const inSetup = { command: 'mariadbd', process: SETUP }
  for (const health of ['healthy', 'unhealthy', 'none'] as const)
    assert.equal(await start({ ...inSetup, health }), 'working 0, overdue 600, healthy 700')
  for (const server of [{ command: 'app' }, { process: '/sbin/docker-init -- docker-entrypoint.sh mariadbd ' }])
    assert.equal(await start({ ...inSetup, health: 'healthy', ...server }), 'healthy 0')
})

const RESTART = { hungStarts: 0, byUpdate: false, hasData: false }

test('in a version that has run well, an idle start is ended, also if it is connected or logs', async () => {
  for (const server of [{}, { isConnected: true }, { bytesPerSecond: 4096 }, { listens: '0.0.0.0' }])
    assert.equal(await start({ ...RESTART, ...server }), 'waiting 0, unhealthy 30')
  assert.equal(await start({ hungStarts: 0, hasData: false }), 'waiting 0, unhealthy 60')
  assert.equal(await start({ hungStarts: 0, hasData: false, isConnected: true }), 'waiting 0, unhealthy 600')
  assert.equal(await start({ ...RESTART, hasData: true }), 'working 0, unhealthy 60')
  assert.match(await start({ ...RESTART, health: 'starting' }), /, healthy 700$/)
})

test('each hung start doubles the time of the next, up to the progress timeout', async () => {
  assert.match(await start({ ...RESTART, hungStarts: 2 }), / unhealthy 120$/)
  assert.match(await start({ ...RESTART, hungStarts: 2000 }), / unhealthy 600$/)
  assert.match(await start({ ...RESTART, bytesPerSecond: 1e6 }), / unhealthy 600$/)
})

test("a forced restart or a rollback has its update's time", async () => {
  assert.equal(await start({ ...RESTART, byUpdate: true }), 'waiting 0, unhealthy 60')
  assert.equal(await start({ ...RESTART, byUpdate: true, isConnected: true }), 'waiting 0, unhealthy 600')
})

test("a recovery and a new replica's import are not ended while they work, and may pause", async () => {
  for (const server of [{ command: 'mariadbd', byUpdate: false }, {}]) {
    assert.equal(await start({ ...server, hungStarts: 0, bytesPerSecond: 10 }), 'working 0, healthy 700')
    assert.equal(await start({ ...server, hungStarts: 0 }), 'working 0, overdue 60, unhealthy 600')
  }
  assert.equal(await start({ ...RESTART, hasData: true, bytesPerSecond: 20_000 }), 'working 0, healthy 700')
})

test('a restart that only logs is ended, and one that writes little data after the progress timeout', async () => {
  assert.equal(
    await start({ ...RESTART, hasData: true, bytesPerSecond: 10, writes: 'logs' }),
    'working 0, unhealthy 60',
  )
  assert.match(await start({ ...RESTART, hasData: true, bytesPerSecond: 10 }), /^working 0, unhealthy 6[56]0$/)
})
