import assert from 'node:assert/strict'
import { Duplex } from 'node:stream'
import { test } from 'node:test'
import { encodeFrame, FRAME } from '../runtime/monitor-frames.ts'
import { LogWatch } from './log-watch.ts'

const never = new AbortController().signal

test('a follower reads again once the monitor has attached it, since earlier writes are not announced', async () => {
  const monitor = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() })
  const watch = new LogWatch(monitor)
  assert.equal(await watch.changed(never), true)
  const next = watch.changed(never)
  monitor.once('data', () => monitor.destroy())
  monitor.push(encodeFrame(FRAME.attach, Buffer.from('{}')))
  assert.equal(await next, true)
  assert.equal(await watch.changed(never), false)
})
