import { readdirSync, readFileSync } from 'node:fs'
import { Lab } from '../support/lab.ts'
import { missingTraefik, TRAEFIK } from '../support/traefik.ts'
import { eventually } from '../support/until.ts'
import { quantile, type Row } from './measure.ts'

const LAB = 'shoalhttpbench'
const ADDRESS = '10.99.0.1'
const SECONDS = 2
const SOON_MS = 60_000
const TICK_US = 10_000
const MICROSECONDS: Readonly<Record<string, number>> = { us: 1, ms: 1_000, s: 1_000_000 }

interface Way {
  readonly name: string
  readonly port: number
  readonly address?: string
  /** In the command line of the proxy, whose CPU time counts. */
  readonly proxy?: string
}

/** `haproxy`, `published` and `traefik` are services; the first has its port on the host, without the routing mesh. */
const WAYS: readonly Way[] = [
  { name: 'direct', port: 8080 },
  { name: 'haproxy', port: 8082, proxy: '/alone.cfg' },
  { name: 'published', port: 8081, proxy: '/proxy.cfg' },
  { name: 'traefik', port: 8083, proxy: '/routes.yml' },
  { name: 'ingress', port: 80, proxy: `${LAB}-lab/h1/exec/http-ingress/haproxy.cfg` },
  { name: 'ingress6', port: 80, address: '[fd99::1]', proxy: `${LAB}-lab/h1/exec/http-ingress/haproxy.cfg` },
]
const DEFAULTS = 'defaults\n mode http\n timeout connect 5s\n timeout client 30s\n timeout server 30s\n'
const TASK = `${DEFAULTS}frontend f\n bind :8080\n http-request return status 200 content-type text/plain string ok\n`
const PROXY = `${DEFAULTS}frontend f\n bind :8080\n default_backend b\nbackend b\n server s tasks.web:8080\n`
/** Like its provider for Swarm, it sends requests to the task, not to the virtual IP. */
const ROUTES = JSON.stringify({
  http: {
    routers: { web: { rule: 'Host(`web.test`)', service: 'web' } },
    services: { web: { loadBalancer: { servers: [{ url: 'http://tasks.web:8080' }] } } },
  },
})
const HAPROXY = 'haproxy -db -f '
const START_TRAEFIK =
  '/traefik --global.checkNewVersion=false --global.sendAnonymousUsage=false --entryPoints.web.address=:8080 ' +
  '--providers.file.filename='

/** A small answer through the HTTP ingress, beside other ways to the same task. Medians of rounds in turn. */
export async function http(rounds: number): Promise<readonly Row[]> {
  const missing = await missingTraefik()
  if (missing !== false) throw new Error(`Traefik ${missing}`)
  await using lab = await Lab.up(LAB, 1)
  await lab.form(1, 1)
  await lab.lab('exec', '1', ...'ip addr add fd99::1/64 dev eth0 nodad'.split(' '))
  await lab.lab('client', ...'ip addr add fd99::2/64 dev br0 nodad'.split(' '))
  const turnedOn = await lab.shoal(1, 'swarm', 'update', '--http-ingress')
  if (turnedOn.status !== 0) throw new Error(turnedOn.stderr)
  await serveWeb(lab, 1)
  await serve(lab, 'proxy', HAPROXY, 'proxy.cfg', PROXY, ['-p', '8081:8080'])
  await serve(lab, 'alone', HAPROXY, 'alone.cfg', PROXY, ['-p', 'mode=host,published=8082,target=8080'])
  const program = ['--mount', `type=bind,src=${TRAEFIK},dst=/traefik,readonly`]
  await serve(lab, 'traefik', START_TRAEFIK, 'routes.yml', ROUTES, ['-p', '8083:8080', ...program])
  for (const { name, port } of WAYS)
    await eventually(name, SOON_MS, async () => {
      const answer = await lab.lab('client', 'curl', '-sf', '-H', 'Host: web.test', `http://${ADDRESS}:${port}/`)
      return answer.stdout === 'ok' ? true : undefined
    })
  const rows: Row[] = []
  for (let round = 0; round < rounds; round++) for (const way of WAYS) rows.push(...(await measure(lab, way)))
  return [...new Set(rows.map(({ name }) => name))].flatMap(name => {
    const same = rows.filter(row => row.name === name)
    const value = quantile(
      same.map(row => row.value),
      0.5,
    )
    return same.slice(0, 1).map(row => ({ ...row, value }))
  })
}

/** Creates the network of the services, and the task that answers for web.test. */
export async function serveWeb(lab: Lab, host: number): Promise<void> {
  await lab.ok(host, 'network', 'create', '-d', 'overlay', 'inner')
  const labels = ['shoal.http=web.test', 'shoal.http.port=8080', 'shoal.http.tls=off']
  await serve(
    lab,
    'web',
    HAPROXY,
    'task.cfg',
    TASK,
    ['-p', '8080:8080', ...labels.flatMap(label => ['--label', label])],
    host,
  )
}

/**
 * Runs a program of this machine in a container. The task is HAProxy too, since it costs little itself.
 * @param start command line up to the path of the configuration
 */
async function serve(
  lab: Lab,
  name: string,
  start: string,
  file: string,
  config: string,
  flags: readonly string[],
  host = 1,
): Promise<void> {
  const folders = { '/usr': '/usr', '/usr/lib': '/lib', '/usr/lib64': '/lib64' }
  const mounts = Object.entries(folders).flatMap(([from, to]) => [
    '--mount',
    `type=bind,src=${from},dst=${to},readonly`,
  ])
  const program = `printf %s "$CONFIG" > /${file}; exec ${start}/${file}`
  const environment = ['-e', `CONFIG=${config}`, '-e', 'PATH=/usr/sbin:/usr/bin:/bin']
  const command = ['busybox', 'sh', '-c', program]
  const where = ['--name', name, '--network', 'inner']
  await lab.ok(host, 'service', 'create', '-q', ...where, ...flags, ...mounts, ...environment, ...command)
}

async function measure(lab: Lab, { name, port, address = ADDRESS, proxy }: Way): Promise<readonly Row[]> {
  const beforeUs = cpuUs(proxy)
  const machineBeforeUs = machineCpuUs()
  const how = ['-t', '1', '-c', '32', '-d', `${SECONDS}s`, '--latency', '-H', 'Host: web.test']
  const { stdout, stderr } = await lab.lab('client', 'wrk', ...how, `http://${address}:${port}/`)
  const machineUs = machineCpuUs() - machineBeforeUs
  const usedUs = cpuUs(proxy) - beforeUs
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1])
  const [, p99 = '', unit = ''] = /99%\s+([\d.]+)(us|ms|s)/.exec(stdout) ?? []
  if (!(requests > 0) || /Non-2xx|Socket errors/.test(stdout)) throw new Error(`${name}: ${stdout}${stderr}`)
  return [
    { name: `http.${name}.requests`, value: requests / SECONDS, unit: '/s' },
    { name: `http.${name}.p99`, value: (Number(p99) * (MICROSECONDS[unit] ?? NaN)) / 1_000, unit: 'ms' },
    ...(proxy === undefined ? [] : [{ name: `http.${name}.cpu`, value: usedUs / requests, unit: 'µs' as const }]),
    { name: `http.${name}.cpu.machine`, value: machineUs / requests, unit: 'µs' },
  ]
}

/** CPU time of everything: client, proxy, task, and the kernel's forwarding between them. */
function machineCpuUs(): number {
  const [, user, nice, system, , , irq, softIrq] = readFileSync('/proc/stat', 'utf8').split(/\s+/, 8)
  return [user, nice, system, irq, softIrq].reduce((sum, ticks) => sum + Number(ticks), 0) * TICK_US
}

/** CPU time of all processes with this text in their command lines. */
export function cpuUs(text: string | undefined): number {
  if (text === undefined) return 0
  let ticks = 0
  for (const pid of readdirSync('/proc').filter(name => /^\d+$/.test(name) && Number(name) !== process.pid)) {
    try {
      if (!readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(text)) continue
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
      ticks += Number(fields[11]) + Number(fields[12])
    } catch {
      continue // It ended meanwhile.
    }
  }
  return ticks * TICK_US
}
