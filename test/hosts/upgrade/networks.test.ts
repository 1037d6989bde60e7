/** Tasks that run under 0.2.0 get the rules of the networks and a fitting MTU by an upgrade, without a restart. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import * as net from '../../support/network-lab.ts'
import { awaitReach, CLUSTER_PORTS, onHost, outside, shell, WAIT_MS, type Place } from '../../support/network-lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_2 } from './released-build.ts'

const HOSTS = [1, 2]
let lab: Lab
/** Of the services web on h1, near on h1 and far on h2. */
let containers: readonly string[]
let clients: readonly Place[]
let unpublished: string

before(async () => {
  const released = await releasedBuild(VERSION_0_2)
  lab = await Lab.up('shoalupnet', 0, { idleHosts: HOSTS.length, images: false })
  for (const host of HOSTS) await shell(onHost(lab, host), 'ip link set eth0 mtu 1420')
  await Promise.all(HOSTS.map(async host => startBuild(lab, released, host)))
  await Promise.all([lab.form(HOSTS.length, 1), lab.importBusybox(HOSTS)])
  const [web, near, far] = await Promise.all([
    net.serveOn(lab, 1, 'web', ['-p', '8080:80']),
    net.serveOn(lab, 1, 'near', ['-p', '8081:80']),
    net.serveOn(lab, 2, 'far', ['-p', '8082:80']),
  ])
  containers = [web, near, far]
  clients = [await net.inContainer(lab, 1, near), await net.inContainer(lab, 2, far)]
  unpublished = `${await net.addressOn(lab, 1, web, 'ingress')}:9000`
  for (const client of clients) await awaitReach(client, unpublished, true)
})
after(async () => dispose(lab))

async function upgrade(host: number): Promise<void> {
  await lab.lab('stop', String(host))
  await lab.start(host)
  for (const port of [8080, 8082]) for (const at of HOSTS) await awaitReach(outside(lab), `10.99.0.${at}:${port}`, true)
}

async function awaitStatus(text: RegExp): Promise<void> {
  await eventually(String(text), WAIT_MS, async () => text.test(await net.shoal(lab, 'status')) || undefined)
}

test('an upgraded host closes the ingress network for its running tasks, also to those of older hosts', async () => {
  await upgrade(1)
  for (const client of clients) assert.equal(await net.reaches(client, unpublished), false)
  const { stderr } = await lab.docker(1, 'service', 'update', '-d', '--label-add', 'shoal.ports.allow=::1', 'web')
  assert.match(stderr, /needs Shoal 0.3.0 or later on all nodes; upgrade h2 \(0.2.0/)
})

test("the cluster's ports stay open until one command closes them, and the status says so", async () => {
  await awaitStatus(/Note: Hosts outside the cluster can send .* --closed-ports true/)
  assert.deepEqual(await net.passedPorts(lab, outside(lab), 1), CLUSTER_PORTS)
  await net.shoal(lab, 'swarm', 'update', '--closed-ports', 'true')
  await awaitStatus(/Note: The cluster's ports are open to other hosts on 1 node/)
  await upgrade(2)
  await awaitStatus(/running tasks\n\nNo troubles/)
  for (const host of HOSTS) assert.deepEqual(await net.passedPorts(lab, outside(lab), host), [])
})

test('the same tasks run, with interfaces that fit the links', async () => {
  for (const client of clients)
    await eventually('a smaller MTU', WAIT_MS, async () => /mtu 1370/.test(await shell(client, 'ip link')) || undefined)
  const places = [
    [1, 'web'],
    [1, 'near'],
    [2, 'far'],
  ] as const
  assert.deepEqual(await Promise.all(places.map(async ([host, name]) => net.containerOn(lab, host, name))), containers)
  await net.shoal(lab, 'network', 'doctor')
})
