import assert from 'node:assert/strict'
import test from 'node:test'
import { make, encode } from '../../api/codec/codec.ts'
import type { EventRow, LiveMessage, TaskRow } from '../../api/dashboard/live.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { followLogs } from './follow-logs.ts'
import type { LiveBackend } from './live-backend.ts'
import { LOG_BACKLOG_MAX, LogSender } from './log-sender.ts'
import { BACKLOG_MAX, RowSender } from './row-sender.ts'
import { RowTable } from './row-table.ts'

/** A socket whose reader takes nothing until read() is called. */
class SlowSocket {
  readonly sent: string[] = []
  #isReading = false
  #taken = (): void => {}

  async send(data: string | Uint8Array): Promise<void> {
    this.sent.push(String(data))
    if (!this.#isReading) await new Promise<void>(resolve => (this.#taken = resolve))
  }
  read(): void {
    this.#isReading = true
    this.#taken()
  }
  logs(): NonNullable<LiveMessage['logs']>[] {
    return this.sent.flatMap(text => (JSON.parse(text) as LiveMessage).logs ?? [])
  }
}

test('a slow reader gets the changes in order, and all rows instead once too many wait', async () => {
  for (const [size, expected] of [
    [1, ['a', 'b', 'c', 'd']],
    [BACKLOG_MAX, ['a', 'w']],
  ] as const) {
    const socket = new SlowSocket()
    const sender = new RowSender(socket, () => 'whole')
    for (const letter of 'abcd') sender.change(letter.repeat(size))
    socket.read()
    await new FakeClock().advance(1)
    assert.deepEqual(
      socket.sent.map(text => text[0]),
      expected,
    )
  }
})

test('a slow reader gets the newest log lines, and the count of the others', async () => {
  const [socket, clock] = [new SlowSocket(), new FakeClock()]
  using sender = new LogSender(1, socket, clock)
  for (let at = 0; at < 10_000; at++) sender.add([at, 't', 0, 'x'.repeat(1_000)])
  socket.read()
  await clock.advance(1)
  await clock.advance(250)
  const [first, second] = socket.logs()
  assert.equal((first?.lines.length ?? 0) + (second?.lines.length ?? 0) + (second?.dropped ?? 0), 10_000)
  assert.equal(second?.lines.at(-1)?.[0], 9_999)
  assert(socket.sent.every(text => text.length <= LOG_BACKLOG_MAX))
})

test('logs continue after a broken stream without repeating a line, and a failure is reported once', async () => {
  const [socket, clock, stop] = [new SlowSocket(), new FakeClock(), new AbortController()]
  socket.read()
  const streams = [
    ['1a', '2b'],
    ['1a', '2b', '2c', '3d'],
  ]
  const backend: Pick<LiveBackend, 'subscribeLogs'> = {
    async *subscribeLogs() {
      const messages = (streams.shift() ?? []).map(([second, text]) => ({
        context: { taskId: 't' },
        timestamp: `2026-01-01T00:00:0${second}.000000000Z`,
        data: Buffer.from(`${text}\n`),
      }))
      yield encode('SubscribeLogsMessage', make('SubscribeLogsMessage', { messages }))
      throw new Error('no leader')
    },
  }
  using sender = new LogSender(1, socket, clock)
  const following = followLogs({ id: 1, services: ['s'], tasks: [], tail: 9 }, { backend, sender, clock }, stop.signal)
  for (let step = 0; step < 20; step++) await clock.advance(250)
  stop.abort()
  await following
  assert.deepEqual(
    socket.logs().flatMap(({ lines }) => lines.map(line => line[3])),
    ['a', 'b', 'c', 'd'],
  )
  assert.deepEqual(
    socket.logs().flatMap(({ error }) => error ?? []),
    ['no leader'],
  )
})

test('a source that starts again gives pages only the difference', () => {
  const task = (id: string, state: string): TaskRow => [id, 's', 1, 'n', state, 0, 0, 0, '', 0, 0]
  const event: EventRow = { atMs: 1, kind: 'task', id: 'a', name: 's.1', text: 'failed', tone: 'failure' }
  const table = new RowTable()
  table.apply({ reset: true, tasks: [task('a', 'failed'), task('b', 'new'), task('c', 'new')], events: [event] })
  const again = { reset: true, tasks: [task('a', 'failed'), task('b', 'running')], events: [event] } as const
  assert.deepEqual(JSON.parse(table.apply(again) ?? ''), { tasks: [task('b', 'running')], removed: ['c'] })
  assert.equal(table.apply(again), undefined)
  assert.deepEqual(JSON.parse(table.whole()), { ...again, nodes: [], services: [], stale: null })
})
