/**
 * Faults of a cluster's networks, planted on real hosts: `shoal network doctor` names each with its node and what to
 * do, and nothing else.
 */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { NetworkDiagnosis } from '../../../../src/api/engine/network-examination.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const WAIT_MS = 30_000
/** A daemon whose wall clock is ten minutes ahead: hosts of a lab share that of the machine. */
const AHEAD = '--import=data:text/javascript,const%20now=Date.now;Date.now=()=>now()+600000'

const TUNNEL = 'ether type ip udp dport 4789'

let lab: Lab
let networkId = ''
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoaldoctor', 3)
  // Until the first test has seen what the third host says of it.
  await plant('way', "nft 'add table bridge f; add chain bridge f c { type filter hook forward priority 0; }'")
  await plant('way', `nft 'add rule bridge f c iifname "p3" ${TUNNEL} drop'`)
  await lab.form(3, 2)
  networkId = await lab.ok(1, 'network', 'create', '-d', 'overlay', '--ipv6', 'inner')
  const web = '--name web --mode global --network inner -p 8080:80 --label shoal.affinity=client busybox sleep 600'
  await lab.ok(1, 'service', 'create', '-d', ...web.split(' '))
  await eventually('three tasks run', WAIT_MS, async () => {
    const states = await lab.ok(1, 'service', 'ps', 'web', '--format', '{{.CurrentState}}')
    return states.match(/Running/g)?.length === 3 || undefined
  })
})
after(async () => {
  await dispose(lab)
})

async function diagnose(...args: readonly string[]): Promise<{ readonly status: number } & NetworkDiagnosis> {
  const { status, stdout, stderr } = await lab.shoal(1, 'network', 'doctor', '--format', 'json', ...args)
  assert.notEqual(stdout, '', stderr)
  return { status, ...(JSON.parse(stdout) as NetworkDiagnosis) }
}

/** Compares findings with lines like "code nodes: words of the problem; words of the remedy". */
async function finds(expected: readonly (readonly [code: string, nodes: string, words: RegExp])[]): Promise<void> {
  const { status, Findings } = await diagnose()
  const text = JSON.stringify(Findings, undefined, 1)
  assert.equal(status, 2, text)
  assert.deepEqual(
    Findings.map(({ Code, Nodes }) => `${Code} ${Nodes.join()}`),
    expected.map(([code, nodes]) => `${code} ${nodes}`),
    text,
  )
  for (const [at, [, , words]] of expected.entries())
    assert.match(`${Findings[at]?.Problem} -> ${Findings[at]?.Remedy}`, words)
}

/** On the way between hosts, or on a host, or in a namespace of it. */
async function plant(where: 'way' | number, script: string, netns?: string): Promise<void> {
  const inside = netns === undefined ? [] : ['nsenter', `--net=${join(lab.folder, `h${where}`, 'exec/netns', netns)}`]
  const { status, stderr } = await lab.lab(
    ...(where === 'way' ? ['client'] : ['exec', String(where)]),
    ...inside,
    ...['sh', '-ec', script],
  )
  assert.equal(status, 0, `${script}: ${stderr}`)
}

test('docker info warns on a node whose containers reach no other node', { skip }, async () => {
  const warning = await eventually('a warning', WAIT_MS, async () => {
    const warnings = await lab.ok(3, 'info', '--format', '{{range .Warnings}}{{println .}}{{end}}')
    return warnings.split('\n').find(line => line.includes('do not reach each other'))
  })
  assert.match(warning, /containers here and on 10\.99\.0\.1 and 10\.99\.0\.2 .* Remedy: open .*4789\/udp/)
  const { status, stdout } = await lab.shoal(3, 'network', 'doctor')
  assert.equal(status, 2)
  assert.match(stdout, /do not reach each other[^]*this node is no manager and looked only at itself/)
  await plant('way', 'nft delete table bridge f')
})

test('network doctor finds nothing wrong with a healthy cluster', { skip }, async () => {
  // The balancer remembers clients, which is no change of its rules by others.
  await lab.docker(1, 'exec', await lab.ok(1, 'ps', '-q'), 'busybox', 'nc', '-w', '1', 'web', '80')
  // What was just made is on its way to the nodes.
  await eventually('nothing is wrong', WAIT_MS, async () => (await diagnose()).status === 0 || undefined)
  const { status, stdout } = await lab.shoal(1, 'network', 'doctor')
  assert.deepEqual([status, stdout], [0, 'Nothing is wrong with 3 nodes and 2 networks.\n'])
  assert.match((await lab.shoal(1, 'network', 'doctor', 'web')).stdout, /^Nothing is wrong with 3 nodes/)
  assert.match((await lab.shoal(1, 'network', 'doctor', 'nobody')).stderr, /no network and no service is called nobody/)
})

test('network doctor and service logs find nothing wrong while tasks come and go', { skip }, async () => {
  const churn =
    '--name churn --replicas 24 --network inner --endpoint-mode dnsrr --restart-delay 0s --init --no-resolve-image'
  await lab.ok(1, 'service', 'create', '-d', ...churn.split(' '), 'busybox', 'sh', '-c', 'echo up; sleep 1')
  try {
    for (let round = 0; round < 8; round++) assert.deepEqual((await diagnose()).Findings, [])
    await lab.ok(2, 'container', 'prune', '-f')
    const { status, stdout, stderr } = await lab.docker(1, 'service', 'logs', '--raw', 'churn')
    assert.deepEqual([status, stderr], [0, ''])
    assert.match(stdout, /^(up\n)+$/)
  } finally {
    await lab.ok(1, 'service', 'rm', 'churn')
    for (const host of [1, 2, 3])
      await eventually('its containers are gone', WAIT_MS, async () =>
        (await lab.ok(host, 'ps', '-aq', '-f', 'name=churn')) === '' ? true : undefined,
      )
  }
})

test('network doctor finds nothing wrong while nodes join and leave a network', { skip }, async () => {
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'brief')
  const create = 'service create -d --network brief --restart-delay 200ms --init --no-resolve-image --name'.split(' ')
  await lab.ok(1, ...create, 'brief-a', '--constraint', 'node.hostname==h1', 'busybox', 'sleep', '600')
  await lab.ok(1, ...create, 'brief-b', '--replicas', '2', 'busybox', 'sh', '-c', 'sleep 0.3; exit 1')
  try {
    for (let round = 0; round < 20; round++) {
      const { stdout } = await lab.shoal(1, 'network', 'doctor', 'brief')
      assert.match(stdout, /^Nothing is wrong .*\n$/)
    }
  } finally {
    await lab.ok(1, 'service', 'rm', 'brief-a', 'brief-b')
    await eventually('the network is removed', WAIT_MS, () => lab.ok(1, 'network', 'rm', 'brief'))
  }
})

test(
  'network doctor names blocked ports, a small MTU, firewalls and wrong checksums between nodes',
  { skip },
  async () => {
    await plant('way', "nft 'add table bridge f; add chain bridge f c { type filter hook forward priority 0; }'")
    await plant('way', `nft 'add rule bridge f c iifname "p1" oifname "p2" ${TUNNEL} drop'`)
    await finds([['path-blocked', 'h2', /packets of h1 to its UDP port 4789 do not arrive -> open UDP port 4789/]])

    const large = `${TUNNEL} ip length > 1280 drop`
    await plant('way', 'nft flush chain bridge f c')
    for (const side of ['iifname', 'oifname']) await plant('way', `nft 'add rule bridge f c ${side} "p3" ${large}'`)
    await finds([
      ['path-narrow', 'h3', /more than 1280 bytes are lost between it and h1 and h2.* -> .*set LINK mtu 1280/],
    ])
    await plant('way', 'nft delete table bridge f')

    await plant(
      2,
      "nft 'add table inet filter; add chain inet filter input { type filter hook input priority 0; policy drop; }; " +
        'add rule inet filter input iifname "lo" accept; add rule inet filter input ct state established accept; ' +
        "add rule inet filter input icmp type echo-request accept'",
    )
    const remedy = (port: string): RegExp =>
      new RegExp(`-> its firewall drops that \\(table inet filter, chain input\\): nft insert rule .* ${port} accept`)
    await finds([
      ['manager-closed', 'h2', remedy('tcp dport 2377')],
      ['path-blocked', 'h2', remedy('udp dport 4789')],
    ])
    await plant(2, 'nft delete table inet filter')

    // The sender's card computes no checksum for TCP inside of the tunnel.
    await plant(
      'way',
      'nft \'add table netdev f; add chain netdev f c { type filter hook ingress device "p2" priority 0; }; ' +
        "add rule netdev f c ip protocol udp udp dport 4789 @th,312,8 6 @th,48,16 set 0 @th,528,16 set 0x1234'",
    )
    await finds([['checksums-wrong', 'h2', /TCP packets reach h1 and h3 with wrong checksums.* -> .*ethtool -K/]])
    await plant('way', 'nft delete table netdev f')
  },
)

test('network doctor measures lost packets, and names no cause that it has not seen', { skip }, async () => {
  await plant('way', "nft 'add table bridge f; add chain bridge f c { type filter hook forward priority 0; }'")
  await plant('way', `nft 'add rule bridge f c iifname "p3" ${TUNNEL} numgen random mod 100 < 30 drop'`)
  await finds([['packets-lost', 'h3', /^about [1-4]\d % of the pings between it and h1 and h2 are lost.* -> .*mtr /]])
  await plant('way', 'nft flush chain bridge f c')

  // Byte 39 of the tunnel's UDP packet is the protocol of the packet inside.
  await plant('way', `nft 'add rule bridge f c iifname "p3" ${TUNNEL} @th,312,8 6 drop'`)
  await finds([['tcp-blocked', 'h3', /between it and h1 and h2, while pings do; the probes show no cause/]])
  await plant('way', 'nft delete table bridge f')
})

test('network doctor names wrong entries, rules, links, settings and clocks on nodes', { skip }, async () => {
  process.env['NODE_OPTIONS'] = AHEAD
  await lab.lab('stop', '3')
  await lab.start(3).finally(() => delete process.env['NODE_OPTIONS'])
  // Tables that change meanwhile would set right what is planted.
  await eventually('the third node is back', WAIT_MS, async () => {
    const { Findings } = await diagnose()
    return Findings.every(({ Code }) => Code === 'clock-wrong') || undefined
  })
  const sandbox = `ov-${networkId}`
  const remote = "$(ip -4 neigh show dev vx0 | head -n 1 | cut -d ' ' -f 1)"
  const container = async (host: number): Promise<string> => lab.ok(host, 'ps', '-q', '--no-trunc')
  await plant(1, `ip neigh replace ${remote} lladdr 02:42:0a:00:01:fe dev vx0 nud permanent`, sandbox)
  await plant(
    2,
    "chain=$(nft list table ip shoal | grep -o 'vip_[0-9_]*' | head -n 1); nft flush chain ip shoal $chain; " +
      'nft add rule ip shoal $chain dnat to 10.0.1.99',
    sandbox,
  )
  await plant(
    2,
    "bridge fdb del $(bridge fdb show dev vx0 | grep dst | head -n 1 | cut -d ' ' -f 1) dev vx0 self",
    sandbox,
  )
  await plant(
    1,
    "nft 'add table ip own; add chain ip own out { type nat hook output priority -150; }; " +
      "add rule ip own out udp dport 53 dnat to 127.0.0.1:5353'",
    await container(1),
  )
  await plant(2, 'nft flush table ip shoal_mesh', await container(2))
  await plant(3, 'ip link set vx0 down', sandbox)
  await plant(3, 'nft flush ruleset', sandbox)
  const restart = /-> restart its daemon/
  await finds([
    ['tunnel-broken', 'h3', /tunnel to other nodes \(vx0\) is down -> restart its daemon/],
    ['rules-differ', 'h2', /connections to the service web go to 10\.0\.1\.99, where none of its tasks is -> restart/],
    ['rules-differ', 'h3', /the rules of the network are gone.* -> restart its daemon/],
    ['entries-differ', 'h1', /has the wrong neighbour entry 02:42:0a:00:01:fe\) -> restart/],
    ['entries-differ', 'h2', /has no forwarding entry\) -> restart/],
    ['container-rules', 'h2', restart],
    ['names-wrong', 'h1', /does not find others by name.* -> restart/],
    ['clock-wrong', 'h3', /its clock is 600 s ahead of the others'.* -> .*timedatectl/],
  ])
  const { Findings } = await diagnose('ingress')
  assert.ok(Findings.every(({ Network }) => Network !== 'inner'))

  // The daemon turns forwarding on again, and may do so before the doctor looks.
  const off = await eventually('forwarding is found off', 4 * WAIT_MS, async () => {
    await plant(2, 'sysctl -qw net.ipv4.ip_forward=0')
    return (await diagnose()).Findings.find(({ Code }) => Code === 'setting-off')
  })
  assert.deepEqual(off.Nodes, ['h2'])
  assert.match(`${off.Problem} -> ${off.Remedy}`, /does not forward packets.* -> sysctl -w net.ipv4.ip_forward=1/)
})
