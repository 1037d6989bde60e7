import assert from 'node:assert/strict'
import { Resolver } from 'node:dns/promises'
import { test } from 'node:test'
import { CryptoRandom } from '../../../src/platform/clock/crypto-random.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import { FakeNetworkKernel } from '../../kernel/fake-network-kernel.ts'
import { createLinuxNetworkKernel } from '../../kernel/linux/linux-network-kernel.ts'
import { DnsServer, RESOLVER_ADDRESS } from './dns-server.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root for port 53'

test('on a kernel that cannot translate addresses the resolver takes port 53 itself', { skip }, async () => {
  const kernel = new FakeNetworkKernel()
  kernel.nft.run = async () => Promise.reject(new Error('Operation not supported'))
  // Any namespace's loopback will do.
  const real = createLinuxNetworkKernel().sockets
  kernel.sockets.bind = (_, protocol, address, port) => real.bind(undefined, protocol, address, port)
  const server = new DnsServer({
    kernel,
    clock: new SystemClock(),
    random: new CryptoRandom(),
    logger: new MemoryLogger(),
  })
  const names = { addresses: (name: string) => (name === 'web' ? ['10.0.0.9'] : []), reverse: () => undefined }
  await server.open('a', { names, upstreams: () => [] }, false)
  try {
    const resolver = new Resolver()
    resolver.setServers([RESOLVER_ADDRESS])
    assert.deepEqual(await resolver.resolve4('web'), ['10.0.0.9'])
  } finally {
    await server[Symbol.asyncDispose]()
  }
})
