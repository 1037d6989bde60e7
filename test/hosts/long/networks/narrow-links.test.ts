/**
 * Links and routes that are narrower than Ethernet. The networks and their tasks exist before the links change, and the
 * tests follow each other on one cluster.
 */
import assert from 'node:assert/strict'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import * as net from '../../../support/network-lab.ts'
import { onHost, outside, shell, WAIT_MS, type Place } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const BYTES = 3_000_000
/** Serves that many bytes, and counts those of an upload. */
const SERVER = `head -c ${BYTES} /dev/zero >/www/large; echo here >/www/index.html; mkdir /www/cgi-bin
printf '#!/bin/sh\\nn=$(head -c $CONTENT_LENGTH | wc -c); echo; echo $n\\n' >/www/cgi-bin/count
chmod +x /www/cgi-bin/count; exec httpd -f -h /www`
const NETWORKS = { plain: [], sealed: ['--opt', 'encrypted'], dual: ['--ipv6'] }
const ON_ALL = Object.keys(NETWORKS).flatMap(name => ['--network', name])
const ROUTE = ['shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(label => ['--label', label])

let lab: Lab
let tasks: Place[]
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalnarrow', 3)
  await lab.form(2, 1)
  writeFileSync(join(lab.folder, 'upload'), Buffer.alloc(BYTES))
  await net.shoal(lab, 'swarm', 'update', '--http-ingress')
  for (const [name, flags] of Object.entries(NETWORKS))
    await lab.ok(1, 'network', 'create', '-d', 'overlay', ...flags, name)
  tasks = [await serve(1, []), await serve(2, ROUTE)]
})
after(async () => dispose(lab))

async function serve(host: number, flags: readonly string[]): Promise<Place> {
  const all = [...ON_ALL, '-p', `808${host}:80`, ...flags]
  return net.inContainer(lab, host, await net.serveOn(lab, host, `web${host}`, all, SERVER))
}

/** Sets both ends of the hosts' cables. A larger frame is lost without a word, as on a switch. */
async function setLinks(mtus: readonly number[]): Promise<void> {
  for (const [at, mtu] of mtus.entries()) {
    await shell(onHost(lab, at + 1), `ip link set eth0 mtu ${mtu}`)
    await shell(outside(lab), `ip link set p${at + 1} mtu ${mtu}`)
  }
  // The machine beside the hosts does not know of it.
  await shell(outside(lab), 'ip link set "$(basename "$(readlink /sys/class/net/p1/master)")" mtu 1500')
}

async function awaitMtus(link: number): Promise<void> {
  const wanted = [link - 130, link - 50, link - 50, Math.max(1280, link - 50), 1500].sort().join()
  for (const task of tasks)
    await eventually(`interfaces of ${wanted} bytes`, WAIT_MS, async () => {
      const mtus = await shell(task, "ip -o link | awk '/eth/ { print $5 }' | sort")
      assert.equal(mtus.split('\n').join(), wanted)
      return true
    })
}

/** Uploads and downloads, each time on a path that has learned no MTU yet. */
async function transfer(from: Place, url: string): Promise<void> {
  const curl = `curl -sSgf --max-time 30 -H 'Host: web.test' -H Expect:`
  const forget = 'for i in -4 -6; do ip $i route flush cache; done'
  await eventually(`${url} answers`, WAIT_MS, async () => shell(from, `${curl} ${url}`))
  for (const command of [`--data-binary @${lab.folder}/upload ${url}/cgi-bin/count`, `${url}/large | wc -c`]) {
    await Promise.all(
      [...tasks, outside(lab), ...tasks.map((_, at) => onHost(lab, at + 1))].map(async each => shell(each, forget)),
    )
    assert.equal(await shell(from, `${curl} ${command}`), String(BYTES), command)
  }
}

/** From the task on h1 and from outside, to the task on another host. */
async function transferAll(host = 2): Promise<void> {
  const [client = []] = tasks
  const service = `web${host}`
  for (const name of Object.keys(NETWORKS)) await transfer(client, await net.virtualIpOf(lab, service, name))
  const address6 = await lab.ok(
    host,
    'inspect',
    '-f',
    '{{.NetworkSettings.Networks.dual.GlobalIPv6Address}}',
    await net.containerOn(lab, host, service),
  )
  await transfer(client, `[${address6}]`)
  for (const from of [client, onHost(lab, 1), outside(lab)])
    for (const url of [`10.99.0.1:808${host}`, `10.99.0.${host}:8081`, `10.99.0.${host === 2 ? 1 : host}`])
      await transfer(from, url)
}

for (const mtus of [
  [1450, 1450],
  [1420, 1420],
  [1280, 1280],
  [1450, 1280],
  [1420, 1500],
])
  test(`3 MB pass both ways on links of ${mtus.join(' and ')} bytes`, { skip }, async () => {
    await setLinks(mtus)
    await awaitMtus(Math.min(...mtus))
    await transferAll()
  })

test('a route that is narrower than its link counts too', { skip }, async () => {
  await setLinks([1500, 1500])
  await shell(onHost(lab, 1), 'ip route add 10.99.0.2 dev eth0 mtu 1400')
  await awaitMtus(1400)
  await transferAll()
  await shell(onHost(lab, 1), 'ip route del 10.99.0.2')
  await awaitMtus(1500)
})

test('running tasks adapt when a node with a narrower link joins', { skip }, async () => {
  await setLinks([1500, 1500, 1280])
  await lab.ok(3, 'swarm', 'join', '--token', await lab.ok(1, 'swarm', 'join-token', '-q', 'worker'), '10.99.0.1:2377')
  tasks.push(await serve(3, []))
  await awaitMtus(1280)
  await transferAll(3)
  await net.shoal(lab, 'network', 'doctor')
})

test('an MTU that no interface can have is refused', { skip }, async () => {
  for (const mtu of ['abc', '10']) {
    const option = `com.docker.network.driver.mtu=${mtu}`
    const { stderr } = await lab.docker(1, 'network', 'create', '-d', 'overlay', '-o', option, 'odd')
    assert.match(stderr, /is not a number from 68 to 65535/)
  }
})
