import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startApi } from '../../../test/support/fake-api.ts'
import { fakeBackends } from '../../../test/support/fake-backends.ts'
import { make } from '../../api/codec/codec.ts'
import type { Task } from '../../api/engine/swarm-json.ts'

/** A swarm whose service has logged a line with an attribute, in its one task and in one that is gone. */
async function startLogging() {
  const backends = fakeBackends()
  const api = await startApi(backends)
  await api.call('POST', '/swarm/init', { ListenAddr: '0.0.0.0:2377' })
  await api.call('POST', '/services/create', { Name: 'web', TaskTemplate: { ContainerSpec: { Image: 'busybox' } } })
  const [{ ID: taskId = '', ServiceID: serviceId } = {}] = (await api.call<Task[]>('GET', '/tasks')).body
  const line = { stream: 'stdout' as const, data: Buffer.from('hello\n'), attributes: [{ key: 'PIN', value: '4711' }] }
  const messages = [taskId, 'gone'].map(id => ({ ...line, context: { taskId: id, serviceId } }))
  backends.control.logs = [make('SubscribeLogsMessage', { messages })]
  return { api, taskId, [Symbol.asyncDispose]: () => api[Symbol.asyncDispose]() }
}

test('each reader of a log can look up the tasks of its lines once, though they are gone', async () => {
  await using swarm = await startLogging()
  const { api, taskId } = swarm
  for (let reader = 0; reader < 2; reader++) await api.call('GET', '/services/web/logs?stdout=1&details=1')
  await api.call('DELETE', '/services/web')
  for (let reader = 0; reader < 2; reader++) {
    assert.equal((await api.call<Task>('GET', `/tasks/${taskId}`)).body.Slot, 1)
    assert.equal((await api.call<Task>('GET', '/tasks/gone')).body.ID, 'gone')
  }
  assert.equal((await api.call('GET', `/tasks/${taskId}`)).status, 404)
})

test('details can be limited to the ids of task, service and node', async () => {
  await using swarm = await startLogging()
  const read = async (details: string): Promise<string> =>
    (await swarm.api.call('GET', `/services/web/logs?stdout=1&details=${details}`)).text
  assert.match(await read('1'), /PIN=4711,.*task\.id=gone hello/)
  assert.match(await read('context'), /task\.id=gone hello/)
  assert.doesNotMatch(await read('context'), /PIN/)
})
