import { Lab } from '../support/lab.ts'
import * as net from '../support/network-lab.ts'
import { releasedBuild, startBuild, VERSION_0_2 } from '../hosts/upgrade/released-build.ts'
import { bitsPerSecond, medianRatio, quantile, type Row } from './measure.ts'

const HOSTS = [1, 2]
const SECONDS = 1
const PROGRAMS = Object.entries({ '/usr': '/usr', '/usr/lib': '/lib', '/usr/lib64': '/lib64' }).flatMap(
  ([from, to]) => ['--mount', `type=bind,src=${from},dst=${to},readonly`],
)
const HAPROXY = `defaults
 mode http
 timeout client 30s
frontend f
 bind :80
 http-request return status 200 content-type text/plain string ok`
const SERVER = `/usr/bin/iperf3 -s -D; echo '${HAPROXY}' >/task.cfg; exec /usr/sbin/haproxy -db -f /task.cfg`
const ROUTE = ['shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(label => ['--label', label])

interface Way {
  readonly name: string
  readonly unit: Row['unit']
  readonly measure: () => Promise<number>
}

/**
 * Throughput from one host to a task on another: by a virtual IP, the routing mesh and the HTTP ingress. The peer is
 * version 0.2.0, whose ingress network has no filter. Both clusters run at once and are measured in turns.
 */
export async function dataPath(rounds: number): Promise<readonly (Row & { readonly peer?: number })[]> {
  const released = await releasedBuild(VERSION_0_2)
  await using ours = await Lab.up('shoalpathnew', HOSTS.length, { images: false })
  await using theirs = await Lab.up('shoalpathold', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(async host => startBuild(theirs, released, host)))
  const [now, before] = await Promise.all([waysIn(ours), waysIn(theirs)])
  const rows = []
  for (const [at, way] of now.entries()) {
    const sides = [way, before[at] ?? way].map(({ measure }) => ({ measure, values: [] as number[] }))
    for (let round = 0; round < rounds; round++)
      for (const side of round % 2 === 0 ? sides : sides.toReversed()) side.values.push(await side.measure())
    const [own = [], peer = []] = sides.map(({ values }) => values)
    const value = quantile(own, 0.5)
    rows.push({ name: `data-path.${way.name}`, unit: way.unit, value, peer: value / medianRatio(own, peer) })
  }
  return rows
}

async function waysIn(lab: Lab): Promise<readonly Way[]> {
  await Promise.all([lab.form(HOSTS.length, 1), lab.importBusybox(HOSTS)])
  await net.shoal(lab, 'swarm', 'update', '--http-ingress')
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'inner')
  await net.serveOn(
    lab,
    2,
    'web',
    ['--network', 'inner', '-p', '5201:5201', '-p', '8080:80', ...ROUTE, ...PROGRAMS],
    SERVER,
  )
  const task = await net.inContainer(lab, 1, await net.serveOn(lab, 1, 'client', ['--network', 'inner']))
  const [virtualIp, outside] = [await net.virtualIpOf(lab, 'web', 'inner'), net.outside(lab)]
  await net.awaitReach(task, virtualIp, true)
  await net.awaitReach(outside, '10.99.0.1:8080', true)
  const stream = (name: string, from: net.Place, address: string): Way => ({
    name,
    unit: 'Gbit/s',
    measure: async () => bitsPerSecond(await net.shell(from, `iperf3 -J -t ${SECONDS} -c ${address}`)) / 1e9,
  })
  const requests = (name: string, port: number): Way => ({
    name,
    unit: '/s',
    measure: async () => {
      const said = await net.shell(
        outside,
        `wrk -t 1 -c 32 -d ${SECONDS}s -H 'Host: web.test' http://10.99.0.1:${port}/`,
      )
      if (/Non-2xx|Socket errors/.test(said)) throw new Error(`${name}: ${said}`)
      return Number(/Requests\/sec:\s+([\d.]+)/.exec(said)?.[1])
    },
  })
  return [
    stream('overlay', task, virtualIp),
    stream('mesh', outside, '10.99.0.1'),
    requests('mesh.requests', 8080),
    requests('ingress.requests', 80),
  ]
}
