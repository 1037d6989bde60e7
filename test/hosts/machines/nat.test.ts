/**
 * Servers behind a provider's 1:1 NAT. The lab's router translates 198.51.100.I to machine I, but not for that machine
 * itself, and the machines' private addresses reach each other only where a test says so.
 * The tests build on each other.
 */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, packageFile, succeeded, TEST_MS, WHOLE_MACHINES, whyNoMachines } from './machines.ts'
import { SshUser } from './ssh-user.ts'

const ALL = [1, 2]
const WAIT_MS = 300_000

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let user: SshUser
let add: readonly string[]
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalnat', { areContainers: !WHOLE_MACHINES })
  user = new SshUser(machines, 'founder')
  add = ['machine', 'add', '--package', await packageFile()]
  await Promise.all(ALL.map(boot))
  await translate()
})
after(async () => dispose(machines))

const outside = (machine: number): string => `198.51.100.${machine}`
const root = (machine: number): string => `root@${outside(machine)}`
const onRouter = async (script: string): Promise<string> => succeeded(machines.beside('sh', '-ec', script))
const isolate = async (): Promise<string> =>
  onRouter(ALL.map(i => `ip link set t${i} type bridge_slave isolated on`).join('\n'))

async function boot(machine: number): Promise<void> {
  await machines.machine(['boot', machine, 'debian12'])
  if (machines.areContainers) await machines.addWireGuardProgram(machine)
}

async function translate(): Promise<void> {
  const inwards = ALL.map(i => `ip daddr ${outside(i)} dnat to ${machines.address(i)};`).join(' ')
  const outwards = ALL.map(i => `ip saddr ${machines.address(i)} snat to ${outside(i)};`).join(' ')
  const loops = ALL.map(i => `ip saddr ${machines.address(i)} ip daddr ${machines.address(i)} drop;`).join(' ')
  await onRouter(`cd /proc/sys/net; echo 1 >ipv4/ip_forward; echo 0 | tee ipv4/conf/*/send_redirects
    [ ! -d bridge ] || echo 0 >bridge/bridge-nf-call-iptables
    ip route add 198.51.100.0/24 dev br0
    nft 'table ip provider {
      chain arriving { type nat hook prerouting priority -100; ${inwards} };
      chain own { type nat hook output priority -100; ${inwards} };
      chain leaving { type nat hook postrouting priority 100; ${outwards} };
      chain loops { type filter hook forward priority 0; ${loops} };
    }'`)
}

async function addresses(): Promise<string> {
  return machines.sh(1, 'docker node inspect -f {{.Status.Addr}} m1 m2 | xargs')
}

/** Runs a task on each machine, and lets each fetch the other's page by its name and through the routing mesh. */
async function assertTasksReachEachOther(): Promise<void> {
  await machines.sh(1, 'docker network create -d overlay across')
  for (const i of ALL)
    await machines.sh(
      1,
      `docker service create -d --no-resolve-image --init --name on${i} --constraint node.hostname==m${i} \\
        --network across -p 808${i}:80 busybox sh -c 'head -c 300000 /dev/zero >index.html; exec httpd -f'`,
    )
  for (const i of ALL) {
    const fetch = async (url: string): Promise<string | undefined> => {
      const script = `docker exec $(docker ps -qf name=on${i}) timeout 10 wget -qO- ${url} | wc -c`
      return (await machines.sh(i, script)) === '300000' ? url : undefined
    }
    await eventually(`on${3 - i} from on${i}`, WAIT_MS, async () => fetch(`http://on${3 - i}/`), 1_000)
    const mesh = async (): Promise<string> =>
      onRouter(`curl -fsS -m 10 --noproxy '*' ${outside(i)}:808${3 - i} >/dev/null`)
    await eventually(`on${3 - i} through m${i}`, WAIT_MS, mesh, 1_000)
  }
}

test('two servers in one private network keep their private addresses', options, async () => {
  const said = await user.ok(...add, ...ALL.map(root))
  assert.match(said, /^m1 +survey +behind NAT: .* 198\.51\.100\.1$/m)
  assert.equal(await addresses(), '10.99.0.101 10.99.0.102')
  await Promise.all(ALL.map(async i => machines.importImages(i, 'busybox')))
})

test('they move to their public addresses by hand, as for a third server elsewhere', options, async () => {
  await user.ok('--context', 'swarm', 'swarm', 'update', '--encrypted-networks', 'true')
  for (const i of ALL) await user.ok('--context', `m${i}`, 'swarm', 'announce', '--advertise-addr', outside(i))
  await isolate()
  await eventually('both', WAIT_MS, async () => (await addresses()) === '198.51.100.1 198.51.100.2' || undefined, 1_000)
  await assertTasksReachEachOther()
  await user.ok('machine', 'rm', '-y', 'swarm')
})

test(
  'two servers in different networks form an encrypted cluster, and their tasks reach each other',
  options,
  async t => {
    const said = await user.ok(...add, ...ALL.map(root))
    t.diagnostic(said)
    assert.match(said, /founded swarm; its addresses are public, so overlay networks are encrypted/)
    assert.equal(await addresses(), '198.51.100.1 198.51.100.2')
    await assertTasksReachEachOther()
    assert.match(await user.ok('--context', 'swarm', 'network', 'doctor'), /Nothing is wrong/)
    await user.ok('machine', 'rm', '-y', 'swarm')
  },
)

test('a first server gets a second one elsewhere, after a question about its unencrypted network', options, async t => {
  await user.ok(...add, root(1))
  await machines.sh(
    1,
    `docker network create -d overlay early
    docker service create -q --no-resolve-image --init --name early --network early busybox sleep 9999`,
  )
  const container = await machines.sh(1, 'docker ps -q')
  const refused = await user.shoal(...add, '--worker', root(2))
  assert.match(
    refused.stdout,
    /^swarm +risk +the traffic of the network early would cross public addresses unencrypted/m,
  )
  assert.match(refused.stderr, /add --yes\n$/)
  assert.equal(await machines.sh(1, 'docker node inspect -f {{.Status.Addr}} self'), '10.99.0.101')
  t.diagnostic(await user.ok(...add, '--worker', '--yes', root(2)))
  assert.equal(await addresses(), '198.51.100.1 198.51.100.2')
  assert.equal(await machines.sh(1, 'docker ps -q'), container)
  await assertTasksReachEachOther()
})
