/** A project of 0.5.0 keeps its interfaces, gets one address with a change, is no easier to reach, and goes back. */
import assert from 'node:assert/strict'
import { join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../support/lab-project.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { allowSlowRestarts, releasedBuild, startBuild, VERSION_0_5 } from './released-build.ts'

const WAIT_MS = 120_000
const PRESENT = resolve('.')
const HOSTS = [1, 2]
const OUTSIDE = '10.99.0.254'
const SUBNET = '10.71.0.0/24'

const on = (host: number, replicas = 1): object => ({
  ...{ ...SLEEPER, stop_grace_period: '1s', restart: 'always' },
  deploy: {
    ...{ replicas, placement: { constraints: [`node.hostname==h${host}`] } },
    ...{ restart_policy: { delay: '1s' }, update_config: { monitor: '1s' } },
  },
})
const shop = (environment: object): object => ({
  services: {
    web: {
      ...{ ...on(1), environment, ports: [{ published: 8080, target: 81, mode: 'host' }] },
      command: ['sh', '-c', 'echo hello >/index.html; httpd -p 80 -h /; exec httpd -f -p 81 -h /'],
    },
    far: { ...on(2), environment, cap_add: ['NET_ADMIN'] },
    idle: on(1, 0),
  },
  networks: { default: { ipam: { config: [{ subnet: SUBNET }] } } },
})
const other = (environment: object): object => ({ services: { stranger: { ...on(1), environment } } })

let lab: Lab
let released: string
let projects: readonly [shop: LabProject, other: LabProject]
let reachedBefore: readonly string[]
before(async () => {
  released = await releasedBuild(VERSION_0_5)
  lab = await Lab.up('shoallayouts', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(async host => startBuild(lab, released, host)))
  await Promise.all([lab.form(HOSTS.length, 1), lab.importBusybox(HOSTS)])
  await allowSlowRestarts(lab)
  projects = [new LabProject(lab, 'shop'), new LabProject(lab, 'other')]
  await deploy(released, {})
  const neighbour = ['--name', 'neighbour', '--network', 'docker_gwbridge', '--cap-add', 'NET_ADMIN', '--init']
  await lab.ok(1, 'run', '-d', ...neighbour, 'busybox', 'sleep', '900')
  reachedBefore = await reached()
})
after(async () => dispose(lab))

async function deploy(build: string, environment: object): Promise<string> {
  projects[0].save(shop(environment))
  projects[1].save(other(environment))
  for (const project of projects) project.program = join(build, 'deploy/bin/shoal')
  return (await Promise.all(projects.map(async project => project.run('up -q')))).join('\n')
}

async function switchTo(build: string): Promise<void> {
  for (const host of HOSTS.toReversed()) {
    await lab.lab('stop', String(host))
    await lab.lab('kill', String(host))
    await startBuild(lab, build, host)
  }
  await eventually('all nodes', WAIT_MS, async () =>
    (await lab.ok(1, 'node', 'ls', '--format', '{{.Status}}')) === 'Ready\nReady' ? true : undefined,
  )
}

const containerOf = async (host: number, name: string): Promise<string> =>
  lab.ok(host, 'ps', '-qlf', `name=${name}`, '-f', 'status=running')
const inside = async (host: number, name: string, script: string): Promise<string> =>
  eventually(
    `${script} in ${name}`,
    WAIT_MS,
    async () => lab.ok(host, 'exec', await containerOf(host, name), 'sh', '-c', script),
    500,
  )
const onHost = async (script: string): Promise<string> => (await lab.lab('exec', '1', 'sh', '-c', script)).stdout.trim()

/** The interface of the project's network, and that of the default route. */
const layoutOf = async (host: number, service: string): Promise<string> =>
  inside(
    host,
    `shop_${service}`,
    `test ! -e /old && echo $(ip route | sort | grep -E '^(10.71|default)' | grep -o 'eth.')`,
  )

/** Which clients reach which of web's addresses, with routes that lead there, and whether far leaves through h1. */
async function reached(): Promise<readonly string[]> {
  const own = await inside(1, 'shop_web', 'hostname -i')
  const virtual = await lab.ok(1, 'service', 'inspect', '-f', '{{(index .Endpoint.VirtualIPs 0).Addr}}', 'shop_web')
  const [, bridged = ''] = /8080 : ([\d.]+)/.exec(await onHost('nft list map ip shoal published')) ?? []
  const targets = {
    address: `${own}:80`,
    'address of the published port': `${own}:81`,
    'virtual IP': `${virtual.replace(/\/.*/, '')}:80`,
    'gateway bridge': `${bridged}:80`,
    'published port': '10.99.0.1:8080',
  }
  const tries = Object.entries(targets)
    .map(([name, target]) => `(busybox timeout 3 busybox wget -qO- ${target} >/dev/null 2>&1 && echo ${name}) &`)
    .join(' ')
  const withRoutes = (via: string, ...subnets: readonly string[]): string =>
    `${subnets.map(to => `ip route add ${to} via ${via};`).join(' ')} ${tries} wait; ` +
    subnets.map(to => `ip route del ${to};`).join(' ')
  // The host keeps its route meanwhile, so that it would pass the others' packets on.
  await onHost(`ip route add ${SUBNET} via ${bridged}`)
  const results = {
    host: await onHost(`${tries} wait`),
    machine: (await lab.lab('client', 'sh', '-c', withRoutes('10.99.0.1', SUBNET, bridged))).stdout,
    'other stack': await inside(1, 'other_stranger', `${tries} wait`),
    'gateway bridge': await inside(1, 'neighbour', withRoutes(bridged, SUBNET)),
    'other node': await leavesThroughFirstHost(own),
  }
  await onHost(`ip route del ${SUBNET}`)
  const lines = Object.entries(results).flatMap(([client, found]) =>
    found.split('\n').flatMap(target => (target === '' ? [] : [`${client}: ${target}`])),
  )
  return lines.toSorted()
}

/** far routes through h1's address on the network, with its own source address and with that of h1's container. */
async function leavesThroughFirstHost(borrowed: string): Promise<string> {
  const id = await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', 'shop_default')
  const sandbox = `${lab.folder}/h1/exec/netns/ov-${id}`
  const [, node = ''] = /inet ([\d.]+)\/24/.exec(await onHost(`nsenter --net=${sandbox} ip -4 address show br0`)) ?? []
  await onHost(
    `nft 'table ip seen { chain c { type filter hook prerouting priority 0;
     ip daddr ${OUTSIDE} icmp type echo-request counter; }; }'`,
  )
  await inside(
    2,
    'shop_far',
    `ping -c 1 -W 5 ${node} && ip route add ${OUTSIDE} via ${node} && ip address add ${borrowed}/32 dev lo || exit
     ping -c 1 -W 1 ${OUTSIDE}; ping -c 1 -W 1 -I ${borrowed} ${OUTSIDE}
     ip route del ${OUTSIDE}; ip address del ${borrowed}/32 dev lo`,
  )
  return /packets 0 /.test(await onHost('nft list table ip seen; nft delete table ip seen')) ? '' : 'the outside'
}

test('services, even stopped ones, keep their interfaces through a crash, a reboot and an unchanged up', async () => {
  await switchTo(PRESENT)
  assert.match(await deploy(PRESENT, {}), /is up to date[^]*is up to date/)
  await inside(1, 'shop_web', 'touch /old; (sleep 0.3; kill $(pidof httpd)) >/dev/null 2>&1 &')
  await lab.lab('reboot', '2')
  await lab.start(2)
  await lab.ok(1, 'service', 'scale', '-d', 'shop_idle=1')
  const layouts = [await layoutOf(1, 'web'), await layoutOf(2, 'far'), await layoutOf(1, 'idle')]
  assert.deepEqual(layouts, ['eth1 eth0', 'eth1 eth0', 'eth1 eth0'])
})

test('a change gives them one address', async () => {
  await deploy(PRESENT, { NEW: '1' })
  assert.deepEqual([await layoutOf(1, 'web'), await layoutOf(2, 'far')], ['eth0 eth0', 'eth0 eth0'])
})

test('nobody reaches more than under 0.5.0', async () => {
  const ports = ['gateway bridge', 'host', 'machine', 'other stack'].map(client => `${client}: published port`)
  const ofHost = ['address', 'address of the published port', 'gateway bridge'].map(target => `host: ${target}`)
  assert.deepEqual(reachedBefore, [...ports, ...ofHost].toSorted())
  assert.deepEqual(await reached(), ports)
})

test('after a downgrade they keep their ways in and out, and their successors work', async () => {
  const containers = await lab.ok(1, 'ps', '-q')
  await switchTo(released)
  assert.equal(await lab.ok(1, 'ps', '-q'), containers)
  for (const expected of ['eth0 eth0', 'eth1 eth0']) {
    assert.equal(await layoutOf(1, 'web'), expected)
    await inside(1, 'shop_web', `ping -c 1 -W 2 ${OUTSIDE}`)
    assert.equal(await lab.fetch(1, 8080), 'hello')
    assert.equal(await inside(2, 'shop_far', 'timeout 3 wget -qO- web'), 'hello')
    await lab.ok(1, 'service', 'update', '-q', '--force', 'shop_web')
  }
})
