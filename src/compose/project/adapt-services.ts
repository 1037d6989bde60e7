import { statSync } from 'node:fs'
import { posix } from 'node:path'
import { COMPOSE_SERVICE_LABEL } from '../../api/swarm/stack.ts'
import { isLiteralAddress } from '../../api/engine/secret-address.ts'
import { HTTP_KEY } from '../http-labels.ts'
import { Faults } from '../load/faults.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { ConfigModel, StackModel, VolumeModel } from '../model.ts'
import { withAlias } from './adapt-networks.ts'
import { reporterAt } from './reporter.ts'
import { mapServices } from './map-services.ts'
import { nameForPath, VOLUME_NAME_MAX, volumeDefinition } from './names.ts'
import { hasSidecars } from './shared-namespaces.ts'
import { allDonorsOf, isDonor, splitVolumesFrom, withInheritedMounts, type VolumesFrom } from './volumes-from.ts'

const DISPOSABLE = /(^|\/)((node_modules|vendor|\.?venv|\.next|\.nuxt|\.?cache|tmp|run)(\/|$)|(dist|build|target)\/?$)/
const TASK_TEMPLATE = /\{\{[^{}]*(?<![\w)])\.(Service|Node|Task)\./

/** Names anonymous volumes, because Compose keeps them across container replacements, but a task's are deleted. */
export function withAnonymousVolumesNamed(model: StackModel, faults: Faults): StackModel {
  const added = new Map<string, VolumeModel>()
  const services = Object.entries(model.services).map(([name, service]) => {
    const keep = (mount: MountModel, at: number): MountModel => {
      const target = posix.normalize(mount.target ?? '')
      if (mount.type !== 'volume' || (mount.source ?? '') !== '' || !needsName(model, name, target)) return mount
      const reporter = reporterAt(model, faults, ['services', name, 'volumes', at])
      if (!isSingleReplica(service)) {
        reporter.warn([], `${target} starts empty in each new task; give the volume a name to keep its data`)
        return mount
      }
      const source = keptVolumeKey(name, target)
      added.set(source, volumeDefinition(model, service, source))
      return { ...mount, source }
    }
    return [name, service.volumes === undefined ? service : { ...service, volumes: service.volumes.map(keep) }] as const
  })
  return {
    ...model,
    services: Object.fromEntries(services),
    volumes: { ...model.volumes, ...Object.fromEntries(added) },
  }
}

/**
 * Whether a volume at this path needs no persistence: it only masks part of a source code mount, as for node_modules,
 * or holds files that can be regenerated.
 */
export function isDisposable(target: string): boolean {
  return DISPOSABLE.test(target)
}

/** Other services find a volume only by its name, so a donor of `volumes_from` needs one even for disposable files. */
function needsName(model: StackModel, service: string, target: string): boolean {
  return !isDisposable(target) || isDonor(model, service)
}

/** The key of the volume that keeps the data of a service at a path. */
export function keptVolumeKey(service: string, target: string): string {
  return nameForPath(`${service}${target.replace(/\/$/, '')}`, VOLUME_NAME_MAX)
}

export function isSingleReplica({ deploy, scale }: ServiceModel): boolean {
  return deploy?.mode?.startsWith('global') !== true && (deploy?.replicas ?? scale ?? 1) <= 1
}

/**
 * Gives the services the volumes that their images declare, under names that outlast their tasks.
 * @param pathsOf the paths of an image's VOLUME instructions, by service
 */
export function withImageVolumes(
  given: StackModel,
  pathsOf: ReadonlyMap<string, readonly string[]>,
  volumesFrom: VolumesFrom = {},
): StackModel {
  const model = mapServices(given, (service, name) =>
    Object.hasOwn(volumesFrom, name) ? { ...service, volumes_from: volumesFrom[name] } : service,
  )
  const mounting = mapServices(model, (service, name) => {
    const { volumes = [], tmpfs = [], deploy } = service
    const clean = (path: string): string => posix.resolve('/', path)
    const inherited = allDonorsOf(model, name).flatMap(donor => pathsOf.get(donor) ?? [])
    const taken = [
      ...inherited,
      ...volumes.map(({ target = '' }) => target),
      ...tmpfs.map(text => text.split(':')[0] ?? ''),
    ]
    const targets = [...new Set((pathsOf.get(name) ?? []).map(clean))]
      .filter(path => !taken.map(clean).includes(path) && needsName(model, name, path))
      .sort()
    if (targets.length + inherited.length === 0) return service
    // Force stop-first, or the old and the new task would write the same files.
    const [update, rollback] = [deploy?.update_config, deploy?.rollback_config].map(
      config => config && { ...config, order: 'stop-first' as const },
    )
    return {
      ...service,
      volumes: [...volumes, ...targets.map(target => ({ type: 'volume', target }))],
      deploy: { ...deploy, ...(update && { update_config: update }), ...(rollback && { rollback_config: rollback }) },
    }
  })
  return splitVolumesFrom(withInheritedMounts(withAnonymousVolumesNamed(mounting, new Faults()))).model
}

/** Whether the image's VOLUME paths can get named volumes, which requires that only one task runs at a time. */
export function keepsImageVolumes(service: ServiceModel): boolean {
  return isSingleReplica(service) && service.deploy?.update_config?.order !== 'start-first'
}

/**
 * Applies Compose's implicit behaviour to the services. Call it when their mounts are final.
 * @param mayChange false for a service whose tasks must not be replaced because of these defaults
 */
export function withComposeDefaults(model: StackModel, mayChange: (name: string) => boolean): StackModel {
  const dependencies = Object.values(model.services).flatMap(({ depends_on: others = {} }) => Object.entries(others))
  const isAwaited = (name: string, ...conditions: readonly string[]): boolean =>
    dependencies.some(([other, { condition }]) => other === name && conditions.includes(condition))
  return mapServices(model, (given, name) => {
    const isJob = isAwaited(name, 'service_completed_successfully')
    const reachable = withHostnameAlias(withHttpPort(withLiteralBraces(given)), name)
    const hasDependents = !isJob && isAwaited(name, 'service_started', 'service_healthy')
    const service =
      mayOverlap(given, hasDependents) && !isJob && !hasSidecars(model, name) ? withStartFirst(reachable) : reachable
    if (!mayChange(name)) return service
    const labels = { ...service.deploy?.labels, [COMPOSE_SERVICE_LABEL]: name }
    const labelled = {
      ...withExecutableScripts(withClearedEntrypoint(service), model),
      deploy: { ...service.deploy, labels },
    }
    if (isJobOrScheduled(service)) return labelled
    if (isJob) return asJob(labelled)
    const mayFinish = service.restart === undefined && service.deploy?.restart_policy === undefined
    return mayFinish && !isServer(service) && !isAwaited(name, 'service_healthy')
      ? { ...labelled, restart: 'on-failure' }
      : labelled
  })
}

/** A service's spec cannot tell an empty entrypoint from none, so `entrypoint: []` becomes one empty word. */
function withClearedEntrypoint(service: ServiceModel): ServiceModel {
  return service.entrypoint?.length === 0 ? { ...service, entrypoint: [''] } : service
}

/** Compose mounts the file of a config or a secret itself, so a script stays executable. */
function withExecutableScripts(service: ServiceModel, model: StackModel): ServiceModel {
  const referencesOf = (kind: 'configs' | 'secrets'): ServiceModel =>
    service[kind] === undefined
      ? {}
      : { [kind]: service[kind].map(use => (isScript(model[kind][use.source ?? '']) ? { mode: 0o555, ...use } : use)) }
  return { ...service, ...referencesOf('configs'), ...referencesOf('secrets') }
}

function isScript({ file, data }: Pick<ConfigModel, 'file' | 'data'> = {}): boolean {
  if (file === undefined || Buffer.from(data?.subarray(0, 2) ?? []).toString() !== '#!') return false
  return process.platform === 'win32' || ((statSync(file, { throwIfNoEntry: false })?.mode ?? 0) & 0o100) !== 0
}

/** Jobs and scheduled services exist only in a cluster, so Compose's restart behaviour does not apply to them. */
function isJobOrScheduled({ deploy }: ServiceModel): boolean {
  return deploy?.mode?.endsWith('-job') === true || deploy?.labels?.['swarm.cronjob.enable'] !== undefined
}

/**
 * Makes a service whose completion others wait for run once. Disables its health check, which usually comes from the
 * web server's image and would kill a long migration.
 */
function asJob(service: ServiceModel): ServiceModel {
  return {
    ...service,
    restart: service.restart ?? 'no',
    healthcheck: { disable: true },
  }
}

/** Whether the service appears to serve requests, so that it should restart even after a clean exit. */
function isServer(service: ServiceModel): boolean {
  const { ports = [], healthcheck } = service
  const hasHealthcheck = healthcheck?.disable !== true && (healthcheck?.test?.[0] ?? 'NONE') !== 'NONE'
  return ports.length > 0 || hasHttpRoute(service) || hasHealthcheck
}

function hasHttpRoute(service: ServiceModel): boolean {
  return service[HTTP_KEY] !== undefined || Object.keys(service.deploy?.labels ?? {}).some(isHttpLabel)
}

/**
 * Escapes `{{` in environment values, as Compose has no templates. Values using .Service, .Node or .Task are kept, and
 * so is the quoted address of a secret.
 */
function withLiteralBraces(service: ServiceModel): ServiceModel {
  const { environment } = service
  if (environment === undefined) return service
  const literal = (value: string | null): string | null =>
    value === null || TASK_TEMPLATE.test(value) || isLiteralAddress(value) ? value : value.replaceAll('{{', '{{"{{"}}')
  const entries = Object.entries(environment).map(([name, value]) => [name, literal(value)] as const)
  return { ...service, environment: Object.fromEntries(entries) }
}

/** Adds `hostname` as a network alias, because Compose makes it resolvable by other containers. */
function withHostnameAlias(service: ServiceModel, name: string): ServiceModel {
  const { hostname = name } = service
  return hostname === name || !/^[\w.-]+$/.test(hostname) ? service : withAlias(service, hostname)
}

/** Defaults the port of `x-shoal-http` to the single `expose` port, if the service publishes none. */
function withHttpPort(service: ServiceModel): ServiceModel {
  const { [HTTP_KEY]: http, ports = [], expose = [], deploy } = service
  const [only = '', ...others] = new Set(expose.map(port => port.replace(/\/tcp$/, '')))
  const isGiven = http?.port !== undefined || deploy?.labels?.['shoal.http.port'] !== undefined || ports.length > 0
  if (http === undefined || isGiven || others.length > 0 || !/^\d+$/.test(only)) return service
  return { ...service, [HTTP_KEY]: { ...http, port: only } }
}

/**
 * Whether to update a service start-first: it serves requests, and its old and new tasks would share no writable mount
 * or host resource. Background workers and schedulers gain nothing from an overlap, and may rely on being the only
 * instance.
 */
function mayOverlap(service: ServiceModel, hasDependents: boolean): boolean {
  const { ports = [], expose = [], volumes = [], devices = [], deploy, network_mode: mode = 'default' } = service
  const writes = volumes.some(
    ({ type, source = '', read_only: isReadOnly }) => source !== '' && type !== 'image' && isReadOnly !== true,
  )
  const usesHostResources = mode !== 'default' || devices.length > 0 || ports.some(port => port.mode === 'host')
  const isJob = deploy?.mode?.endsWith('-job') === true || service.restart === 'no'
  // A node may have no room for a second reservation.
  const reserves = deploy?.resources?.reservations !== undefined || service.mem_reservation !== undefined
  const serves = hasHttpRoute(service) || hasDependents || ports.length > 0 || expose.length > 0
  return serves && !writes && !usesHostResources && !isJob && !reserves && service.gpus === undefined
}

function isHttpLabel(label: string): boolean {
  return label === 'shoal.http' || label.startsWith('shoal.http.')
}

export function withStartFirst(service: ServiceModel): ServiceModel {
  const { update_config: update, rollback_config: rollback } = service.deploy ?? {}
  const order = update?.order ?? 'start-first'
  return {
    ...service,
    deploy: { ...service.deploy, update_config: { order, ...update }, rollback_config: { order, ...rollback } },
  }
}
