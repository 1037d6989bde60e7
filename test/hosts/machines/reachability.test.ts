/**
 * Who reaches whom on seeded layouts of overlays and services, in Shoal and in a Docker Swarm of dockerd 28. That runs
 * on whole machines, whose kernel has IPVS. SEED=n begins with another seed, SEEDS=n runs so many.
 */
import assert from 'node:assert/strict'
import { copyFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../support/current-docker.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { assertSameReach, buildBoth, chooseSeeds, type Built } from '../long/networks/reachability/compare.ts'
import { lanAddress, subnetOf, type Layout } from '../long/networks/reachability/layout.ts'
import { makeCluster } from '../long/networks/reachability/make-layout.ts'
import { listProbes, networkOf, type Target } from '../long/networks/reachability/prober.ts'
import {
  BRIDGE,
  buildLayout,
  buildProbe,
  hostOf,
  importImage,
  labHost,
  labMachine,
  prepareMachines,
  printed,
  WAIT_MS,
  type Host,
  type Site,
} from '../long/networks/reachability/site.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'

const HOSTS = [1, 2]
const FOLDER = '/usr/local/bin'

const skip = await whyNoMachines()
const probe = await buildProbe()
let lab: Lab
let machines: Machines
let ours: Site
let theirs: Site

/** The CLI runs beside the machine, where it needs no emulation. */
async function bootDocker(number: number): Promise<Host> {
  const endpoint = `tcp://${machines.address(number)}:2375`
  const cli = [CURRENT_DOCKER.docker, '--config', machines.folder, '-H', endpoint]
  const host: Host = {
    name: `h${number}`,
    number: 100 + number,
    folder: FOLDER,
    sh: async (script, input) => machines.machine(['exec', number, `set -e\n${script}`], input),
    docker: async (...args) =>
      printed(
        run('ip', ['netns', 'exec', machines.lan, ...cli, ...args], { timeoutMs: WAIT_MS }),
        `dockerd: docker ${args.join(' ')}`,
      ),
  }
  await machines.machine(['boot', number, 'crowded'])
  const programs = [
    ...['dockerd', 'docker-proxy'].map(name => join(dirname(CURRENT_DOCKER.dockerd), name)),
    ...['containerd', 'containerd-shim-runc-v2'].map(name => join(dirname(CURRENT_DOCKER.docker), name)),
  ]
  await machines.machine(['put', number, ...programs, join(probe.folder, 'probe'), FOLDER])
  // dockerd runs iptables hundreds of times, and qemu translates a program anew for each address that it is loaded at.
  await host.sh('echo 0 >/proc/sys/kernel/randomize_va_space')
  // All machines of one picture have the same link-local address, and one without any forwards no IPv6.
  await host.sh(`ip address add fe80::${host.number}/64 dev eth0 nodad`)
  // dockerd gives a containerd of its own less time to start than emulation needs.
  await host.sh(
    `systemd-run --unit peer-containerd -p Type=notify -p Delegate=yes ${FOLDER}/containerd
    systemd-run --unit peer-dockerd -p Restart=on-failure ${FOLDER}/dockerd -H ${endpoint} --tls=false`,
  )
  await eventually('dockerd answers', WAIT_MS, async () => host.docker('version'), 1000)
  return host
}

async function formSwarm(hosts: readonly Host[], beside: Lab): Promise<Site> {
  const site = { hosts, others: [labMachine(beside, 'outside', BRIDGE)] }
  const [manager, worker] = [hostOf(site, 1), hostOf(site, 2)]
  copyFileSync(join(probe.folder, 'probe'), join(beside.folder, 'probe'))
  await prepareMachines(site)
  await importImage(site, probe.folder)
  const address = lanAddress(manager.number, 4)
  // Emulated machines miss heartbeats while they start tasks.
  await manager.docker('swarm', 'init', '--advertise-addr', address, '--dispatcher-heartbeat', '30s')
  await worker.docker('swarm', 'join', '--token', await manager.docker('swarm', 'join-token', '-q', 'worker'), address)
  for (const [at, host] of hosts.entries()) {
    const id = await host.docker('info', '-f', '{{.Swarm.NodeID}}')
    await manager.docker('node', 'update', '--label-add', `host=${at + 1}`, id)
  }
  return site
}

before(
  async () => {
    if (skip !== false) return
    await unpackCurrentDocker()
    machines = await Machines.up('shoalreachvm')
    theirs = await formSwarm(await Promise.all(HOSTS.map(bootDocker)), machines.lab)
    lab = await Lab.up('shoalreachswarm', HOSTS.length, { images: false })
    ours = await formSwarm(
      HOSTS.map(number => labHost(lab, number)),
      lab,
    )
  },
  { timeout: TEST_MS },
)
after(async () => {
  await dispose(lab, machines, probe)
})

async function findVips(manager: Host, layout: Layout): Promise<readonly Target[]> {
  const ids = (await manager.docker('service', 'ls', '-q')).split('\n')
  const format = '{{.Spec.Name}}{{range .Endpoint.VirtualIPs}} {{.Addr}}{{end}}'
  return (await manager.docker('service', 'inspect', '-f', format, ...ids)).split('\n').flatMap(line => {
    const [name] = line.split(' ')
    return [...line.matchAll(/ ([^ /]+)\//g)].map(([, address = '']) => ({
      owner: `vip:${name}`,
      network: networkOf(layout, address),
      address,
    }))
  })
}

/** The outside has routes to the overlays, the ingress network and the gateway bridge, by the first host. */
async function build(site: Site, layout: Layout): Promise<Built> {
  const manager = hostOf(site, 1)
  const places = await buildLayout(site, layout)
  const inner = await manager.docker(
    ...['network', 'inspect', '-f', '{{range .IPAM.Config}}{{.Subnet}} {{end}}', 'ingress', 'docker_gwbridge'],
  )
  const subnets = [...inner.split(/\s+/), ...layout.networks.flatMap(each => [subnetOf(each, 4), subnetOf(each, 6)])]
  const routes = subnets.map(
    subnet => `ip route replace ${subnet} via ${lanAddress(manager.number, subnet.includes(':') ? 6 : 4)}`,
  )
  for (const machine of site.others) await machine.sh(routes.join('\n'))
  return { places, probes: listProbes(layout, places, await findVips(manager, layout)) }
}

/** Removes what an earlier seed has made, and waits until the hosts have. */
async function clear(site: Site): Promise<void> {
  const remove = async (host: Host, list: string, command: string): Promise<void> => {
    const ids = await host.docker(...list.split(' '))
    if (ids !== '') await host.docker(...command.split(' '), ...ids.split('\n'))
  }
  await remove(hostOf(site, 1), 'service ls -q', 'service rm')
  for (const host of site.hosts) await remove(host, 'ps -aq -f name=^c1$', 'rm -f')
  const overlaysOf = async (host: Host): Promise<readonly string[]> =>
    (await host.docker('network', 'ls', '--format', '{{.Name}}')).match(/^n\d$/gm) ?? []
  const isClear = async (): Promise<true> => {
    for (const host of site.hosts) assert.equal(await host.docker('ps', '-q'), '')
    for (const name of await overlaysOf(hostOf(site, 1))) await hostOf(site, 1).docker('network', 'rm', name)
    for (const host of site.hosts) assert.deepEqual(await overlaysOf(host), [])
    return true
  }
  await eventually('the earlier layout is gone', WAIT_MS, isClear, 1000)
}

for (const seed of chooseSeeds(2))
  test(`the cluster of seed ${seed} lets through what Docker Swarm does`, { skip, timeout: TEST_MS }, async t => {
    const layout = makeCluster(seed)
    await Promise.all([ours, theirs].map(clear))
    const built = await buildBoth(layout, build(ours, layout), build(theirs, layout))
    // Docker's hosts tell each other of tasks by gossip, which the first round may be ahead of.
    await assertSameReach(t, layout, built, { wholeRounds: 2, repeats: 5, quietMs: 6000 })
  })
