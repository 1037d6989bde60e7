import { posix } from 'node:path'
import { previewIdOf, withPreviewMark } from '../../api/swarm/preview.ts'
import { HTTP_KEY } from '../http-labels.ts'
import type { Faults } from '../load/faults.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel, VolumeModel } from '../model.ts'
import { findingsAt } from './findings.ts'
import { nameForPath } from './names.ts'

const VOLUME_NAME_MAX = 48
/** Anonymous volumes that only hide a part of a development mount, or hold what can be made again. */
const DISPOSABLE = /(^|\/)(node_modules|vendor|\.?venv|\.next|\.nuxt|\.?cache|tmp|run|dist|build|target)(\/|$)/
const TASK_TEMPLATE = /\{\{[^{}]*(?<![\w)])\.(Service|Node|Task)\./

/** Compose keeps an anonymous volume when it replaces a container. A task's is deleted, so it gets a name. */
export function withKeptVolumes(model: StackModel, faults: Faults): StackModel {
  const added = new Map<string, VolumeModel>()
  const services = Object.entries(model.services).map(([name, service]) => {
    const keep = (mount: MountModel, at: number): MountModel => {
      const target = posix.normalize(mount.target ?? '')
      if (mount.type !== 'volume' || (mount.source ?? '') !== '' || DISPOSABLE.test(target)) return mount
      const findings = findingsAt(model, faults, ['services', name, 'volumes', at])
      if (!isSingle(service)) {
        findings.warn([], `${target} starts empty in each new task; give the volume a name to keep its data`)
        return mount
      }
      const source = nameForPath(`${name}${target.replace(/\/$/, '')}`, VOLUME_NAME_MAX)
      const preview = previewIdOf(service.deploy?.labels)
      added.set(source, preview === undefined ? {} : { name: withPreviewMark(`${model.name}_${source}`, preview) })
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

export function isSingle({ deploy, scale }: ServiceModel): boolean {
  return deploy?.mode?.startsWith('global') !== true && (deploy?.replicas ?? scale ?? 1) <= 1
}

/** Gives services what they have under Compose without saying so. Call it when their mounts are final. */
export function withComposeDefaults(model: StackModel): StackModel {
  const dependencies = Object.values(model.services).flatMap(({ depends_on: others = {} }) => Object.entries(others))
  const called = new Set(dependencies.map(([name]) => name))
  for (const [name, { condition }] of dependencies)
    if (condition === 'service_completed_successfully') called.delete(name)
  const services = Object.entries(model.services).map(([name, service]) => {
    const reachable = withHostnameAlias(withHttpPort(withLiteralBraces(service)), name)
    return [name, mayOverlap(service, called.has(name)) ? withStartFirst(reachable) : reachable] as const
  })
  return { ...model, services: Object.fromEntries(services) }
}

/** Under Compose `{{ name }}` is text for the program. Only what names the task's fields stays a template. */
function withLiteralBraces(service: ServiceModel): ServiceModel {
  const { environment } = service
  if (environment === undefined) return service
  const literal = (value: string | null): string | null =>
    value === null || TASK_TEMPLATE.test(value) ? value : value.replaceAll('{{', '{{"{{"}}')
  const entries = Object.entries(environment).map(([name, value]) => [name, literal(value)] as const)
  return { ...service, environment: Object.fromEntries(entries) }
}

/** Under Compose, other containers find one by its `hostname` too. */
function withHostnameAlias(service: ServiceModel, name: string): ServiceModel {
  const { hostname = name, network_mode: mode = 'default', networks = {} } = service
  if (hostname === name || !/^[\w.-]+$/.test(hostname) || mode !== 'default') return service
  const joined = Object.entries(Object.keys(networks).length === 0 ? { default: {} } : networks)
  const aliased = joined.map(([key, attachment]: [string, { readonly aliases?: readonly string[] }]) => {
    const aliases = [...new Set([...(attachment.aliases ?? []), hostname])]
    return [key, { ...attachment, aliases }] as const
  })
  return { ...service, networks: Object.fromEntries(aliased) }
}

/** The only port of `expose` is the default of a host name's port, as the only one of `ports` is. */
function withHttpPort(service: ServiceModel): ServiceModel {
  const { [HTTP_KEY]: http, ports = [], expose = [], deploy } = service
  const [only = '', ...others] = new Set(expose.map(port => port.replace(/\/tcp$/, '')))
  const isGiven = http?.port !== undefined || deploy?.labels?.['shoal.http.port'] !== undefined || ports.length > 0
  if (http === undefined || isGiven || others.length > 0 || !/^\d+$/.test(only)) return service
  return { ...service, [HTTP_KEY]: { ...http, port: only } }
}

/**
 * Whether a new task should start before the old one stops: it answers requests, and the two would share nothing.
 * Workers and schedulers that nobody calls gain nothing by it, and may rely on being alone.
 */
function mayOverlap(service: ServiceModel, isCalled: boolean): boolean {
  const { ports = [], expose = [], volumes = [], devices = [], deploy, network_mode: mode = 'default' } = service
  const hasHost = service[HTTP_KEY] !== undefined || Object.keys(deploy?.labels ?? {}).some(isHttpLabel)
  const writes = volumes.some(
    ({ type, source = '', read_only: isReadOnly }) => source !== '' && type !== 'image' && isReadOnly !== true,
  )
  const holdsHost = mode !== 'default' || devices.length > 0 || ports.some(port => port.mode === 'host')
  const isJob = deploy?.mode?.endsWith('-job') === true || service.restart === 'no'
  // A node may have no room for a second reservation.
  const reserves = deploy?.resources?.reservations !== undefined || service.mem_reservation !== undefined
  const serves = hasHost || isCalled || ports.length > 0 || expose.length > 0
  return serves && !writes && !holdsHost && !isJob && !reserves && service.gpus === undefined
}

function isHttpLabel(label: string): boolean {
  return label === 'shoal.http' || label.startsWith('shoal.http.')
}

function withStartFirst(service: ServiceModel): ServiceModel {
  const { update_config: update, rollback_config: rollback } = service.deploy ?? {}
  const order = update?.order ?? 'start-first'
  return {
    ...service,
    deploy: { ...service.deploy, update_config: { order, ...update }, rollback_config: { order, ...rollback } },
  }
}
