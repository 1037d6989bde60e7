import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { loadavg } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { installPlugins } from '../support/current-clients.ts'
import { CURRENT_DOCKER } from '../support/current-docker.ts'
import { DebianRegistry } from '../support/debian-registry.ts'
import { Lab } from '../support/lab.ts'
import { Peer } from '../support/peer.ts'
import { eventually } from '../support/until.ts'
import { quantile, timed, type Row } from './measure.ts'

const HOSTS = [1, 2, 3]
const LIMIT_MS = 120_000
const GATE_PORT = 8080
const IMAGE = '127.0.0.1:5000/web'
const DOCKERFILE = `FROM busybox
COPY version /version
CMD echo "$(cat /version) $NODE" >/www/index.html && exec httpd -f -h /www -p 80
`
/**
 * Both get the same service, with what Docker Swarm needs to lose no request. Its virtual IPs and routing mesh need
 * IPVS, so on both a gate on each node finds the tasks by DNS.
 */
const WEB = {
  init: true,
  environment: { NODE: '{{.Node.Hostname}}' },
  networks: ['front'],
  healthcheck: { test: 'wget -qO- 127.0.0.1', interval: '10s', start_period: '30s', start_interval: '100ms' },
  deploy: { mode: 'global', endpoint_mode: 'dnsrr', update_config: { order: 'start-first', parallelism: 1 } },
}
const GATE = [
  ...['service', 'create', '-q', '--no-resolve-image', '--name', 'gate', '--mode', 'global', '--init'],
  ...['--network', 'front', '--endpoint-mode', 'dnsrr', '-p', `published=${GATE_PORT},target=80,mode=host`],
  ...['busybox', 'nc', '-ll', '-p', '80', '-e', 'nc', 'app_web', '80'],
]

interface Side {
  readonly lab: Lab | Peer
  readonly folder: string
  readonly docker: (...args: readonly string[]) => Promise<string>
  /** What a user types after a change. */
  readonly deploy: () => Promise<unknown>
}

interface Round {
  readonly firstMs: number
  readonly allMs: number
  readonly requests: number
  readonly failures: number
}

/**
 * One changed line until the new version has answered from three nodes: `shoal up` beside `docker build`, `push` and
 * `stack deploy` on Docker Swarm, in turn. Then `shoal up` with nothing changed.
 */
export async function deploy(rounds: number): Promise<readonly (Row & { readonly peer?: number })[]> {
  await using lab = await Lab.up('shoaldeploy', HOSTS.length)
  await using peer = await Peer.up('shoaldeploydk', HOSTS.length)
  await Promise.all([lab.form(HOSTS.length, 1), peer.form(1)])
  // One storage, on each host's loopback interface, as if behind the routing mesh. They end with the lab.
  for (const host of HOSTS) await DebianRegistry.start(peer, host, { address: '127.0.0.1', port: 5000 })
  const [ours, theirs] = await Promise.all([prepare(lab), prepare(peer)])
  const results: (readonly [Round, Round])[] = []
  for (let round = 1; round <= rounds; round++) {
    results.push([await change(ours, `v${round}`), await change(theirs, `v${round}`)])
    process.stderr.write(`round ${round}, load ${loadavg()[0]}: ${JSON.stringify(results.at(-1))}\n`)
  }
  const row = (name: string, unit: Row['unit'], of: (all: readonly Round[]) => number) => ({
    name: `deploy.${name}`,
    value: of(results.map(([each]) => each)),
    peer: of(results.map(([, each]) => each)),
    unit,
  })
  return [
    row('first.node', 'ms', all =>
      quantile(
        all.map(({ firstMs }) => firstMs),
        0.5,
      ),
    ),
    row('three.nodes', 'ms', all =>
      quantile(
        all.map(({ allMs }) => allMs),
        0.5,
      ),
    ),
    row('sent', 'requests', all => all.reduce((sum, { requests }) => sum + requests, 0)),
    row('failed', 'requests', all => all.reduce((sum, { failures }) => sum + failures, 0)),
    { name: 'deploy.unchanged', value: await unchanged(ours, rounds), unit: 'ms' },
  ]
}

/** Starts the gates and the first version. */
async function prepare(lab: Lab | Peer): Promise<Side> {
  const [folder, config] = [join(lab.folder, 'app'), join(lab.folder, 'config')]
  mkdirSync(folder)
  installPlugins(config)
  const env = { ...process.env, DOCKER_HOST: `unix://${lab.socket(1)}`, DOCKER_CONFIG: config }
  const call = async (program: string, args: readonly string[]): Promise<string> =>
    (await promisify(execFile)(program, args, { cwd: folder, env, timeout: LIMIT_MS })).stdout
  const docker = (...args: readonly string[]): Promise<string> => call(CURRENT_DOCKER.docker, args)
  const byDocker = async (): Promise<void> => {
    await docker('build', '-t', IMAGE, '.')
    await docker('push', IMAGE)
    await docker('stack', 'deploy', '--detach=true', '-c', 'compose.yaml', 'app')
  }
  const isShoal = lab instanceof Lab
  const web = { ...WEB, ...(isShoal ? { build: '.' } : { image: IMAGE }) }
  writeFileSync(
    join(folder, 'compose.yaml'),
    JSON.stringify({ services: { web }, networks: { front: { external: true } } }),
  )
  writeFileSync(join(folder, 'Dockerfile'), DOCKERFILE)
  writeFileSync(join(folder, 'version'), 'v0')
  const side = { lab, folder, docker, deploy: isShoal ? () => call(resolve('deploy/bin/shoal'), ['up']) : byDocker }
  await docker('network', 'create', '-d', 'overlay', 'front')
  await docker(...GATE)
  await side.deploy()
  await untilSettled(side)
  return side
}

async function change(side: Side, version: string): Promise<Round> {
  const program = join(import.meta.dirname, 'deploy-client.js')
  const args = [process.execPath, program, String(GATE_PORT), ...HOSTS.map(host => `10.99.0.${host}`)]
  const client = spawn('bash', [side.lab.script, 'client', ...args], {
    env: { ...process.env, LAB: side.lab.name },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const answeredMs = new Map<string, number>()
  const seen = { requests: 0, failures: 0 }
  const lines = createInterface(client.stdout).on('line', line => {
    seen.requests++
    if (line.startsWith('failed')) seen.failures++
    else if (line.startsWith(`${version} `) && !answeredMs.has(line)) answeredMs.set(line, performance.now())
  })
  try {
    await once(lines, 'line')
    writeFileSync(join(side.folder, 'version'), version)
    const beganMs = performance.now()
    await side.deploy()
    await eventually('all nodes answer', LIMIT_MS, async () => answeredMs.size === HOSTS.length || undefined)
    await untilSettled(side)
    const times = [...answeredMs.values()].map(atMs => Math.round(atMs - beganMs))
    return { firstMs: Math.min(...times), allMs: Math.max(...times), ...seen }
  } finally {
    client.stdin.end()
  }
}

/** Until the update is over, and only the new tasks run. */
async function untilSettled({ docker }: Side): Promise<void> {
  const look = async (): Promise<true | undefined> => {
    const state = await docker('service', 'inspect', '-f', '{{with .UpdateStatus}}{{.State}}{{end}}', 'app_web')
    const running = (await docker('service', 'ps', '--format', '{{.CurrentState}}', 'app_web')).match(/^Running/gm)
    return (['', 'completed'].includes(state.trim()) && running?.length === HOSTS.length) || undefined
  }
  await eventually('the update is over', LIMIT_MS, look, 500)
}

/** @throws if a task is replaced */
async function unchanged(side: Side, rounds: number): Promise<number> {
  const tasks = async (): Promise<string> => side.docker('service', 'ps', '-qf', 'desired-state=running', 'app_web')
  const before = await tasks()
  const times: number[] = []
  for (let round = 0; round < rounds; round++) times.push(await timed(side.deploy))
  if ((await tasks()) !== before) throw new Error('shoal up has replaced a task, although nothing had changed')
  return quantile(times, 0.5)
}
