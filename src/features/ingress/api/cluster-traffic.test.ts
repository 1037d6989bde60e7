import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import type { IngressRoute } from '../model.ts'
import type { LogChunk, LogLine } from '../node/proxy/access-log-files.ts'
import { countRequests } from '../node/proxy/read-access-log.ts'
import { backendNamesOf } from '../node/proxy/route-groups.ts'
import { clusterTraffic } from './cluster-traffic.ts'

const clock = new FakeClock()
const ROUTE = { Host: 'a.test', Path: '/', IsExact: false, Service: 'web' } as IngressRoute
const [SECURE = '', PLAIN = ''] = backendNamesOf('web', { host: 'a.test', path: '/' })
const ago = (minutes: number): number => clock.nowMs() - minutes * 60_000
const line = (minutes: number, route: string, status: number, end = '--') =>
  ({ at: ago(minutes), route, status, end }) as LogLine
const file = (minutes: number, ...lines: readonly LogLine[]): LogChunk => ({
  lines,
  end: { file: ago(minutes), offset: 0 },
})

/** @param logs the files of each node, the newest first; undefined: it does not answer */
async function trafficOf(logs: Readonly<Record<string, readonly LogChunk[] | undefined>>) {
  const nodes = Object.keys(logs).map(id => make('Node', { id, status: { state: 'ready' } }))
  const ingressOf = (id: string) => ({
    traffic: async () =>
      countRequests(
        {
          async *backwards() {
            yield* logs[id] ?? assert.fail('down')
          },
        },
        clock.nowMs(),
      ),
  })
  return clusterTraffic([ROUTE], nodes, { ingressOf, clock }, new AbortController().signal)
}

test('the requests of the last hour are added up by minute, and silent nodes are named', async () => {
  const { Routes, ...rest } = await trafficOf({
    a: [file(90, line(61, SECURE, 200), line(59.5, SECURE, 502), line(0, PLAIN, 404), line(0, 'https', 404))],
    // A client that has left is no error of the server.
    b: [file(5, line(0.5, SECURE, 503, 'CH'), line(0, 'gone:1', 200))],
    c: undefined,
  })
  const ends = Routes.flatMap(each => [each.Requests, each.ClientErrors, each.ServerErrors]).map(all => [
    all[0],
    all[59],
  ])
  assert.deepEqual(ends, [
    [1, 2],
    [0, 1],
    [1, 0],
  ])
  assert.deepEqual(rest, { UnreadNodes: ['c'] })
})

test('a request is unanswered if its visitor left after waiting, unless it was a probe or an upload', async () => {
  const left = (ms: number, probe = '-', uploadBytes = 80) =>
    ({ ...line(0, SECURE, 400, 'CH'), ms, counts: [probe, 0, -1, uploadBytes] }) as LogLine
  const { Routes } = await trafficOf({ a: [file(5, left(3_000), left(200), left(3_000, '1'), left(3_000, '-', 1e6))] })
  assert.equal(Routes[0]?.Unanswered?.[59], 1)
})

test('a log that has lost requests says since when it is complete', async () => {
  const full = Array.from({ length: 8 }, (_, at) => file(at + 1))
  assert.equal((await trafficOf({ a: full })).CompleteSince, new Date(ago(8)).toISOString())
  assert.equal(
    (await trafficOf({ a: [file(9, { at: ago(2), dropped: 1 })] })).CompleteSince,
    new Date(ago(2)).toISOString(),
  )
})
