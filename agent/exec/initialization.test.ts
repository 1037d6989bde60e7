import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { awaitInitialization } from './initialization.ts'

const READY_MS = 200_000

interface Server {
  readonly command?: string
  readonly byUpdate?: boolean
  readonly listens?: boolean
  readonly bytesPerSecond?: number
  readonly hasCheck?: boolean
  readonly passesAtOnce?: boolean
  /** The command line of its process. */
  readonly process?: string
}

/** Starts a server that is unhealthy until READY_MS. @returns the verdict, its time in seconds, and the last report */
async function start(server: Server) {
  const { command = 'app', process = command, byUpdate, listens, bytesPerSecond = 0, hasCheck = true } = server
  const clock = new FakeClock()
  const beganMs = clock.monotonicMs()
  const seconds = (): number => Math.floor((clock.monotonicMs() - beganMs) / 1000)
  const isReady = (): boolean => seconds() * 1000 >= READY_MS
  const inspect = async (): Promise<ContainerInspectResponse> => ({
    Config: {
      Cmd: [command],
      ExposedPorts: { '3306/tcp': {} },
      ...(hasCheck && { Healthcheck: { Test: ['CMD', 'check'] } }),
    },
    Mounts: [{ Type: 'volume', Name: 'data', Destination: '/var/lib/mysql' }],
    State: { Running: true, Health: { Status: server.passesAtOnce || isReady() ? 'healthy' : 'unhealthy' } },
  })
  let reported: boolean | undefined
  const ended = awaitInitialization(
    {
      task: make('Task', { restart: byUpdate ? { byUpdate } : undefined }),
      inspect,
      listeners: async () => [listens || isReady() ? '0.0.0.0:3306' : '127.0.0.1:3306'],
      readActivity: async () => new Map([[1, { disk: seconds() * bytesPerSecond, all: 0, command: process }]]),
      report: async initializing => void (reported = initializing),
      clock,
    },
    new AbortController().signal,
  ).then(verdict => [verdict, seconds(), reported])
  await clock.advance(2 * READY_MS)
  return ended
}

test('a first start or a recovery is never stopped, but one that listens and idles counts as failing', async () => {
  assert.deepEqual(await start({}), ['healthy', 200, true])
  assert.deepEqual(await start({ listens: true }), ['healthy', 200, false])
})

test('an update waits for a server that works on its data, and for a database that does not listen yet', async () => {
  for (const server of [{ bytesPerSecond: 10 }, { listens: true, bytesPerSecond: 1e6 }, { command: 'mariadbd' }])
    assert.deepEqual(await start({ ...server, byUpdate: true }), ['healthy', 200, true])
})

test('a broken update fails after an idle minute, also if it logs its failing checks', async () => {
  for (const server of [{}, { listens: true, bytesPerSecond: 4096 }])
    assert.deepEqual(await start({ ...server, byUpdate: true }), ['unhealthy', 60, true])
})

test('a database without a health check is ready when it listens, or idles on its Unix socket', async () => {
  assert.deepEqual(await start({ command: 'mariadbd', hasCheck: false, bytesPerSecond: 10 }), ['healthy', 200, true])
  assert.deepEqual(await start({ command: 'mariadbd', hasCheck: false }), ['healthy', 60, true])
})

test('a database is not ready during the setup script of its image, even if it idles or its check passes', async () => {
  const inSetup = { command: 'mariadbd', process: 'bash /usr/local/bin/docker-entrypoint.sh mariadbd ' }
  for (const server of [{ passesAtOnce: true }, { hasCheck: false }])
    assert.deepEqual(await start({ ...inSetup, ...server }), ['healthy', 200, true])
  for (const server of [{ command: 'app' }, { process: '/sbin/docker-init -- docker-entrypoint.sh mariadbd ' }])
    assert.deepEqual(await start({ ...inSetup, passesAtOnce: true, ...server }), ['healthy', 0, undefined])
})
