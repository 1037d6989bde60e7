import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../../api/codec/codec.ts'
import { FakeClock } from '../../../../platform/clock/fake-clock.ts'
import type { VolumeHost } from '../volume-host.ts'
import { SnapshotHooks } from './local-source.ts'

test('all after hooks run although one fails', async () => {
  const ran: string[] = []
  const services = ['db', 'search']
  const containers = services.map(Id => ({
    Id,
    Labels: { 'com.docker.swarm.task.id': Id, 'com.docker.swarm.service.name': Id },
  }))
  const host = {
    clock: new FakeClock(),
    engine: { containers: { list: async () => containers } },
    runHook: async (id: string, command: string) => {
      ran.push(`${command} ${id}`)
      if (id === 'search' && command === 'unlock') throw new Error('exit status 1')
    },
  }
  const otherHooks = services.map(service => ({ service, before: 'lock', after: 'unlock' }))
  const hooks = new SnapshotHooks(host as unknown as VolumeHost, [make('Volume', { spec: { otherHooks } })])
  await hooks.before(new AbortController().signal)
  await assert.rejects(hooks.after(), /exit status 1/)
  assert.deepEqual(ran, ['lock db', 'lock search', 'unlock search', 'unlock db'])
})
