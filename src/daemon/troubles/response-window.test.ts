import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addCounts, bucketOf, NO_REQUESTS, type PathRequests } from '../../api/swarm/response-times.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { ResponseWindow } from './response-window.ts'

function answered(path: string, requests: number, ms = 20): PathRequests {
  return { ...NO_REQUESTS, path, requests, times: [...new Array<number>(bucketOf(ms)).fill(0), requests] }
}

/** A path with unanswered requests, and perhaps prompt responses. */
function lost(path: string, unanswered: number, responses = 0): PathRequests {
  return { ...answered(path, responses), requests: unanswered + responses, unanswered }
}

function site() {
  const clock = new FakeClock()
  const window = new ResponseWindow(clock)
  /** Adds equal steps. @returns what the node then reports */
  const serve = (steps: number, paths: readonly PathRequests[], waiting = 0): string => {
    const web = { ...paths.reduce(addCounts, NO_REQUESTS), serviceId: 'id', serviceName: 'web', tasks: [], paths }
    for (let step = 0; step < steps; step++) window.add({ endMs: 0, uncounted: 0, services: [{ ...web, waiting }] })
    return window.counts.map(({ total, errors, unanswered }) => `${errors}+${unanswered} of ${total}`).join()
  }
  return { clock, window, serve }
}

test('a healthy service is reported only while the leader watches it and requests are counted', async () => {
  const { clock, window, serve } = site()
  assert.equal(serve(5, [lost('/', 1, 99)]), '')
  window.watch(['web'])
  assert.equal(serve(1, [answered('/', 100)]), '0+2 of 300')
  await clock.advance(40_000)
  assert.deepEqual(window.counts, [])
  assert.equal(serve(1, [answered('/', 100)]), '0+0 of 100')
})

test('errors are reported for three steps', () => {
  const { serve } = site()
  assert.equal(serve(1, [{ ...answered('/', 20), errors: 10 }]), '10+0 of 20')
  assert.deepEqual([serve(2, [answered('/', 10)]), serve(1, [answered('/', 10)])], ['10+0 of 40', ''])
})

test('unanswered requests count if the whole site hangs, or three of four time out', () => {
  const { serve } = site()
  serve(1, [answered('/', 5), answered('/page', 5)])
  assert.equal(serve(30, [lost('/page', 10)]), '0+30 of 30')
  assert.equal(site().serve(30, [lost('/', 3, 1), lost('/page', 3, 1)]), '0+18 of 24')
  assert.equal(site().serve(30, [answered('/', 1, 2_500), lost('/page', 3)]), '0+9 of 12')
})

test('an ordinary path that begins to hang counts, although the others are answered', () => {
  const { serve } = site()
  serve(6, [answered('/', 5), answered('/orders', 5)])
  assert.equal(serve(30, [answered('/', 5), lost('/orders', 5)]), '0+15 of 30')
})

test('cancelled long polls do not count, also when the site is idle later, and do not hide a hang', () => {
  const { serve } = site()
  serve(1, [answered('/', 5), answered('/poll', 20)])
  assert.equal(serve(2, [answered('/', 1), lost('/poll', 20, 2)]), '')
  assert.equal(serve(30, [lost('/poll', 20)], 20), '')
  assert.equal(serve(3, [lost('/', 2), lost('/poll', 20)]), '0+6 of 6')
})

test('a path that hangs from its first request on counts, although the others are answered', () => {
  assert.equal(site().serve(30, [answered('/', 9), lost('/report', 7)]), '0+21 of 48')
})

test('a path of any name is a long poll once it has held its responses, but not by timing out', () => {
  const { serve } = site()
  serve(1, [answered('/', 5), answered('/updates', 2, 25_000), { ...answered('/report', 2, 25_000), errors: 2 }])
  assert.equal(serve(30, [answered('/', 5), lost('/updates', 20)]), '')
  assert.equal(serve(30, [answered('/', 5), lost('/report', 5)]), '0+15 of 30')
})

test('an ordinary path stays one, however many slow responses follow', () => {
  const { serve } = site()
  serve(6, [answered('/', 1), answered('/orders', 1)])
  const overloaded = { ...answered('/orders', 1, 25_000), requests: 4, unanswered: 3 }
  assert.equal(serve(100, [answered('/', 1), overloaded]), '0+9 of 15')
})

test('many paths with slow responses are no long polls', () => {
  const { serve } = site()
  const paths = ['/a', '/b', '/c', '/d']
  serve(1, [answered('/', 1), ...paths.map(path => answered(path, 1, 25_000))])
  assert.equal(serve(30, [answered('/', 1), ...paths.map(path => lost(path, 1))]), '0+12 of 15')
})

test('visitors who never give up count once nothing is answered, unless the service holds requests on purpose', () => {
  const { serve } = site()
  assert.deepEqual([serve(3, [answered('/', 1)], 10), serve(3, [], 10)], ['', '0+10 of 10'])
  serve(1, [answered('/updates', 10, 300_000)])
  assert.equal(serve(30, [], 10), '')
})

/** The slowed responses that a node reports after these phases, each of so many equal steps. */
function slowedAfter(...phases: readonly (readonly [steps: number, ...paths: readonly PathRequests[]])[]): number {
  const { window, serve } = site()
  for (const [steps, ...paths] of phases) serve(steps, paths)
  return window.counts[0]?.slowed ?? 0
}
const [quick, slow] = [(path: string) => answered(path, 5), (path: string) => answered(path, 5, 15_000)]

test('pages that were quick count as slowed, however long that lasts', () => {
  assert.equal(slowedAfter([6, quick('/a'), quick('/b')], [500, slow('/a'), slow('/b')]), 30)
  assert.equal(slowedAfter([6, quick('/app')], [3, slow('/app')]), 15)
  assert.equal(slowedAfter([6, quick('/'), quick('/logo')], [3, slow('/'), quick('/logo')]), 15)
  assert.equal(slowedAfter([1, slow('/')], [60, quick('/')], [3, slow('/')]), 15)
})

test('a site that has always been slow has not slowed, nor one that the daemon has hardly seen', () => {
  assert.equal(slowedAfter([500, slow('/'), slow('/report')]), 0)
  assert.equal(slowedAfter([60, answered('/', 5, 3_000)], [3, answered('/', 5, 6_000)]), 0)
  assert.equal(slowedAfter([2, quick('/')], [60, slow('/')]), 0)
})

test('a report, or a long poll that was busy for a while, is no slow site', () => {
  assert.equal(slowedAfter([60, quick('/'), quick('/report')], [3, quick('/'), slow('/report')]), 0)
  assert.equal(slowedAfter([60, quick('/socket.io/')], [3, slow('/socket.io/')]), 0)
  assert.equal(slowedAfter([3, slow('/updates')], [30, quick('/updates')], [3, slow('/updates')]), 0)
})
