/** Who answers HTTP-01 challenges, with a real HAProxy. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EchoTask, LoopbackProxy, stateOf } from '../../support/loopback-proxy.ts'

test('tasks get the challenges of hosts whose certificates the cluster does not order', async () => {
  await using task = await EchoTask.start('task')
  const backends = [
    task.serve('mail.test'),
    task.serve('own.test', {}, { tls: { secret: 'own' } }),
    task.serve('*.any.test'),
    task.serve('auto.any.test', {}, { tls: 'auto' }),
    task.serve('both.test'),
    task.serve('both.test', {}, { tls: 'auto', path: '/secure' }),
  ]
  await using proxy = await LoopbackProxy.start(stateOf(backends, { acmeThumbprint: 'digest' }))
  const path = '/.well-known/acme-challenge/token'
  for (const host of ['mail.test', 'MAIL.test.:80', 'own.test', 'a.any.test'])
    assert.equal((await proxy.received(`http://${host}${path}`)).url, path, host)
  for (const host of ['auto.any.test', 'both.test', 'unknown.test'])
    assert.equal((await proxy.fetch(`http://${host}${path}`)).body, 'token.digest', host)
})
