import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import type { Node } from '../../../api/generated/objects.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { untilAborted } from '../../../base/async/abort.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import type { LogSearchMessage } from '../model.ts'
import type { NodeLogs, SearchChunk } from '../node/node-logs.ts'
import { lastLines, startSearch } from './cluster-logs.ts'
import { withKeepAlive } from './keep-alive.ts'

const SEARCH = { services: ['web'], stack: '', task: '', pattern: '', ignoreCase: false }
const SIGNAL = new AbortController().signal

function node(id: string, state: 'ready' | 'down' = 'ready', capability = CAPABILITY): Node {
  return make('Node', { id, status: { state }, description: { hostname: id, capability } })
}

function part(...times: readonly number[]): SearchChunk {
  const task = { Stream: 'stdout', Service: 'web', ServiceID: '', Slot: '1', TaskID: 't' } as const
  return { lines: times.map(time => ({ ...task, Time: String(time).padStart(9, '0'), Text: String(time) })) }
}

function cluster(searches: Record<string, (signal: AbortSignal) => AsyncIterable<SearchChunk>>) {
  const logsOf = (id: string): NodeLogs => ({
    async *search(_, signal) {
      yield { hasLogs: true }
      yield* (searches[id] ?? assert.fail(`${id} was asked`))(signal)
    },
    purge: () => assert.fail(),
  })
  return { logsOf, clock: new FakeClock() }
}

async function read(messages: AsyncIterable<LogSearchMessage>): Promise<readonly string[]> {
  const all: string[] = []
  for await (const { Lines = [], Warnings = [] } of messages)
    all.push(...Lines.map(({ Text, Node: name }) => `${Text}@${name}`), ...Warnings.map(({ Message }) => Message))
  return all
}

test('lines are merged by time, and nodes that are down, too old, broken or silent are named', async () => {
  const parts = cluster({
    async *a() {
      yield* [part(1, 4), {}, part(5, 9)]
    },
    async *b() {
      yield part(2, 3, 6)
      throw new Error('the connection to it broke')
    },
    async *silent(signal) {
      yield part(7)
      await untilAborted(signal)
      signal.throwIfAborted()
    },
  })
  const nodes = [node('a'), node('b'), node('silent'), node('off', 'down'), node('old', 'ready', 3)]
  const { warnings, messages } = await startSearch(nodes, SEARCH, parts, SIGNAL)
  assert.deepEqual(
    warnings.map(({ Message }) => Message),
    ['no answer from node off: it is down', 'no answer from node old: it needs Shoal 0.2.0 or later'],
  )
  const reading = read(messages)
  await parts.clock.advance(15_000)
  assert.deepEqual(await reading, [
    ...['1@a', '2@b', '3@b', '4@a', '5@a', '6@b'],
    'no answer from node b: the connection to it broke',
    '7@silent',
    'no answer from node silent: no answer within 15 s',
    '9@a',
  ])
})

test('a node is read only as far as the client reads, and ends when it stops', async () => {
  const state = { made: 0, isEnded: false }
  const parts = cluster({
    async *a() {
      try {
        for (;;) yield part(state.made++)
      } finally {
        state.isEnded = true
      }
    },
  })
  for await (const { Lines } of (await startSearch([node('a')], SEARCH, parts, SIGNAL)).messages)
    if (Lines?.[0]?.Text === '2') break
  assert.deepEqual(state, { made: 3, isEnded: true })
})

test('the last lines are those of the whole cluster', async () => {
  const parts = cluster({
    async *a() {
      yield part(1, 5, 6)
    },
    async *b() {
      yield part(2, 3, 4)
    },
  })
  const { messages } = await startSearch([node('a'), node('b')], SEARCH, parts, SIGNAL)
  assert.deepEqual(await read(lastLines(messages, 3)), ['4@b', '5@a', '6@a'])
})

test('a search without matches shows that it lives, and is aborted when its reader stops', async () => {
  const clock = new FakeClock()
  let isEnded = false
  async function* quiet(signal: AbortSignal): AsyncIterable<string> {
    yield 'first'
    await untilAborted(signal)
    isEnded = true
  }
  const values = withKeepAlive(quiet, 'alive', clock, SIGNAL)
  assert.equal((await values.next()).value, 'first')
  const next = values.next()
  await clock.advance(2000)
  assert.equal((await next).value, 'alive')
  await values.return()
  assert.ok(isEnded)
})
