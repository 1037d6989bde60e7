import { readdirSync, readFileSync } from 'node:fs'
import { Lab } from '../support/lab.ts'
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
  /** In the command line of the proxy, whose CPU time counts. */
  readonly proxy?: string
}

/** `published`: a service that is a proxy itself, which clients reach by its published port, as with Traefik. */
const WAYS: readonly Way[] = [
  { name: 'direct', port: 8080 },
  { name: 'published', port: 8081, proxy: '/proxy.cfg' },
  { name: 'ingress', port: 80, proxy: `${LAB}-lab/h1/exec/http-ingress/haproxy.cfg` },
]
const DEFAULTS = 'defaults\n mode http\n timeout connect 5s\n timeout client 30s\n timeout server 30s\n'
const TASK = `${DEFAULTS}frontend f\n bind :8080\n http-request return status 200 content-type text/plain string ok\n`
const PROXY = `${DEFAULTS}frontend f\n bind :8080\n default_backend b\nbackend b\n server s web:8080\n`

/** A small answer through the HTTP ingress, beside other ways to the same task. Medians of rounds in turn. */
export async function http(rounds: number): Promise<readonly Row[]> {
  await using lab = await Lab.up(LAB, 1)
  await lab.form(1, 1)
  const turnedOn = await lab.shoal(1, 'swarm', 'update', '--http-ingress')
  if (turnedOn.status !== 0) throw new Error(turnedOn.stderr)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'inner')
  const labels = ['shoal.http=web.test', 'shoal.http.port=8080', 'shoal.http.tls=off']
  await serve(lab, 'web', 'task.cfg', TASK, ['-p', '8080:8080', ...labels.flatMap(label => ['--label', label])])
  await serve(lab, 'proxy', 'proxy.cfg', PROXY, ['-p', '8081:8080'])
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

/** Runs this machine's HAProxy in a container: as the task, it costs little itself. */
async function serve(lab: Lab, name: string, file: string, config: string, flags: readonly string[]): Promise<void> {
  const folders = { '/usr': '/usr', '/usr/lib': '/lib', '/usr/lib64': '/lib64' }
  const mounts = Object.entries(folders).flatMap(([from, to]) => [
    '--mount',
    `type=bind,src=${from},dst=${to},readonly`,
  ])
  const program = `printf %s "$CONFIG" > /${file}; exec haproxy -db -f /${file}`
  const environment = ['-e', `CONFIG=${config}`, '-e', 'PATH=/usr/sbin:/usr/bin:/bin']
  const command = ['busybox', 'sh', '-c', program]
  const where = ['--name', name, '--network', 'inner']
  await lab.ok(1, 'service', 'create', '-q', ...where, ...flags, ...mounts, ...environment, ...command)
}

async function measure(lab: Lab, { name, port, proxy }: Way): Promise<readonly Row[]> {
  const beforeUs = cpuUs(proxy)
  const how = ['-t', '1', '-c', '32', '-d', `${SECONDS}s`, '--latency', '-H', 'Host: web.test']
  const { stdout, stderr } = await lab.lab('client', 'wrk', ...how, `http://${ADDRESS}:${port}/`)
  const usedUs = cpuUs(proxy) - beforeUs
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1])
  const [, p99 = '', unit = ''] = /99%\s+([\d.]+)(us|ms|s)/.exec(stdout) ?? []
  if (!(requests > 0) || /Non-2xx|Socket errors/.test(stdout)) throw new Error(`${name}: ${stdout}${stderr}`)
  return [
    { name: `http.${name}.requests`, value: requests / SECONDS, unit: '/s' },
    { name: `http.${name}.p99`, value: (Number(p99) * (MICROSECONDS[unit] ?? NaN)) / 1_000, unit: 'ms' },
    ...(proxy === undefined ? [] : [{ name: `http.${name}.cpu`, value: usedUs / requests, unit: 'µs' as const }]),
  ]
}

/** CPU time of all processes with this text in their command lines. */
function cpuUs(text: string | undefined): number {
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
