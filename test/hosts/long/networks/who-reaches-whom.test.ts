/** Probes each cell of the manual's table of who can reach whom, on a cluster of two hosts. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import * as net from '../../../support/network-lab.ts'
import type { Place } from '../../../support/network-lab.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const NOBODY = '192.0.2.1'

type Probe = (from: Place) => Promise<boolean>

let lab: Lab
/** By the headings of the table. All targets are on h1. */
let sources: Readonly<Record<string, readonly Place[]>>
let targets: Readonly<Record<string, readonly Probe[]>>

const http =
  (url: string, ...flags: readonly string[]): Probe =>
  async from =>
    net.reaches(from, url, ...flags)
const labels = (...all: readonly string[]): readonly string[] => all.flatMap(label => ['--label', label])

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalwho', 2)
  await lab.form(2, 1)
  await net.shoal(lab, 'swarm', 'update', '--http-ingress')
  for (const name of ['own', 'other']) await lab.ok(1, 'network', 'create', '-d', 'overlay', name)
  const [web, ...tasks] = await Promise.all([
    net.serveOn(lab, 1, 'web', [
      ...['--network', 'own', '-p', '8080:80', '-p', '8081:80', '-p', 'mode=host,published=8082,target=80'],
      ...['-p', 'mode=host,published=8083,target=80'],
      ...labels(`shoal.ports.8081.allow=${NOBODY}`, `shoal.ports.8083.allow=${NOBODY}`),
      ...labels('shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off', `shoal.http.allow=${NOBODY}`),
    ]),
    ...['own', 'other'].flatMap(network =>
      [1, 2].map(async host => net.serveOn(lab, host, `${network}${host}`, ['--network', network, '-p', 'target=80'])),
    ),
  ])
  const ports = ['-p', '8084:80', '-p', '8085:80', '-p', '127.0.0.1:8086:80', '-l', `shoal.ports.8085.allow=${NOBODY}`]
  const plain = await lab.ok(1, 'run', '-d', '--init', ...ports, 'busybox', 'sh', '-c', net.SERVER)
  const places = await Promise.all(tasks.map(async (task, at) => net.inContainer(lab, 1 + (at % 2), task)))
  sources = {
    'a task on the same network': places.slice(0, 2),
    'any other task': places.slice(2),
    "the target's own host": [net.onHost(lab, 1)],
    'another node': [net.onHost(lab, 2)],
    'any other host': [net.outside(lab)],
  }
  // Machines with a route to the containers' subnets must gain nothing by it.
  await net.shell(net.outside(lab), 'ip route add 10.0.0.0/16 via 10.99.0.1; ip route add 172.16.0.0/12 via 10.99.0.1')
  await net.shell(net.onHost(lab, 2), 'ip route add 10.0.0.0/16 via 10.99.0.1')
  targets = await targetsOf(web, plain)
  for (const port of [8080, 8082, 8084]) await net.awaitReach(net.outside(lab), `10.99.0.1:${port}`, true)
  await net.awaitReach(places[1] ?? [], await net.virtualIpOf(lab, 'web', 'own'), true)
})
after(async () => dispose(lab))

async function targetsOf(web: string, plain: string): Promise<typeof targets> {
  const on = async (network: string): Promise<readonly string[]> => [
    await net.addressOn(lab, 1, web, network),
    await net.virtualIpOf(lab, 'web', network),
  ]
  const bothPorts = (addresses: readonly string[]): readonly Probe[] =>
    addresses.flatMap(address => [http(address), http(`${address}:9000`)])
  const hosted = (ports: readonly number[]): readonly Probe[] => ports.map(port => http(`10.99.0.1:${port}`))
  return {
    'a task or virtual IP on an overlay network, any port': bothPorts(await on('own')),
    'a task or virtual IP on the network `ingress`, any port': bothPorts(await on('ingress')),
    "a container's address on a bridge": [http(`${await net.addressOn(lab, 1, plain, 'bridge')}:9000`)],
    'a published port': hosted([8080, 8082, 8084]),
    'a published port whose `shoal.ports.allow` names others': hosted([8081, 8083, 8085]),
    'a port published on 127.0.0.1': [
      async from => (await http('127.0.0.1:8086')(from)) || http('10.99.0.1:8086')(from),
    ],
    'a host name whose `shoal.http.allow` names others': [http('10.99.0.1', '-H', 'Host: web.test')],
    'port 2377 of a manager': [
      async from =>
        (await net.shell(from, 'busybox nc -w 2 10.99.0.1 2377 </dev/null >/dev/null 2>&1 && echo open || true')) !==
        '',
    ],
    'ports 4787 to 4789 and 7946': [async from => (await net.passedPorts(lab, from, 1)).length > 0],
  }
}

function manualsTable(): readonly (readonly string[])[] {
  const [, section = ''] = readFileSync('docs/guide/networks.md', 'utf8').split('## Who can reach whom')
  const [table = ''] = /^\|.*(?:\n\|.*)+/m.exec(section) ?? []
  const rows = table.split('\n').map(line =>
    line
      .split('|')
      .slice(1, -1)
      .map(cell => cell.trim()),
  )
  return rows.filter(([first]) => first !== '---')
}

test("each cell of the manual's table of who can reach whom is true", { skip }, async () => {
  const [[, ...columns] = [], ...rows] = manualsTable()
  assert.deepEqual([columns, rows.map(([target]) => target)], [Object.keys(sources), Object.keys(targets)])
  const found = await Promise.all(
    Object.entries(targets).map(async ([target, probes]) => {
      const cells: string[] = []
      for (const places of Object.values(sources)) {
        const results: boolean[] = []
        for (const place of places) results.push(...(await Promise.all(probes.map(async probe => probe(place)))))
        cells.push(results.every(Boolean) ? 'yes' : results.some(Boolean) ? results.join() : 'no')
      }
      return [target, ...cells]
    }),
  )
  assert.deepEqual(found, rows)
})

test("a task that takes a host's addresses still reaches no task on the ingress network", { skip }, async () => {
  const victim = await net.addressOn(lab, 1, await net.containerOn(lab, 1, 'web'), 'ingress')
  const id = await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', 'ingress')
  const sandbox = (host: number): Place => [
    'bash',
    '-c',
    `LAB=${lab.name} exec "$@"`,
    '-',
    lab.script,
    'exec',
    String(host),
    'nsenter',
    `--net=${lab.folder}/h${host}/exec/netns/ov-${id}`,
  ]
  assert(await net.reaches(sandbox(2), `${victim}:9000`))
  const mac = await net.shell(sandbox(2), "ip -br link show br0 | awk '{ print $3 }'")
  for (const place of sources['any other task'] ?? []) {
    const link = await net.shell(place, `ip -o route get ${victim} | awk '{ print $3 }'`)
    await net.shell(place, `nft flush ruleset; ip link set ${link} address ${mac}`)
    assert.equal(await net.reaches(place, `${victim}:9000`), false)
  }
})
