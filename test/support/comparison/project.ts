/** A Compose project as Compose reads it, with the life that it is to live. */
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { parse } from 'yaml'
import { CURRENT_DOCKER } from '../current-docker.ts'
import { run, type Output } from '../lab.ts'

/** What the stand-in of a service does besides serving; see stand-in/run. */
export type Habit = 'job' | 'slow' | 'supervised' | 'exits-alone' | 'hangs-alone' | 'writes-configuration' | 'broken'

export const EDITS = ['variable', 'file', 'code', 'image', 'broken', 'unchanged', 'down'] as const
export const FAULTS = ['crash', 'hang', 'away'] as const
/** These befall all projects of a host at once. */
export const HOST_STEPS = ['upgrade', 'reboot'] as const
export type Step = (typeof EDITS | typeof FAULTS | typeof HOST_STEPS)[number]
/** The life of a project without `x-life`. */
export const WHOLE_LIFE: readonly Step[] = [...EDITS, ...FAULTS, ...HOST_STEPS]

export interface Mount {
  readonly type: string
  readonly source?: string
  readonly target: string
  readonly read_only?: boolean
}

export interface Port {
  readonly target: number
  readonly published?: string
  readonly protocol: string
  readonly host_ip?: string
  readonly mode?: string
}

/** The keys that the comparison reads, in the long form that `docker compose config` prints. */
export interface Service {
  readonly [key: string]: unknown
  readonly image?: string
  readonly build?: { readonly context: string }
  readonly entrypoint?: readonly string[]
  readonly restart?: string
  readonly container_name?: string
  readonly hostname?: string
  readonly user?: string
  readonly group_add?: readonly string[]
  readonly network_mode?: string
  readonly networks?: Readonly<Record<string, { readonly aliases?: readonly string[] } | null>>
  readonly links?: readonly string[]
  readonly extra_hosts?: readonly string[]
  readonly ports?: readonly Port[]
  readonly expose?: readonly string[]
  readonly volumes?: readonly Mount[]
  readonly tmpfs?: readonly string[]
  readonly secrets?: readonly { readonly source: string; readonly target?: string }[]
  readonly configs?: readonly { readonly source: string; readonly target?: string }[]
  readonly devices?: readonly { readonly source: string }[]
  readonly healthcheck?: { readonly test?: readonly string[]; readonly disable?: boolean }
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>
  readonly logging?: { readonly driver?: string }
  readonly sysctls?: Readonly<Record<string, string>>
  readonly ulimits?: Readonly<Record<string, unknown>>
  readonly scale?: number
  readonly deploy?: {
    readonly replicas?: number
    readonly restart_policy?: { readonly condition?: string }
    readonly placement?: { readonly max_replicas_per_node?: number }
    readonly resources?: { readonly limits?: Readonly<Record<string, unknown>> }
  }
  /** `image` has Dockerfile lines, such as `VOLUME /data`. */
  readonly 'x-stand-in'?: { readonly habits?: readonly Habit[]; readonly image?: readonly string[] }
}

export interface Resource {
  readonly name: string
  readonly external?: boolean
  readonly internal?: boolean
  readonly ipam?: { readonly config?: readonly { readonly subnet?: string }[] }
}

export interface Model {
  readonly services: Readonly<Record<string, Service>>
  readonly networks?: Readonly<Record<string, Resource>>
  readonly volumes?: Readonly<Record<string, Resource>>
  readonly 'x-life'?: {
    readonly steps?: readonly Step[]
    /** Shoal's command that deploys, such as `compose up`. */
    readonly command?: string
    /** `host`: on a single host, Shoal's client runs there, and so writable folders stay bind mounts. */
    readonly client?: 'host'
    /** For a project that a single node cannot run. */
    readonly hosts?: number
    /** Becomes the `.gitignore`, which would keep these files out of our own repository. */
    readonly ignored?: readonly string[]
  }
}

export interface Project {
  readonly name: string
  /** An untouched copy, of which each platform gets one. Relative paths outside the project stay in it too. */
  readonly root: string
  /** The folder of the Compose files, from `root`. */
  readonly folder: string
  readonly files: readonly string[]
  /** `PORTS` begins the ports of the projects in this repository, so that they can run side by side. */
  readonly variables: Readonly<Record<string, string>>
  readonly model: Model
  readonly steps: readonly Step[]
}

export const IMAGE_CHECK =
  'HEALTHCHECK --interval=15s --retries=2 --start-period=30s --start-interval=2s CMD /.stand-in/check'
const FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml']
const FIRST_PORTS = 1000
const PORTS_COUNT = 2000
let loaded = 0

/**
 * @param source has a Compose file, or a file FOLDER with the path of the folder that does
 * @param root an empty folder for the copy
 * @throws Error if Compose refuses the project
 */
export async function loadProject(name: string, source: string, root: string): Promise<Project> {
  cpSync(source, join(root, name), { recursive: true, verbatimSymlinks: true })
  const pointer = join(source, 'FOLDER')
  const folder = join(name, existsSync(pointer) ? readFileSync(pointer, 'utf8').trim() : '')
  const isThere = (file: string): boolean => existsSync(join(root, folder, file))
  const first = FILES.find(isThere)
  if (first === undefined) throw new Error(`${source} has no Compose file`)
  const files = [first, first.replace('.', '.override.')].filter(isThere)
  const variables = { COMPOSE_PROJECT_NAME: name, PORTS: String(FIRST_PORTS + (loaded++ % PORTS_COUNT)) }
  const env = { ...variables, COMPOSE_FILE: files.join(':'), HOME: root }
  const config = await runIn(join(root, folder), [CURRENT_DOCKER.compose, 'config'], env)
  if (config.status !== 0) throw new Error(`Compose refuses ${source}: ${config.stdout}`)
  const model = withImageChecks(parse(config.stdout.replace(/^time=.*\n/gm, '')) as Model)
  const ignored = model['x-life']?.ignored
  if (ignored !== undefined) writeFileSync(join(root, folder, '.gitignore'), `${ignored.join('\n')}\n`)
  await runIn(join(root, name), ['sh', '-c', 'git init -q && git add -A'], {})
  return { name, root, folder, files, variables, model, steps: model['x-life']?.steps ?? WHOLE_LIFE }
}

/** If others wait for a service to be healthy, and the file has no check, its real image has one. */
function withImageChecks(model: Model): Model {
  const services = Object.entries(model.services).map(([name, service]) => {
    if (hasHealthCheck(service) || dependentsOf(model, name, 'service_healthy').length === 0) return [name, service]
    const standIn = service['x-stand-in']
    return [name, { ...service, 'x-stand-in': { ...standIn, image: [...(standIn?.image ?? []), IMAGE_CHECK] } }]
  })
  return { ...model, services: Object.fromEntries(services) as Model['services'] }
}

/** Runs a command without input. Its `stdout` has both streams. */
export async function runIn(
  folder: string,
  command: readonly string[],
  env: Readonly<Record<string, string>>,
): Promise<Output> {
  return run('sh', ['-c', 'cd "$0" && exec "$@" </dev/null 2>&1', folder, ...command], { env, timeoutMs: 400_000 })
}

/** The path from the project's root, or undefined for one of the host. */
export function pathIn({ root }: Project, path = ''): string | undefined {
  return path === root || path.startsWith(`${root}/`) ? relative(root, path) : undefined
}

export function replicasOf({ deploy, scale }: Service): number {
  return deploy?.replicas ?? scale ?? 1
}

export function hasHealthCheck(service: Service): boolean {
  const { test, disable } = service.healthcheck ?? {}
  if (disable === true || test?.[0] === 'NONE') return false
  return test !== undefined || (service['x-stand-in']?.image ?? []).some(line => line.startsWith('HEALTHCHECK'))
}

/** The services that wait for this one under the condition, or under any. */
export function dependentsOf({ services }: Model, name: string, condition?: string): readonly string[] {
  return Object.keys(services).filter(other => {
    const dependency = services[other]?.depends_on?.[name]
    return dependency !== undefined && (condition ?? dependency.condition) === dependency.condition
  })
}

/** The networks on which a service can call others. A sidecar has those of its owner. */
export function networksOf(model: Model, name: string): readonly string[] {
  const { network_mode: mode = '', networks = {} } = model.services[name] ?? {}
  return mode.startsWith('service:') ? networksOf(model, mode.slice('service:'.length)) : Object.keys(networks)
}

export function canCall(model: Model, caller: string, server: string): boolean {
  const served = Object.keys(model.services[server]?.networks ?? {})
  return networksOf(model, caller).some(network => served.includes(network))
}

/** Without `x-stand-in`, a service is a job if others wait for its end, and exits without a healthy dependency. */
export function habitsOf(model: Model, name: string): readonly Habit[] {
  const { 'x-stand-in': given, depends_on: dependencies = {} } = model.services[name] ?? {}
  if (given?.habits !== undefined) return given.habits
  const isJob = dependentsOf(model, name, 'service_completed_successfully').length > 0
  const waits = Object.values(dependencies).every(({ condition }) => condition !== 'service_started')
  return [...(isJob ? ['job' as const] : []), ...(waits ? ['exits-alone' as const] : [])]
}

/** The services that keep running, in the order of their names. */
export function serversOf(model: Model): readonly string[] {
  return Object.entries(model.services)
    .filter(([name, service]) => replicasOf(service) > 0 && !habitsOf(model, name).includes('job'))
    .map(([name]) => name)
}

/** What two projects cannot both have on one host. */
export function claimsOf({ model }: Project): readonly string[] {
  const resources = [...Object.values(model.networks ?? {}), ...Object.values(model.volumes ?? {})]
  return [
    ...resources.flatMap(({ name, ipam }) => [`name ${name}`, ...(ipam?.config ? ['a subnet'] : [])]),
    ...Object.values(model.services).flatMap(service => [
      ...(service.container_name === undefined ? [] : [`container ${service.container_name}`]),
      ...(service.build === undefined || service.image === undefined ? [] : [`image ${service.image}`]),
      ...(service.network_mode === 'host' ? ['the host network'] : []),
      ...(service.ports ?? []).flatMap(({ published }) => (published ? [`port ${published}`] : [])),
    ]),
  ]
}
