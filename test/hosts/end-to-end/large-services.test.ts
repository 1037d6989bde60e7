/** Load balancing over hundreds of backends in a real kernel. One server has all their addresses. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { createLinuxNetworkKernel } from '../../../agent/kernel/linux/linux-network-kernel.ts'
import { KernelRules } from '../../../agent/network/doctor/kernel-rules.ts'
import { changeRules, sandboxTable } from '../../../agent/network/overlay/load-balancing-rules.ts'
import { make } from '../../../src/api/codec/codec.ts'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'

const NETNS = '/run/netns/shoallarge-h1'
/** Prints the address at which each of so many requests to the virtual IP arrives. */
const COUNT_REQUESTS = `
const server = http.createServer(({ socket }, response) => response.end(socket.localAddress + '\\n'))
const curl = ['curl', '-sS0', '-m', '10', '--fail-early', 'http://10.99.0.1/[1-' + process.argv[1] + ']']
server.listen(80, '0.0.0.0', () =>
  child_process.spawn('nsenter', ['--net=/run/netns/shoallarge-lan', ...curl], { stdio: 'inherit' })
    .on('exit', process.exit))`

let lab: Lab
before(async () => {
  lab = await Lab.up('shoallarge', 0, { idleHosts: 1, images: false })
  await lab.lab('exec', '1', 'ip', 'route', 'add', 'local', '10.50.0.0/16', 'dev', 'lo')
})
after(async () => dispose(lab))

function tableOf(first: number, count: number): OverlayTable {
  const numbers = Array.from({ length: count }, (_, at) => first + at)
  const service = make('NetworkService', {
    virtualIp: '10.99.0.1',
    virtualIp6: 'fd00::2',
    backends: numbers.map(n => `10.50.${n >> 8}.${n & 255}`),
    backends6: numbers.map(n => `fd00::${n.toString(16)}`),
    ports: [make('PortConfig', { protocol: 'tcp', publishedPort: 8080, targetPort: 80 })],
  })
  const subnets = { subnet: '10.50.0.0/16', gateway: '10.50.0.1', ipv6Subnet: 'fd00::/64', ipv6Gateway: 'fd00::1' }
  return make('NetworkTable', { ...subnets, services: [service] })
}

test('each backend gets one connection of a round, while a service grows, is replaced and shrinks', async () => {
  const kernel = createLinuxNetworkKernel()
  using rules = new KernelRules(kernel, join(lab.folder, 'scratch'))
  let last: OverlayTable | undefined
  for (const table of [tableOf(10, 100), tableOf(10, 400), tableOf(95, 400), tableOf(95, 3), tableOf(900, 300)]) {
    await kernel.nft.run(NETNS, last === undefined ? sandboxTable(table) : changeRules(last, table))
    last = table
    assert.deepEqual(await rules.allDifferences(NETNS, sandboxTable(table)), [])
    const backends = table.services[0]?.backends ?? []
    const { stdout, stderr } = await lab.lab('exec', '1', process.execPath, '-e', COUNT_REQUESTS, `${backends.length}`)
    assert.deepEqual(stdout.trim().split('\n').sort(), backends.toSorted(), stderr)
  }
  await kernel.nft.run(NETNS, changeRules(last, tableOf(0, 0)))
  assert.deepEqual(await rules.allDifferences(NETNS, sandboxTable(tableOf(0, 0))), [])
})

test('the changes of a large published port leave the rules that its whole table gives', async () => {
  const kernel = createLinuxNetworkKernel()
  using rules = new KernelRules(kernel, join(lab.folder, 'scratch'))
  let last: OverlayTable | undefined
  for (const each of [tableOf(10, 100), tableOf(95, 400), tableOf(95, 3), tableOf(900, 300), tableOf(0, 0)]) {
    const table = { ...each, ingress: true }
    await kernel.nft.run(NETNS, last === undefined ? sandboxTable(table) : changeRules(last, table))
    last = table
    assert.deepEqual(await rules.allDifferences(NETNS, sandboxTable(table)), [])
  }
})
