/** What a project's containers see from inside, as facts that can be compared between platforms. */
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { PassThrough } from 'node:stream'
import { finished } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import Dockerode from 'dockerode'
import { run } from '../lab.ts'
import { SERVER_PORT, type Platform } from './platform.ts'
import {
  canCall,
  habitsOf,
  networksOf,
  replicasOf,
  serversOf,
  type Model,
  type Project,
  type Service,
} from './project.ts'
import {
  BASE_IMAGE,
  kindOf,
  LIMITS,
  listenersOf,
  mountsOf,
  portOf,
  PROGRAMS,
  PROJECT_LABEL,
  SERVICE_LABEL,
} from './stand-ins.ts'

/** By subject, such as `$TZ` or `answer of db`. Subjects that begin with `@` are not compared with Compose's. */
export type ServiceFacts = Readonly<Record<string, string>>
/** By service. */
export type Facts = Readonly<Record<string, ServiceFacts>>

interface Found {
  readonly service: string
  readonly host: number
  readonly engine: Dockerode
  readonly info: Dockerode.ContainerInfo
  /** Of its first process; 0 unless it runs. */
  readonly pid: number
  /** Its stand-in's name, and the folder with its state as this machine sees it. */
  readonly standIn: string
  readonly folder: string
}

/** Differs between platforms, and gets into a project through `$DOCKER_HOST` or `$HOME`. */
const LAB_PATH = /\/var\/lib\/\w+-lab(\/h1\/\w+\.sock)?/g
const ORDER_MS = 3000
const ORDER_POLL_MS = 100
const CGROUP_FILES: Readonly<Record<string, string>> = {
  memory: 'memory.max memory/memory.limit_in_bytes',
  cpus: 'cpu.max cpu/cpu.cfs_quota_us',
}

export class Observer {
  readonly #platform: Platform
  readonly #project: Project

  constructor(platform: Platform, project: Project) {
    this.#platform = platform
    this.#project = project
  }

  /** The `state` of each service, and how its program was started. */
  async glance(): Promise<Facts> {
    return this.#ask(await this.#find())
  }

  /** All facts. @param moment counts the looks of a life; each leaves a row in every place for data */
  async look(moment: number): Promise<Facts> {
    const found = await this.#find()
    const [inside, ports] = await Promise.all([
      this.#ask(found, name => questionsOf(this.#project, name, moment)),
      this.#callPorts(found),
    ])
    const entries = Object.entries(inside).map(async ([name, facts]) => {
      const socket = await this.#useSocket(found.find(each => each.service === name && isRunning(each)))
      return [name, { ...facts, ...ports[name], ...socket }] as const
    })
    return Object.fromEntries(await Promise.all(entries))
  }

  /** Gives the stand-ins of these services an order: crash, hang or resume. */
  async tell(services: readonly string[], order: string): Promise<void> {
    const running = (await this.#find()).filter(each => services.includes(each.service) && isRunning(each))
    await Promise.all(running.map(async each => giveOrder(each, order)))
  }

  /** The newest first. */
  async #find(): Promise<readonly Found[]> {
    const filters = { label: [`${PROJECT_LABEL}=${this.#project.name}`] }
    const lists = this.#platform.engines.map(async (engine, at) => {
      const found = (await engine.listContainers({ all: true, filters })).map(async info => {
        const container = info.State === 'running' ? engine.getContainer(info.Id) : undefined
        const pid = (await container?.inspect().catch(() => undefined))?.State.Pid ?? 0
        const service = info.Labels[SERVICE_LABEL] ?? ''
        const standIn = `${this.#project.name}.${service}`
        return { service, host: at + 1, engine, info, pid, standIn, folder: `/proc/${pid}/root/dev/shm/${standIn}` }
      })
      return Promise.all(found)
    })
    return (await Promise.all(lists)).flat().sort((a, b) => b.info.Created - a.info.Created)
  }

  async #ask(found: readonly Found[], questions?: (service: string) => readonly string[]): Promise<Facts> {
    const { model } = this.#project
    const entries = Object.keys(model.services).map(async name => {
      const own = found.filter(({ service }) => service === name)
      const running = own.filter(isRunning)
      if (habitsOf(model, name).includes('job')) return [name, await lastRunOf(own)] as const
      if (running.length === 0) return [name, { state: own.some(isComing) ? 'starts' : 'stopped' }] as const
      const replicas = await Promise.all(running.map(async each => lookInto(each, questions?.(name))))
      const state = replicas.map(facts => facts['state'] ?? 'starts').sort()
      const nodes = new Set(running.map(({ host }) => host)).size
      return [name, { ...merge(replicas), state: state.join(', '), '@nodes': String(nodes) }] as const
    })
    return Object.fromEntries(await Promise.all(entries))
  }

  /** Who answers on each published TCP port: of the first host, or of the task's for `mode: host`. */
  async #callPorts(found: readonly Found[]): Promise<Facts> {
    const calls = Object.entries(this.#project.model.services).flatMap(([name, service]) =>
      (service.ports ?? []).flatMap(({ published, target, protocol, mode, host_ip: ip = '' }) => {
        if (!published || protocol !== 'tcp' || !listenersOf(service).includes(target)) return []
        const host = mode === 'host' ? (found.find(each => each.service === name && isRunning(each))?.host ?? 1) : 1
        const addresses = { published: `10.99.0.${host}`, ...(ip.startsWith('127.') && { local: ip }) }
        return Object.entries(addresses).map(([kind, address]) => {
          const answer = `$(timeout 4 busybox wget -qO- http://${address}:${published}/who 2>/dev/null | head -n 1)`
          return `echo "${name}\t${kind} port for ${target}\t${answer}" &`
        })
      }),
    )
    const output = calls.length === 0 ? '' : await this.#platform.onHost(1, `${calls.join('\n')}\nwait`)
    const facts: Record<string, ServiceFacts> = {}
    for (const [name = '', subject = '', answer] of output.split('\n').map(line => line.split('\t')))
      facts[name] = { ...facts[name], [subject]: answer || 'nobody' }
    return facts
  }

  /** Does through a container's Docker socket what such programs do: find, inspect and start containers. */
  async #useSocket(found: Found | undefined): Promise<ServiceFacts> {
    const { model, name: project } = this.#project
    const mounts = model.services[found?.service ?? '']?.volumes ?? []
    const target = mounts.find(mount => kindOf(this.#project, mount) === 'socket')?.target
    if (found === undefined || target === undefined) return {}
    const socketPath = join(`/proc/${found.pid}/root`, target)
    if (!existsSync(socketPath)) return { socket: 'missing' }
    const engine = new Dockerode({ socketPath })
    const listed = await engine.listContainers({ filters: { label: [`com.docker.compose.project=${project}`] } })
    const facts = serversOf(model).map(async name => {
      const isListed = listed.some(({ Labels }) => Labels['com.docker.compose.service'] === name)
      const container = engine.getContainer(model.services[name]?.container_name ?? `${project}-${name}-1`)
      const inspected = await container.inspect().catch(() => undefined)
      const isNamed = inspected?.Config.Labels[SERVICE_LABEL] === name
      return [`socket shows ${name}`, isListed ? (isNamed ? 'by its name' : 'without its name') : 'no'] as const
    })
    return { ...Object.fromEntries(await Promise.all(facts)), ...(await startOnNetwork(engine, model, found.service)) }
  }
}

const isRunning = ({ pid }: Found): boolean => pid > 0
const isComing = ({ info }: Found): boolean => ['created', 'restarting', 'running'].includes(info.State)

function questionsOf(project: Project, name: string, moment: number): readonly string[] {
  const service = project.model.services[name] ?? {}
  const mounts = mountsOf(service).flatMap(mount => {
    const kind = kindOf(project, mount)
    if (kind === 'socket' || kind === 'system') return []
    const holdsData = ['named', 'anonymous', 'missing', 'host'].includes(kind)
    const { target } = mount
    return [`mount:${target}`, `files:${target}`, ...(holdsData ? [`rows:${moment}:${target}`] : [])]
  })
  const limits = { memory: service['mem_limit'], cpus: service['cpus'], ...service.deploy?.resources?.limits }
  return [
    'mount:/',
    'size:/dev/shm',
    ...mounts,
    ...(service.tmpfs ?? []).map(
      path => `${hasPlainMode(service, path) ? 'mount' : 'size'}:${path.replace(/:.*/, '')}`,
    ),
    ...(service.secrets ?? []).map(
      ({ source, target = source }) => `read:${join(target.startsWith('/') ? '' : '/run/secrets', target)}`,
    ),
    ...(service.configs ?? []).map(({ source, target = `/${source}` }) => `read:${target}`),
    ...(service.hostname === undefined ? [] : ['read:/proc/sys/kernel/hostname']),
    ...Object.keys(service.sysctls ?? {}).map(key => `read:/proc/sys/${key.replaceAll('.', '/')}`),
    ...Object.keys(service.ulimits ?? {}).flatMap(key => (key in LIMITS ? `limit:${LIMITS[key]}` : [])),
    ...Object.entries(limits).flatMap(([key, value]) =>
      value !== undefined && key in CGROUP_FILES ? `cgroup:${key}:${CGROUP_FILES[key]}` : [],
    ),
    ...namesFor(project, name),
  ]
}

/**
 * Whether a tmpfs hides a folder of the image in a container of root. The mode of another changes at runc's restart,
 * or keeps the container's user from writing to it.
 */
function hasPlainMode({ user = 'root' }: Service, tmpfs: string): boolean {
  return /^(root|0)\b/.test(user) && /^\/(run|tmp|var\/cache)(:size=\w+)?$/.test(tmpfs)
}

/** Every name of every server, also of those that the caller should not reach. */
function namesFor({ model, name: project }: Project, caller: string): readonly string[] {
  const { links = [], extra_hosts: hosts = [] } = model.services[caller] ?? {}
  const gateways = hosts.filter(entry => entry.endsWith('host-gateway')).map(entry => entry.replace(/[=:].*/, ''))
  const names = serversOf(model).flatMap(server => {
    const service = model.services[server] ?? {}
    const networks = Object.values(service.networks ?? {})
    const aliases = [
      service.container_name ?? `${project}-${server}-1`,
      ...networks.flatMap(network => network?.aliases ?? []),
      ...(service.hostname === undefined ? [] : [service.hostname]),
      ...links.filter(link => link.startsWith(`${server}:`)).map(link => link.replace(/.*:/, '')),
    ]
    // Which of several networks is the first is chance under Compose.
    const kind = networks.length === 1 && server !== caller ? 'announcer' : 'name'
    const port = portOf(model, server)
    return [
      `${kind}:${server}:${port}`,
      ...aliases.filter(alias => alias !== server && !gateways.includes(alias)).map(alias => `name:${alias}:${port}`),
    ]
  })
  return [...new Set([...names, ...gateways.map(gateway => `name:${gateway}:${SERVER_PORT}`)])]
}

async function startOnNetwork(engine: Dockerode, model: Model, starter: string): Promise<ServiceFacts> {
  const [key = ''] = networksOf(model, starter)
  const network = model.networks?.[key]?.name
  const server = serversOf(model).find(name => canCall(model, starter, name) && networksOf(model, name).includes(key))
  if (network === undefined || server === undefined || replicasOf(model.services[server] ?? {}) === 0) return {}
  const container = await engine
    .createContainer({
      Image: BASE_IMAGE,
      Entrypoint: ['timeout', '4', 'wget', '-qO', '/dev/null', `http://${server}:${portOf(model, server)}/who`],
      HostConfig: { NetworkMode: network },
    })
    .catch(() => undefined)
  const result = await container?.start().then(
    async () => (((await container.wait()) as { StatusCode: number }).StatusCode === 0 ? 'reaches it' : 'fails'),
    () => undefined,
  )
  await container?.remove({ force: true })
  return { 'a container started on its network': result ?? 'is refused' }
}

/** A job prints its facts, since it is gone when anybody looks. */
async function lastRunOf(containers: readonly Found[]): Promise<ServiceFacts> {
  const [last] = containers
  if (last === undefined) return { state: 'stopped' }
  if (containers.some(isRunning) || isComing(last)) return { state: 'starts' }
  if (!last.info.Status.startsWith('Exited (0)')) return { state: 'stopped' }
  const container = last.engine.getContainer(last.info.Id)
  const [{ Config }, logs] = await Promise.all([container.inspect(), container.logs({ stdout: true })])
  const output = Config.Tty
    ? logs.toString().replaceAll('\r', '')
    : await textOf(last.engine, new PassThrough().end(logs))
  return { ...parseFacts(output), state: 'completed' }
}

/** A file of a stand-in's state; empty if its container has ended meanwhile, or it has only just begun. */
async function readState({ folder }: Found, name: string): Promise<string> {
  return readFile(join(folder, name), 'utf8').catch(() => '')
}

/** Enters the container's namespaces, since an `exec` through runc costs ten times as much. */
async function lookInto(found: Found, questions: readonly string[] | undefined): Promise<ServiceFacts> {
  const state = (await readState(found, 'state')).trim() || 'starts'
  if (state !== 'serves') return { state }
  const started = parseFacts(await readState(found, 'start'))
  if (questions === undefined) return { ...started, state }
  const idOf = (kind: string): string => /\d+/.exec(started[`process ${kind}:`] ?? '')?.[0] ?? '0'
  const entering = ['--target', String(found.pid), '--all', '--setuid', idOf('Uid'), '--setgid', idOf('Gid')]
  const { stdout } = await run('nsenter', [...entering, `${PROGRAMS}/look`, ...questions], {
    env: { STAND_IN: found.standIn },
  })
  return { ...started, ...parseFacts(stdout), state }
}

/** Returns when the stand-in has changed its state, or has had time to. */
async function giveOrder(found: Found, order: string): Promise<void> {
  const before = await readState(found, 'state')
  await writeFile(join(found.folder, 'orders'), `${order}\n`, { flag: 'r+' }).catch(() => undefined)
  for (let waited = 0; waited < ORDER_MS && (await readState(found, 'state')) === before; waited += ORDER_POLL_MS)
    await sleep(ORDER_POLL_MS)
}

async function textOf(engine: Dockerode, frames: NodeJS.ReadableStream): Promise<string> {
  const output = new PassThrough()
  const read = text(output)
  engine.modem.demuxStream(frames, output, new PassThrough().resume())
  await finished(frames)
  output.end()
  return read
}

function parseFacts(output: string): ServiceFacts {
  const lines = output.replace(LAB_PATH, 'LAB').split('\n')
  const pairs = lines.flatMap(line => /^([^\t]+)\t(.*)/s.exec(line)?.slice(1, 3).join('\0') ?? [])
  return Object.fromEntries(pairs.map(pair => pair.split('\0') as [string, string]))
}

/** The replicas' facts as one, with each value that any of them has. */
function merge(replicas: readonly ServiceFacts[]): ServiceFacts {
  const subjects = new Set(replicas.flatMap(facts => Object.keys(facts)))
  const valueOf = (subject: string): string => [...new Set(replicas.map(facts => facts[subject]))].sort().join(' | ')
  return Object.fromEntries([...subjects].map(subject => [subject, valueOf(subject)]))
}
