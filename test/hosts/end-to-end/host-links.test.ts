/** Links, addresses and tunnels on a real host whose link has the name of containers' links. */
import assert from 'node:assert/strict'
import { closeSync, openSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { createLinuxNetworkKernel } from '../../../agent/kernel/linux/linux-network-kernel.ts'
import { dispose } from '../../support/dispose.ts'
import { EngineClient } from '../../support/engine-client.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'

const SOON_MS = 30_000
let lab: Lab
before(async () => {
  lab = await Lab.up('shoallinks', 1, { idleHosts: 1 })
})
after(async () => dispose(lab))

test('a macvlan container shares the link eth0 of its host', async () => {
  await lab.ok(1, 'network', 'create', '-d', 'macvlan', '--subnet', '10.99.0.0/24', '-o', 'parent=eth0', 'lan')
  const seen = await lab.ok(
    1,
    ...['run', '--rm', '--network', 'lan', '--ip', '10.99.0.77', 'busybox'],
    ...['sh', '-c', 'ping -c1 -W5 10.99.0.2 >&2 && ip -o -4 addr show eth0'],
  )
  assert.match(seen, /inet 10\.99\.0\.77\/24/)
  await lab.ok(1, 'network', 'rm', 'lan')
})

test('rules change in a process that has a single free descriptor below 1024', async t => {
  const { nft } = createLinuxNetworkKernel()
  const [lowest = -1, ...held] = Array.from({ length: 1100 }, () => openSync('/dev/null', 'r'))
  t.after(() => held.forEach(fd => closeSync(fd)))
  closeSync(lowest)
  const netns = '/run/netns/shoallinks-h2'
  await nft.run(netns, 'add table ip crowded')
  assert.match(await nft.run(netns, 'list tables'), /crowded/)
})

test('a table with a flag is listed whole, which corrupts the memory of libnftables before 1.1.0', async () => {
  const { nft } = createLinuxNetworkKernel()
  const netns = '/run/netns/shoallinks-h2'
  await nft.run(netns, 'flush ruleset; table ip plain { chain a { accept; }; }')
  await nft.run(netns, 'table inet asleep { flags dormant; chain b { accept; }; chain c { drop; }; }')
  const names = async (command: string): Promise<string> =>
    (await nft.list(netns, command))
      .flatMap(({ table, chain, rule }) => table?.name ?? chain?.name ?? rule?.expr.flatMap(Object.keys) ?? [])
      .sort()
      .join(' ')
  // The corruption takes some rounds to abort the process.
  for (let round = 0; round < 30; round++) {
    assert.equal(await names('list tables\n'), 'asleep plain')
    assert.equal(await names('list table inet asleep\n'), 'accept asleep b c drop')
    assert.equal(await names('list ruleset\n'), 'a accept accept asleep b c drop plain')
  }
})

interface Details {
  readonly NetworkSettings: {
    readonly Networks: Readonly<
      Record<string, { readonly MacAddress: string; readonly Aliases: unknown; readonly IPAMConfig: unknown }>
    >
  }
}

test('old API versions get the MAC addresses, IPv6 addresses and aliases that they ask for', async () => {
  const client = new EngineClient(lab.socket(1), '1.38')
  // With an IPv6 subnet, but without IPv6: Docker takes the address, and gives the container an IPv4 one.
  const Config = [{ Subnet: '2001:389::/64' }]
  await client.post('/networks/create', { Name: 'six', IPAM: { Driver: 'default', Config } })
  const network = await client.get<{ IPAM: { Options: unknown; Config: readonly unknown[] } }>('/networks/six')
  assert.equal(network.IPAM.Options, null)
  assert.deepEqual(network.IPAM.Config.at(-1), Config[0])
  const { Id: id } = await client.post<{ Id: string }>('/containers/create', {
    Image: 'busybox',
    Cmd: ['sleep', '1000'],
    Hostname: 'host',
    HostConfig: { NetworkMode: 'six' },
    NetworkingConfig: {
      EndpointsConfig: {
        six: { IPAMConfig: { IPv6Address: '2001:389::f00d' }, MacAddress: '02:42:ac:11:65:43', Aliases: ['other'] },
      },
    },
  })
  await client.post('/networks/create', { Name: 'second' })
  await client.post('/networks/second/connect', { Container: id, EndpointConfig: { MacAddress: '02:42:ac:11:65:44' } })
  await client.post(`/containers/${id}/start`)
  const { six, second } = (await client.get<Details>(`/containers/${id}/json`)).NetworkSettings.Networks
  assert.deepEqual([six?.MacAddress, second?.MacAddress], ['02:42:ac:11:65:43', '02:42:ac:11:65:44'])
  assert.deepEqual(six?.IPAMConfig, { IPv6Address: '2001:389::f00d' })
  assert.deepEqual(six.Aliases, ['other', id.slice(0, 12), 'host'])
  const newer = await new EngineClient(lab.socket(1), '1.45').get<Details>(`/containers/${id}/json`)
  assert.deepEqual(newer.NetworkSettings.Networks['six']?.Aliases, ['other'])
  assert.match(await lab.ok(1, 'exec', id, 'ip', 'link'), /02:42:ac:11:65:43[^]*02:42:ac:11:65:44/)
})

test('a task waits while another program has its VXLAN id, and the log names that program', async () => {
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'over')
  const option = '{{index .Options "com.docker.network.driver.overlay.vxlanid_list"}}'
  const id = (await lab.ok(1, 'network', 'inspect', '-f', option, 'over')).trim()
  await onHost('ip', 'link', 'add', 'theirs', 'type', 'vxlan', 'id', id, 'dstport', '4789', 'dev', 'eth0')
  await lab.ok(1, 'service', 'create', '-d', '--name', 'task', '--network', 'over', 'busybox', 'sleep', '1000')
  const holder = /network over cannot have its VXLAN id \d+ on port 4789: theirs in the namespace of the host has it/
  await eventually('the log names the program with the id', SOON_MS, async () =>
    holder.test(lab.log(1)) ? true : undefined,
  )
  await onHost('ip', 'link', 'del', 'theirs')
  await eventually('the task runs', 2 * SOON_MS, async () => {
    const tasks = await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{.CurrentState}} {{.Error}}', 'task')
    if (/^Running/m.test(tasks)) return tasks
    throw new Error(tasks)
  })
})

test('a VXLAN tunnel is refused while another program has its UDP port', async () => {
  const { links, netns, sockets } = createLinuxNetworkKernel()
  const place = `/run/netns/shoal-port-${process.pid}`
  netns.create(place)
  const { fd } = sockets.bind(place, 'udp', '0.0.0.0', 4788)
  try {
    links.apply(place, [{ kind: 'add-vxlan', name: 'tunnel', vni: 77, port: 4788, mtu: 1400, into: place }])
    assert.throws(() => links.apply(place, [{ kind: 'set-link', name: 'tunnel', up: true }]), {
      code: 'address-in-use',
    })
  } finally {
    sockets.close(fd)
    netns.remove(place)
  }
})

async function onHost(...command: readonly string[]): Promise<void> {
  const { status, stderr } = await lab.lab('exec', '1', ...command)
  assert.equal(status, 0, stderr)
}
