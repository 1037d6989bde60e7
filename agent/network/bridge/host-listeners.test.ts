import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeNetworkKernel } from '../../kernel/fake-network-kernel.ts'
import { HostListeners } from './host-listeners.ts'

async function isHidden(taken: string, listening: string, protocol: 'tcp' | 'udp' = 'tcp'): Promise<boolean> {
  const kernel = new FakeNetworkKernel()
  kernel.hostListeners.push({ protocol, address: listening, port: 80, program: 'nginx' })
  const links = { ...kernel.links, ips: () => ['192.0.2.1', '192.0.2.2', '::1', '2001:db8::1'] }
  const listeners = new HostListeners({ listeners: kernel.listeners, links })
  return (await listeners.conflicts([{ protocol: 'tcp', port: 80, address: taken, owner: '' }])).length > 0
}

test('a port hides the listeners at the local addresses that its rule translates', async () => {
  const hidden = ['0.0.0.0 0.0.0.0', '0.0.0.0 192.0.2.1', '0.0.0.0 127.0.0.53', '192.0.2.1 0.0.0.0', ':: 2001:db8::1']
  const spared = ['0.0.0.0 ::', ':: ::1', '::1 ::', '192.0.2.1 192.0.2.2', '192.0.2.9 0.0.0.0', '0.0.0.0 224.0.0.251']
  for (const pair of [...hidden, ...spared]) {
    const [taken = '', listening = ''] = pair.split(' ')
    assert.equal(await isHidden(taken, listening), hidden.includes(pair), pair)
  }
  assert.equal(await isHidden('0.0.0.0', '0.0.0.0', 'udp'), false)
})

test("the daemon's own sockets are no conflict, and are looked up once", async () => {
  let searches = 0
  const listeners = new HostListeners({
    links: new FakeNetworkKernel().links,
    listeners: {
      list: () => [{ address: '0.0.0.0', port: 80, inode: 7 }],
      owners: async () => {
        searches += 1
        return new Map([[7, { name: 'shoal', isSelf: true }]])
      },
    },
  })
  const ports = [{ protocol: 'tcp', port: 80, address: '0.0.0.0', owner: '' }]
  assert.deepEqual([await listeners.conflicts(ports), await listeners.conflicts(ports), searches], [[], [], 1])
})
