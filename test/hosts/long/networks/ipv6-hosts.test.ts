/** A cluster of hosts that have IPv6 alone, and one that has both. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { NetworkDiagnosis } from '../../../../src/api/engine/network-examination.ts'
import { AddressEchoServers, ECHO_PORTS } from '../../../support/address-echo-servers.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const [FIRST, SECOND, BOTH] = ['fd99::1', 'fd99::2', 'fd99::3']
let lab: Lab
let servers: AddressEchoServers | undefined

before(async () => {
  lab = await Lab.up('shoalipv6', HOSTS.length)
  servers = new AddressEchoServers(lab)
  for (const host of HOSTS) {
    await lab.lab('exec', String(host), 'ip', 'address', 'add', `fd99::${host}/64`, 'dev', 'eth0', 'nodad')
    if (host !== 3) await lab.lab('exec', String(host), 'ip', '-4', 'address', 'flush', 'dev', 'eth0')
  }
  await lab.lab('client', 'ip', 'address', 'add', 'fd99::254/64', 'dev', 'br0', 'nodad')
})
after(async () => dispose(servers, lab))

test('hosts with IPv6 alone form a cluster, whose tasks are reached over both families', async () => {
  assert(servers !== undefined)
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', FIRST)
  const token = await lab.ok(1, 'swarm', 'join-token', '-q', 'worker')
  await lab.ok(2, 'swarm', 'join', '--token', token, `[${FIRST}]:2377`)
  await lab.ok(3, 'swarm', 'join', '--token', token, '--advertise-addr', BOTH, `[${FIRST}]:2377`)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--ipv6', 'front')
  const service = ['--name', 'web', '--mode', 'global', '--network', 'front', '-p', '8081:81']
  await lab.ok(1, 'service', 'create', '-q', ...service, 'busybox', 'sleep', '1000')
  const [task] = await servers.start(HOSTS)
  const published = [FIRST, SECOND, BOTH, '10.99.0.3']
  await eventually('published ports lead to the tasks of all hosts', 20_000, async () => {
    for (const host of published) {
      const calls = HOSTS.map(() => ({ protocol: 'tcp', host, port: 8081 }) as const)
      const answers = (await servers?.ask(undefined, calls))?.map(String) ?? []
      const client = host.includes(':') ? 'fd99::254' : '10.99.0.254'
      assert.deepEqual([...new Set(answers.map(answer => answer.split(' ')[1]))], [client], host)
      assert.equal(new Set(answers).size, HOSTS.length, host)
    }
    return true
  })
  const names = ([4, 6] as const).map(family => ({ name: 'tasks.web', family }))
  const addresses = ((await servers.ask(task, [], names)) as string[][]).flat()
  assert.equal(addresses.length, 2 * HOSTS.length)
  const answers = await servers.ask(
    task,
    addresses.map(host => ({ protocol: 'tcp', host, port: ECHO_PORTS.tcp })),
  )
  assert.ok(!answers.includes(''), answers.join())
})

test('shoal network doctor examines hosts over IPv6, and names a blocked path', async () => {
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--ipv6', '--ipv4=false', 'six')
  await lab.ok(
    1,
    'service',
    'create',
    '-q',
    '--name',
    'only6',
    '--mode',
    'global',
    '--network',
    'six',
    'busybox',
    'sleep',
    '1000',
  )
  const diagnose = async (): Promise<readonly string[]> => {
    const { stdout } = await lab.shoal(1, 'network', 'doctor', '--format', 'json')
    const { Findings } = JSON.parse(stdout) as NetworkDiagnosis
    return Findings.map(({ Code, Nodes, Network, Problem }) => `${Code} ${Nodes.join()} ${Network}: ${Problem}`)
  }
  await eventually('a healthy cluster', 20_000, async () => {
    assert.deepEqual(await diagnose(), [])
    return true
  })
  const drop = 'add rule bridge f c iifname "p2" ip6 daddr fd99::1 udp dport 4789 drop'
  for (const rule of ['add table bridge f', 'add chain bridge f c { type filter hook forward priority 0; }', drop])
    await lab.lab('client', 'nft', rule)
  assert.deepEqual(await diagnose(), ['path-blocked h1 : packets of h2 to its UDP port 4789 do not arrive'])
  await lab.lab('client', 'nft', 'delete table bridge f')
})
