import { HTTP_KEY, httpLabels } from '../http-labels.ts'
import type { Named, Texts } from '../model-parts.ts'
import type { DependencyModel, ServiceModel } from '../model-service.ts'
import type { KeyPath } from '../model.ts'
import { tooLarge } from './budget.ts'
import { dotEnvText, sizeOfEnvText } from './env-text.ts'
import { serviceEnvironment, type Environment } from './environment.ts'
import type { FileSource } from './keys/file-keys.ts'
import type { ServiceSource } from './keys/service-keys.ts'
import { withPreviewEnvFiles } from './preview-env.ts'
import type { LoadScope } from './read-file.ts'

/** Limited because conversion is quadratic: each service scans all others for links and dependencies. */
const SERVICES_MAX = 1_000

const NAMESPACES = ['network_mode', 'ipc', 'pid', 'uts', 'cgroup'] as const
const STARTED: DependencyModel = { condition: 'service_started', required: true }

/** Removes services of inactive profiles, and reads environment files of the others. */
export function finishServices(
  scope: LoadScope,
  source: FileSource,
  clientEnv: Environment,
  profiles: ReadonlySet<string>,
): Named<ServiceModel> {
  const services = source.services ?? {}
  const isActive = (service: ServiceSource): boolean =>
    service.profiles === undefined ||
    service.profiles.length === 0 ||
    profiles.has('*') ||
    service.profiles.some(profile => profiles.has(profile))
  const active = Object.entries(services).filter(([, service]) => isActive(service))
  const known = new Set(Object.values(services).flatMap(service => service.profiles ?? []))
  const shown = [...known].map(name => name || '""').join(', ')
  if (active.length === 0 && known.size > 0)
    scope.faults.warn(
      scope.places.find(source, ['services']),
      ['services'],
      `all need a profile; choose among ${shown} with --profile or COMPOSE_PROFILES`,
    )
  for (const name of [...profiles].filter(profile => !known.has(profile) && !['', '*'].includes(profile))) {
    const others = known.size === 0 ? '' : `; there are ${shown}`
    scope.faults.warn(undefined, [], `no service has the profile "${name}"${others}`)
    if (active.length < Object.keys(services).length) scope.onOmitted?.({ kind: 'profile', name })
  }
  for (const [name, service] of Object.entries(services))
    if (!isActive(service)) scope.onOmitted?.({ kind: 'service', name })
  if (active.length > SERVICES_MAX)
    throw tooLarge(`the stack has more than ${SERVICES_MAX} services`, scope.places.find(source, ['services']))
  const finished = active.map(([name, service]) => [name, finishService(scope, name, service, clientEnv)] as const)
  const result = scope.places.withPositions(Object.fromEntries(finished), scope.places.of(services))
  for (const name of Object.keys(result)) checkReferences(scope, source, result, name)
  for (const name of Object.keys(result)) spendOnReferences(scope, source, result, name)
  for (const name of Object.keys(result)) checkHttpLabels(scope, result, name)
  checkDependencyCycles(scope, result)
  return result
}

/** Reports settings that are both in `x-shoal-http` and in labels. Header names are case-insensitive. */
function checkHttpLabels({ places, faults }: LoadScope, services: Named<ServiceModel>, name: string): void {
  const service = services[name] ?? {}
  const fullName = (label: string): string => (label === 'shoal.http' ? 'shoal.http.host' : label.toLowerCase())
  const given = new Map(Object.keys(service.deploy?.labels ?? {}).map(label => [fullName(label), label]))
  for (const label of httpLabels(service[HTTP_KEY])) {
    const same = given.get(fullName(label.name))
    if (same === undefined) continue
    const other = places.find(service, ['deploy', 'labels', same])
    const where = other === undefined ? '' : ` (${other.file}:${other.line})`
    faults.add(
      places.find(service, label.path),
      ['services', name, ...label.path],
      `deploy.labels has ${same} too${where}; leave one of them out`,
    )
  }
}

/** A dependency cycle would prevent all its services from starting. */
function checkDependencyCycles(scope: LoadScope, services: Named<ServiceModel>): void {
  const cycle = findCycle(
    Object.fromEntries(Object.entries(services).map(([name, { depends_on: on = {} }]) => [name, Object.keys(on)])),
  )
  const [first = '', second = ''] = cycle ?? []
  const path = ['services', first, 'depends_on', second]
  if (cycle !== undefined)
    scope.faults.add(
      scope.places.find({ services }, path),
      path,
      `the services wait for each other in a circle: ${cycle.join(' -> ')}`,
    )
}

function finishService(scope: LoadScope, name: string, service: ServiceSource, clientEnv: Environment): ServiceModel {
  const { env_file: _, profiles: __, extends: ___, label_file, ...rest } = service
  const { places, files, faults, budget, decrypted } = scope
  const keyPositions = places.of(service)
  const environment = serviceEnvironment(withPreviewEnvFiles(scope, name, service), clientEnv, scope.dialect, scope)
  for (const { path, required } of service.env_file ?? [])
    if (required === false && !files.exists(path))
      scope.onOmitted?.({ kind: 'env-file', name: files.displayPath(path), service: name })
  const fileLabels = (label_file ?? []).flatMap(path => {
    const text = files.text(path, faults, { path: ['services', name, 'label_file'] }) ?? ''
    const start = { file: files.displayPath(path), line: 1, column: 1 }
    budget.spend(sizeOfEnvText(text), 'label files', start)
    const lines = decrypted.lines(path, text, faults, (plain, report) =>
      dotEnvText(plain, {
        lookup: (label, earlierLabel) => budget.spendOnVariable(earlierLabel(label), start),
        report,
        warn: (line, message) => faults.warn({ ...start, line }, [], message),
      }),
    )
    return lines.map(({ name: label, value }) => [label, value ?? ''] as const)
  })
  for (const [key, value] of Object.entries(environment ?? {}))
    if (value !== service.environment?.[key]) decrypted.recordUse(['services', name, 'environment', key], value)
  for (const [key, value] of fileLabels) decrypted.recordUse(['services', name, 'labels', key], value)
  const labels = fileLabels.length === 0 ? rest.labels : { ...Object.fromEntries(fileLabels), ...rest.labels }
  const implied = scope.dialect === 'stack' ? {} : impliedDependencies(service)
  const dependencies = Object.keys(implied).length === 0 ? rest.depends_on : { ...implied, ...rest.depends_on }
  return places.withPositions(
    {
      ...rest,
      ...(dependencies === undefined
        ? {}
        : { depends_on: places.withPositions(dependencies, places.of(rest.depends_on ?? {})) }),
      ...(labels === undefined ? {} : { labels }),
      ...(environment && {
        environment: scope.places.withPositions(environment, scope.places.of(service.environment ?? {})),
      }),
    },
    keyPositions,
  )
}

/** Reports references to undefined objects. */
function checkReferences(scope: LoadScope, source: FileSource, services: Named<ServiceModel>, name: string): void {
  const service = services[name] ?? {}
  const reportMissing = (path: KeyPath, kind: string, target: string): void => {
    const full = ['services', name, ...path]
    const place = scope.places.find({ services }, full) ?? scope.places.find(source, full)
    scope.faults.add(place, full, `there is no ${kind} "${target}" in the files; it must be listed under "${kind}s"`)
  }
  for (const network of Object.keys(service.networks ?? {}))
    if (network !== 'default' && source.networks?.[network] === undefined)
      reportMissing(['networks', network], 'network', network)
  for (const [index, { type, source: volume }] of (service.volumes ?? []).entries())
    if (type === 'volume' && volume !== undefined && volume !== '' && source.volumes?.[volume] === undefined)
      reportMissing(['volumes', index], 'volume', volume)
  for (const kind of ['secrets', 'configs'] as const)
    for (const [index, { source: target }] of (service[kind] ?? []).entries())
      if (target !== undefined && source[kind]?.[target] === undefined)
        reportMissing([kind, index], kind.slice(0, -1), target)
  if (scope.dialect === 'stack') return
  for (const [other, { required }] of Object.entries(service.depends_on ?? {})) {
    if (services[other] !== undefined || required === false) continue
    const path = ['services', name, 'depends_on', other]
    const isDisabledByProfile = source.services?.[other] !== undefined
    const reason = isDisabledByProfile
      ? `the profiles of "${other}" are not active`
      : `there is no service "${other}" in the files`
    scope.faults.add(scope.places.find({ services }, path), path, reason)
  }
}

/**
 * Counts what a service's spec repeats against the stack's size limits: the whole definition of each volume, and the
 * names of networks, secrets and configs.
 */
function spendOnReferences(scope: LoadScope, source: FileSource, services: Named<ServiceModel>, name: string): void {
  const { volumes = [], networks = { default: {} }, secrets = [], configs = [] } = services[name] ?? {}
  const repeated = [
    ...volumes.map(mount => source.volumes?.[mount.source ?? '']),
    ...Object.keys(networks).flatMap(network => [name, source.networks?.[network]?.name]),
    ...secrets.map(use => source.secrets?.[use.source ?? '']?.name),
    ...configs.map(use => source.configs?.[use.source ?? '']?.name),
  ]
  scope.budget.spendOn(repeated, 'volumes, networks, secrets and configs', scope.places.find(services, [name]))
}

/** Finds a cycle, and returns its names with the first repeated at the end; undefined without one. */
function findCycle(next: Named<Texts>): Texts | undefined {
  const done = new Set<string>()
  for (const start of Object.keys(next)) {
    /** Depth-first path from `start`, with the remaining edges of each name. */
    const trail = [{ name: start, rest: (next[start] ?? []).values() }]
    const positions = new Map([[start, 0]])
    for (let last = trail.at(-1); last !== undefined; last = trail.at(-1)) {
      const name = done.has(last.name) ? undefined : last.rest.next().value
      if (name === undefined) {
        done.add(last.name)
        positions.delete(last.name)
        trail.pop()
        continue
      }
      const at = positions.get(name)
      if (at !== undefined) return [...trail.slice(at).map(each => each.name), name]
      positions.set(name, trail.length)
      trail.push({ name, rest: (next[name] ?? []).values() })
    }
  }
  return undefined
}

/** The implicit `depends_on` entries for services named in `links`, `volumes_from` or a shared namespace. */
function impliedDependencies(service: ServiceModel): Named<DependencyModel> {
  const sources = (service.volumes_from ?? []).filter(from => !from.startsWith('container:'))
  const shared = NAMESPACES.flatMap(key => /^service:(.+)$/.exec(service[key] ?? '')?.[1] ?? [])
  const implied = new Map(sources.map(from => [serviceOf(from), STARTED]))
  for (const from of [...(service.links ?? []), ...shared]) implied.set(serviceOf(from), { ...STARTED, restart: true })
  return Object.fromEntries(implied)
}

const serviceOf = (reference: string): string => reference.split(':')[0] ?? ''
