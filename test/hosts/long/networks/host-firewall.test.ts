/**
 * Shoal beside other firewalls of a host, and as the one that makes a host forward: by the stock CLI on real hosts.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOST = 1
/** Run no daemon: they are neighbours on the same link. */
const NEIGHBOUR = 2
const FAR = 3
const SOON_MS = 20_000
const WEB = ['busybox', 'sh', '-c', 'hostname > /www/index.html; exec httpd -f -p 80 -h /www']
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalfirewall', 0, { idleHosts: 3 })
})
after(async () => dispose(lab))

/** Runs a program on a host. Returns what it printed. @throws when it fails */
async function on(host: number, ...command: readonly string[]): Promise<string> {
  const output = await lab.lab('exec', String(host), ...command)
  if (output.status !== 0) throw new Error(`${command.join(' ')} on h${host}: ${output.stderr.trim()}`)
  return output.stdout.trim()
}
/** Whether containers reach the outside, and the outside their ports. */
async function checkTraffic(when: string): Promise<void> {
  for (const name of ['plain', 'named'])
    await eventually(`${when}, ${name} reaches a neighbour`, SOON_MS, async () =>
      lab.ok(HOST, 'exec', name, 'ping', '-c1', '-W1', `10.99.0.${NEIGHBOUR}`),
    )
  for (const [port, name] of [
    [8081, 'plain'],
    [8082, 'named'],
  ] as const)
    await eventually(`${when}, a neighbour reaches ${name}`, SOON_MS, async () =>
      (await on(NEIGHBOUR, 'curl', '-sS', '--max-time', '2', `http://10.99.0.${HOST}:${port}`)) === name
        ? true
        : undefined,
    )
}

/** Tables as these programs make them, cut down to what concerns forwarded packets. */
const UFW = `table ip filter {
  chain ufw-before-forward { ct state established,related accept; }
  chain ufw-reject-forward { }
  chain FORWARD { type filter hook forward priority 0; policy drop
    counter jump ufw-before-forward
    counter jump ufw-reject-forward
  }
}`
const FIREWALLD = `table inet firewalld {
  chain filter_FWD_public { reject with icmpx admin-prohibited; }
  chain filter_FORWARD_ZONES { goto filter_FWD_public; }
  chain filter_FORWARD { type filter hook forward priority 10; policy accept
    ct state established,related accept
    ct status dnat accept
    jump filter_FORWARD_ZONES
    reject with icmpx admin-prohibited
  }
}`
const OWN = 'table inet filter { chain forward { type filter hook forward priority 0; policy drop; }; }'

test('a host forwards packets for its containers, and not between its neighbours', async () => {
  await on(HOST, 'sysctl', '-qw', 'net.ipv4.ip_forward=0')
  await on(HOST, 'ip', 'route', 'add', '10.98.0.3', 'via', `10.99.0.${FAR}`)
  await on(FAR, 'ip', 'addr', 'add', '10.98.0.3/32', 'dev', 'eth0')
  await on(NEIGHBOUR, 'ip', 'route', 'add', '10.98.0.3', 'via', `10.99.0.${HOST}`)
  const isRouter = async (): Promise<boolean> =>
    (await lab.lab('exec', String(NEIGHBOUR), 'busybox', 'ping', '-c2', '-W1', '10.98.0.3')).status === 0
  assert.equal(await isRouter(), false)
  await lab.start(HOST)
  await lab.importBusybox([HOST])
  await lab.ok(HOST, 'network', 'create', 'own')
  await lab.ok(HOST, 'run', '-d', '--name', 'plain', '--hostname', 'plain', '-p', '8081:80', ...WEB)
  await lab.ok(HOST, 'run', '-d', '--name', 'named', '--hostname', 'named', '--network', 'own', '-p', '8082:80', ...WEB)
  await checkTraffic('at first')
  assert.equal(await isRouter(), false, 'neighbours do not reach each other through the host')

  // A container of another engine, whose bridge comes later, reaches its outside.
  const inside = readFileSync(join(lab.folder, `h${FAR}`, 'host.pid'), 'utf8').trim()
  await on(
    HOST,
    'sh',
    '-ec',
    `ip link add docker0 type bridge; ip addr add 10.97.0.1/24 dev docker0; ip link set docker0 up
    ip link add theirs master docker0 up type veth peer name inside netns ${inside}`,
  )
  await on(
    FAR,
    'sh',
    '-ec',
    'ip addr add 10.97.0.2/24 dev inside; ip link set inside up; ip route add 10.96.0.2 via 10.97.0.1 src 10.97.0.2',
  )
  await on(HOST, 'ip', 'route', 'add', '10.96.0.2', 'via', `10.99.0.${NEIGHBOUR}`)
  await on(NEIGHBOUR, 'sh', '-ec', `ip addr add 10.96.0.2/32 dev eth0; ip route add 10.97.0.2 via 10.99.0.${HOST}`)
  await on(FAR, 'busybox', 'ping', '-c1', '-W2', '10.96.0.2')

  await lab.lab('stop', String(HOST))
  await lab.start(HOST)
  assert.equal(await isRouter(), false, 'nor after a restart of the daemon')
  await lab.lab('stop', String(HOST))
  await lab.start(HOST, '--ip-forward-no-drop')
  assert.equal(await isRouter(), true, 'unless the user wants it')
})

test('containers have a network beside ufw, firewalld and own tables, whichever comes first', async () => {
  for (const [name, rules] of Object.entries({ ufw: UFW, firewalld: FIREWALLD, own: OWN })) {
    const table = rules.slice(0, rules.indexOf('{')).trim()
    await on(HOST, 'nft', rules)
    await checkTraffic(`${name} came`)
    await on(HOST, 'nft', `delete ${table}; ${rules}`)
    await checkTraffic(`${name} was reloaded`)
    await lab.lab('stop', String(HOST))
    await on(HOST, 'nft', `delete ${table}; ${rules}`)
    await lab.start(HOST)
    await checkTraffic(`${name} was there first`)
    await on(HOST, 'nft', `delete ${table}`)
  }
})

test('containers have a network after nft flush ruleset, without a restart', async () => {
  await on(HOST, 'nft', 'flush', 'ruleset')
  await checkTraffic('after the flush')
  await on(HOST, 'nft', 'flush', 'ruleset')
  await lab.ok(HOST, 'run', '-d', '--name', 'next', '--hostname', 'next', '-p', '8083:80', ...WEB)
  await eventually('a container of after the flush is reached', SOON_MS, async () =>
    on(NEIGHBOUR, 'curl', '-sS', '--max-time', '2', `http://10.99.0.${HOST}:8083`),
  )
  await on(HOST, 'nft', 'flush', 'ruleset')
  await lab.ok(HOST, 'rm', '-f', 'next')
  await on(HOST, 'nft', 'flush', 'ruleset')
  await lab.ok(HOST, 'network', 'create', 'later')
  await lab.ok(HOST, 'network', 'rm', 'later')
})

test('docker info names a firewall that owns its nftables table, and the remedy', async () => {
  const warnings = async (): Promise<string> => lab.ok(HOST, 'info', '-f', '{{json .Warnings}}')
  const isWarned = async (): Promise<boolean> => /firewalld.* NftablesTableOwner=no/.test(await warnings())
  assert.equal(await isWarned(), false)
  // As firewalld 2 does it: the table is its process's alone, and goes with it.
  const owner = spawn('bash', [lab.script, 'exec', String(HOST), 'nft', '-i'], {
    env: { ...process.env, LAB: lab.name },
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  owner.stdin.write(
    'add table inet firewalld { flags owner; }\n' +
      'add chain inet firewalld forward { type filter hook forward priority 10; policy drop; }\n',
  )
  await eventually('docker info warns', SOON_MS, async () => ((await isWarned()) ? true : undefined))
  owner.stdin.end()
  await eventually('the warning goes', SOON_MS, async () => ((await isWarned()) ? undefined : true))
  await checkTraffic('without that firewall')
})

test('docker info names rules in the DOCKER-USER of iptables-legacy that nothing leads to', async () => {
  const legacy = async (words: string): Promise<unknown> => on(HOST, 'iptables-legacy', ...words.split(' '))
  const warnings = async (): Promise<string> => (await lab.docker(HOST, 'info')).stderr
  for (const words of ['-N DOCKER-USER', '-A DOCKER-USER -j RETURN']) await legacy(words)
  assert.doesNotMatch(await warnings(), /DOCKER-USER/)
  await legacy('-I DOCKER-USER -s 192.0.2.1 -j DROP')
  assert.match(await warnings(), /DOCKER-USER of iptables-legacy have no effect.* -I FORWARD -j DOCKER-USER/)
  await legacy('-I FORWARD -j DOCKER-USER')
  assert.doesNotMatch(await warnings(), /DOCKER-USER/)
  for (const words of ['-F', '-X']) await legacy(words)
})

test('docker info and network doctor name an iptables-legacy chain that drops packets', async () => {
  await lab.ok(HOST, 'swarm', 'init', '--advertise-addr', `10.99.0.${HOST}`)
  const warnings = async (): Promise<string> => lab.ok(HOST, 'info', '-f', '{{json .Warnings}}')
  const doctor = async (): Promise<string> => (await lab.shoal(HOST, 'network', 'doctor')).stdout
  assert.doesNotMatch((await warnings()) + (await doctor()), /iptables-legacy/)
  await on(HOST, 'iptables-legacy', '-P', 'FORWARD', 'DROP')
  assert.match(await warnings(), /the chain FORWARD of iptables-legacy drops/)
  const [, remedy = ''] = /Accept it: (for .*; done)/s.exec(await doctor()) ?? []
  await on(HOST, 'sh', '-c', remedy)
  assert.doesNotMatch((await warnings()) + (await doctor()), /iptables-legacy/)
  await checkTraffic('with the remedy')
})
