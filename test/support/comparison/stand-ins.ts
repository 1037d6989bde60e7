/**
 * Replaces a project's programs by stand-in/run, through a second Compose file. The project's own files stay as they
 * are, so each platform reads them itself.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { basename, join } from 'node:path'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { canCall, habitsOf, pathIn, serversOf, type Model, type Mount, type Project, type Service } from './project.ts'

export const STAND_INS_FILE = 'compose.stand-ins.yaml'
export const PROJECT_LABEL = 'stand-in.project'
export const SERVICE_LABEL = 'stand-in.service'
export const PROGRAMS = '/.stand-in'
/** Each host has a folder of its own here, which takes the place of the paths that projects mount. */
export const HOST_PATHS = '/mnt'
export const BASE_IMAGE = 'stand-in'
/** The names of ulimits in /proc/PID/limits. */
export const LIMITS: Readonly<Record<string, string>> = {
  nofile: 'open files',
  nproc: 'processes',
  memlock: 'locked memory',
}
const FIRST_PORT = 7000
const LISTENERS_MAX = 8
/** Paths that every host has, and that a stand-in never writes. */
const SYSTEM_PATH = /^\/$|^\/(proc|sys|dev)(\/|$)|^\/etc\/(localtime|timezone|passwd|group)$/
const SOCKET = /^(\/var)?\/run\/docker\.sock$/

/** What the user has changed so far. Each number counts the edits of its kind. */
export interface Edition {
  readonly variable: number
  readonly code: number
  readonly image: number
  /** The service whose program exits at once. */
  readonly broken?: string | undefined
}

/** A stand-in under the name of an image. `changes` are Dockerfile lines. */
export interface Image {
  readonly name: string
  readonly changes: readonly string[]
}

export type MountKind = 'socket' | 'system' | 'host' | 'shipped' | 'missing' | 'named' | 'anonymous' | 'other'

export function kindOf(project: Project, { type, source }: Mount): MountKind {
  if (type === 'volume') return source === undefined ? 'anonymous' : 'named'
  if (type !== 'bind' || source === undefined) return 'other'
  if (pathIn(project, source) !== undefined) return existsSync(source) ? 'shipped' : 'missing'
  if (SOCKET.test(source)) return 'socket'
  return SYSTEM_PATH.test(source) && existsSync(source) ? 'system' : 'host'
}

/** The file's mounts, and the image's `VOLUME` paths as anonymous volumes. */
export function mountsOf({ volumes = [], 'x-stand-in': standIn }: Service): readonly Mount[] {
  const declared = (standIn?.image ?? []).flatMap(line => /^VOLUME (.*)/.exec(line)?.[1] ?? [])
  const unmounted = declared.filter(path => !volumes.some(({ target }) => target === path))
  return [...volumes, ...unmounted.map(target => ({ type: 'volume', target }))]
}

export function movedPath({ name }: Project, path = ''): string {
  return join(HOST_PATHS, name, path)
}

/** The port on which a service answers whatever its file says. Sidecars share their owner's ports, so each has one. */
export function portOf({ services }: Model, name: string): number {
  return FIRST_PORT + Object.keys(services).indexOf(name)
}

/** The service that edits and faults befall: the one with the most dependencies, which is usually the application. */
export function applicationOf(model: Model): string | undefined {
  const count = (name: string): number => Object.keys(model.services[name]?.depends_on ?? {}).length
  return serversOf(model).toSorted((a, b) => count(b) - count(a))[0]
}

/** The servers that a service depends on and can call. */
export function needsOf(model: Model, name: string): readonly string[] {
  const dependencies = model.services[name]?.depends_on ?? {}
  return serversOf(model).filter(other => other in dependencies && canCall(model, name, other))
}

/** The stand-in for a pulled image. It keeps the last part of the name, by which Shoal knows databases. */
export function imageOf({ model }: Project, name: string, edition: Edition): Image | undefined {
  const { image = '', build, 'x-stand-in': standIn } = model.services[name] ?? {}
  if (build !== undefined || isBuiltByOther(model, image)) return undefined
  const version = name === applicationOf(model) ? edition.image : 0
  const changes = [`ENV STAND_IN_IMAGE=${version}`, ...(standIn?.image ?? [])]
  return { name: `stand-in-${sha256Hex(changes.join()).slice(0, 8)}/${basename(image.replace(/@.*/, ''))}`, changes }
}

function isBuiltByOther({ services }: Model, image: string): boolean {
  const short = (name = ''): string => name.replace(/^docker\.io\/(library\/)?|:latest$/g, '')
  return Object.values(services).some(other => other.build !== undefined && short(other.image) === short(image))
}

/** @param root the platform's copy of the project */
export function saveStandIns(project: Project, root: string, edition: Edition): void {
  const services = Object.entries(project.model.services).map(([name, service]) => {
    const replaced = { ...withinMachine(service), ...buildOf(project, name, root, edition) }
    const keys = [
      ...Object.entries(programOf(project, name, edition)).map(([key, value]) => `${key}: ${JSON.stringify(value)}`),
      ...Object.entries(replaced).map(([key, value]) => `${key}: !override ${JSON.stringify(value)}`),
    ]
    return [`  ${JSON.stringify(name)}:`, ...keys.map(key => `    ${key}`)].join('\n')
  })
  writeFileSync(join(root, project.folder, STAND_INS_FILE), `services:\n${services.join('\n')}\n`)
}

/** The keys that are merged into the service's. */
function programOf(project: Project, name: string, edition: Edition): object {
  const { model } = project
  const service = model.services[name] ?? {}
  const { entrypoint, healthcheck, volumes = [] } = service
  const writable = volumes.filter(mount => kindOf(project, mount) === 'shipped' && mount.read_only !== true)
  const moved = volumes.filter(mount => kindOf(project, mount) === 'host')
  const hasCheck = healthcheck?.test !== undefined && healthcheck.test[0] !== 'NONE'
  return {
    image: imageOf(project, name, edition)?.name ?? service.image ?? `${project.name}-${name.toLowerCase()}`,
    ...(service.build === undefined && { pull_policy: 'never' }),
    labels: { [PROJECT_LABEL]: project.name, [SERVICE_LABEL]: name },
    environment: {
      STAND_IN: `${project.name}.${name}`,
      STAND_IN_HABITS: [...habitsOf(model, name), ...(edition.broken === name ? ['broken'] : [])].join(' '),
      STAND_IN_PORTS: [portOf(model, name), ...listenersOf(service)].join(' '),
      STAND_IN_NEEDS: needsOf(model, name)
        .map(other => `${other}:${portOf(model, other)}`)
        .join(' '),
      STAND_IN_CONFIGURATION: writable.map(({ target }) => target).join(' '),
      ...(name === applicationOf(model) && { STAND_IN_VARIABLE: String(edition.variable) }),
    },
    ...(entrypoint !== undefined && { entrypoint: [`${PROGRAMS}/run`, ...entrypoint] }),
    ...(hasCheck && { healthcheck: { test: ['CMD', `${PROGRAMS}/check`] } }),
    ...(moved.length > 0 && { volumes: moved.map(mount => ({ ...mount, source: movedPath(project, mount.source) })) }),
  }
}

export function listenersOf({ ports = [], expose = [] }: Service): readonly number[] {
  const published = ports.filter(({ protocol }) => protocol === 'tcp').map(({ target }) => target)
  const exposed = expose.filter(port => !port.endsWith('/udp')).map(port => Number.parseInt(port))
  return [...new Set([...published, ...exposed])].slice(0, LISTENERS_MAX)
}

/** Replaces what this machine cannot give: devices, log servers, processors, high limits, and hooks' programs. */
function withinMachine(service: Service): object {
  const { devices, logging, cpus, deploy, ulimits } = service
  const limits = deploy?.resources?.limits
  const fitted = (count: unknown): number => Math.min(Number(count), availableParallelism())
  const hooks = ['post_start', 'pre_stop'].filter(key => key in service).map(key => [key, [{ command: '/bin/true' }]])
  return {
    ...(Object.fromEntries(hooks) as object),
    ...(ulimits && { ulimits: Object.fromEntries(Object.entries(ulimits).filter(isGrantable)) }),
    ...(devices && { devices: devices.filter(({ source }) => existsSync(source)) }),
    ...(!['json-file', 'local'].includes(logging?.driver ?? 'local') && { logging: { driver: 'json-file' } }),
    ...(Number(cpus) > fitted(cpus) && { cpus: fitted(cpus) }),
    ...(Number(limits?.['cpus']) > fitted(limits?.['cpus']) && {
      deploy: { ...deploy, resources: { ...deploy?.resources, limits: { ...limits, cpus: fitted(limits?.['cpus']) } } },
    }),
  }
}

/** Within a container of its own, even root cannot raise a hard limit. */
function isGrantable([name, limit]: readonly [string, unknown]): boolean {
  const own = new RegExp(`^Max ${LIMITS[name]} +\\S+ +(\\d+)`, 'm').exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]
  const wanted = Number(typeof limit === 'object' ? (limit as { readonly hard?: number }).hard : limit)
  return own === undefined || (wanted >= 0 && wanted <= Number(own))
}

function buildOf(project: Project, name: string, root: string, { code }: Edition): object {
  const { build, 'x-stand-in': standIn } = project.model.services[name] ?? {}
  if (build === undefined) return {}
  const context = join(root, pathIn(project, build.context) ?? project.folder)
  const lines = [`FROM ${BASE_IMAGE}`, `ENV STAND_IN_CODE=${code}`, ...(standIn?.image ?? [])]
  const dockerfile = join(root, `Dockerfile.${name}`)
  mkdirSync(context, { recursive: true })
  writeFileSync(dockerfile, `${lines.join('\n')}\n`)
  return { build: { context, dockerfile } }
}
