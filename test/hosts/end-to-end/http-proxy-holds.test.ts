/** The real HAProxy holds requests while a route's only task is replaced. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { test } from 'node:test'
import { HELD_REQUESTS_MAX, HOLD_MS } from '../../../src/api/swarm/http/held-requests.ts'
import { backendNamesOf } from '../../../src/features/ingress/node/proxy/route-groups.ts'
import { SharedConfigCollector } from '../../../src/features/ingress/node/proxy/rule-helpers.ts'
import { EchoTask, LoopbackProxy, stateOf, writeConfig } from '../../support/loopback-proxy.ts'
import { eventually } from '../../support/until.ts'

const URL = 'http://app.test/'
const [BACKEND] = backendNamesOf('app.test', { host: 'app.test', path: '/' })

async function startHolding(task: EchoTask, holdMs = HOLD_MS): Promise<LoopbackProxy> {
  const held = { ...task.serve('app.test', {}, { addresses: [] }), holdUntilMs: Date.now() + holdMs }
  return LoopbackProxy.start(stateOf([held, task.serve('other.test')]))
}

async function untilHeld(proxy: LoopbackProxy, count: number): Promise<void> {
  const isHeld = async () =>
    new RegExp(`conn_cur=${count}\\b`).test(await proxy.control('show table held-requests')) || undefined
  await eventually(`${count} requests are held`, 30_000, isHeld, 20)
}

test('held requests reach the successor with their bodies, and other routes do not wait', async () => {
  await using task = await EchoTask.start('new')
  await using proxy = await startHolding(task)
  const answers = [proxy.statusOf(URL), proxy.statusOf(URL, { method: 'POST', body: Buffer.alloc(2 ** 21) })]
  await untilHeld(proxy, 2)
  assert.equal(await proxy.statusOf('http://other.test/'), 200)
  await proxy.control(`set map ${proxy.folder}/relay.map ${BACKEND} 127.0.0.1/${task.port}`)
  assert.deepEqual(await Promise.all(answers), [200, 200])
})

test('requests get 503 at the deadline', async () => {
  await using task = await EchoTask.start('new')
  await using proxy = await startHolding(task, 1_500)
  assert.equal(await proxy.statusOf(URL), 503)
})

test('requests beyond the limit get 503 at once, and the held ones when the replacement fails', async () => {
  await using task = await EchoTask.start('new')
  await using proxy = await startHolding(task)
  // A busy proxy has such connections to its relay. HAProxy pads an abstract address.
  const address = new SharedConfigCollector(proxy.folder).socket('relay-http').replace('abns@', '\0')
  const unread = connect(address.padEnd(108, '\0')).on('error', () => {})
  await once(unread, 'connect')
  const answers = Array.from({ length: HELD_REQUESTS_MAX }, async () => proxy.statusOf(URL))
  await untilHeld(proxy, HELD_REQUESTS_MAX)
  assert.equal(await proxy.statusOf(URL), 503)
  assert.equal(await Promise.race([...answers, Promise.resolve('held')]), 'held')
  await proxy.control(`del map ${proxy.folder}/relay.map ${BACKEND}`)
  assert.deepEqual(new Set(await Promise.all(answers)), new Set([503]))
})

test('a reload passes held requests on to the new process', async () => {
  await using task = await EchoTask.start('new')
  await using proxy = await startHolding(task)
  const answer = proxy.statusOf(URL, { method: 'POST', body: 'order' })
  await untilHeld(proxy, 1)
  const [, pid = ''] = /^Pid: (\d+)/m.exec(await proxy.control('show info')) ?? []
  const config = writeConfig(proxy.folder, stateOf([task.serve('app.test')]), proxy.port)
  const next = spawn('haproxy', ['-db', '-f', config, '-x', `${proxy.folder}/control.sock`, '-sf', pid], {
    stdio: 'ignore',
  })
  const ended = once(next, 'exit')
  try {
    assert.equal(await answer, 200)
  } finally {
    next.kill('SIGKILL')
    await ended
  }
})
