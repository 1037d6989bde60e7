/** What a deployer's service may name: networks, secrets, configs, volumes, images, host names and other services. */
import { parseReference, splitRepository } from '../../../src/api/engine/image-reference.ts'
import type { Service } from '../../../src/api/generated/objects.ts'
import type { Mount, ServiceSpec } from '../../../src/api/generated/specs.ts'
import { wildcardOver } from '../../../src/api/swarm/http/certificate-names.ts'
import type { HttpRoute } from '../../../src/api/swarm/http/http-route.ts'
import { takesFromLabel } from '../../../src/api/swarm/http/route-conflicts.ts'
import { secretsOf } from '../../../src/api/swarm/http/route-parts.ts'
import { BACKUPS_FOR, isInScope, scopeIn } from '../../../src/api/swarm/stack-scope.ts'
import { nameInStack, STACK_LABEL, stackOf } from '../../../src/api/swarm/stack.ts'
import { imagesOfTask } from '../../../src/api/swarm/task-images.ts'
import { BACKUP_LABEL, volumeName } from '../../../src/api/swarm/volume/volume-labels.ts'
import { isNamedBy } from '../../../src/api/swarm/volume/sticky-mounts.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { resolveImage, tryParseReference } from '../../store/image-catalog.ts'
import { checkImageUse } from '../../store/image-use.ts'
import type { StoreView } from '../../store/object-store.ts'
import { backupSecretName } from '../../store/volume-records.ts'
import type { Ownership } from './ownership.ts'

/** The template fields allowed in volume names. Other fields could expand to any name. */
const NAME_TEMPLATE = /\{\{ *\.(Task\.(Slot|ID)|Node\.(Hostname|ID)) *\}\}/g
const LOOPBACK = /^(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])(:\d+)?$/

export interface ServiceChange {
  readonly spec: ServiceSpec
  readonly before: ServiceSpec | undefined
  /** The registry credentials in the request. */
  readonly logins: ReadonlySet<string>
}

/** One message for each reference to an object outside the deployer's stacks. */
export function serviceFaults(ownership: Ownership, change: ServiceChange): readonly string[] {
  const { spec } = change
  const { labels = {}, mounts = [] } = spec.task?.container ?? {}
  return [
    ...((labels[STACK_LABEL] ?? ownership.stack) === ownership.stack
      ? []
      : ['its containers have the label of another stack']),
    ...blobFaults(ownership, spec),
    ...networkFaults(ownership, change),
    ...mounts.flatMap(mount => volumeFault(ownership, mount) ?? []),
    ...backupFaults(ownership, spec),
    ...imagesOfTask(spec.task).flatMap(image => imageFault(ownership, image, change) ?? []),
    ...routeFaults(ownership, spec),
  ]
}

function blobFaults(ownership: Ownership, { task }: ServiceSpec): readonly string[] {
  const { secrets = [], configs = [] } = task?.container ?? {}
  const references = [
    ...secrets.map(({ secretId, secretName }) => ['secret', secretId, secretName] as const),
    ...configs.map(({ configId, configName }) => ['config', configId, configName] as const),
  ]
  return references.flatMap(([kind, id, name]) =>
    ownership.mayUse(ownership.view.get(kind, id))
      ? []
      : `the ${kind} ${name} is not this stack's; ${ownership.sharingHint}`,
  )
}

function networkFaults(ownership: Ownership, { spec, before }: ServiceChange): readonly string[] {
  const { name = '', labels = {} } = spec.annotations ?? {}
  const { hostname = '' } = spec.task?.container ?? {}
  return attachmentsOf(spec).flatMap(({ target, aliases, addresses, driverOptions }) => {
    const network = ownership.view.get('network', target)
    const shown = `the network ${network?.spec?.annotations?.name ?? target}`
    if (target === 'none' || ownership.isOwn(network)) return []
    if (network === undefined) return `${shown} needs an admin`
    // A service may stay on a network that it already uses. Network labels are immutable, so an admin shares an
    // existing network by attaching the service once.
    if (!ownership.mayUse(network) && !attachmentsOf(before).some(other => other.target === target))
      return (
        `${shown} is not this stack's; an admin can deploy the service once, ` +
        `or create it with ${ownership.sharingLabelText}`
      )
    // On a shared network, the service's aliases and addresses could hijack connections to other services.
    const short = nameInStack(ownership.stack, name)
    const taken = ownership.foreignServices.flatMap(service => namesOn(service, target))
    const alias = [...aliases, hostname].find(each => each !== '' && each !== name && each !== short)
    if (alias !== undefined) return `on ${shown}, which is shared, it cannot have the name ${alias}`
    if ([...aliases, hostname].includes(short) && taken.includes(short.toLowerCase()))
      return `another service has the name ${short} on ${shown}; rename this one`
    const isPlain = addresses.length + Object.keys(driverOptions).length === 0 && !('shoal.reaches' in labels)
    return isPlain ? [] : `on ${shown}, which is shared, addresses, options and shoal.reaches need an admin`
  })
}

export function attachmentsOf(spec: ServiceSpec | undefined): ServiceSpec['networks'] {
  return [...(spec?.networks ?? []), ...(spec?.task?.networks ?? [])]
}

function namesOn({ spec }: Service, networkId: string): readonly string[] {
  return attachmentsOf(spec)
    .flatMap(({ target, aliases }) => (target === networkId ? [spec?.annotations?.name ?? '', ...aliases] : []))
    .map(name => name.toLowerCase())
}

function volumeFault(ownership: Ownership, mount: Mount): string | undefined {
  const { type, source } = mount
  if (type !== 'volume' || source === '') return undefined
  if (source.replace(NAME_TEMPLATE, '').includes('{{'))
    return `the name of the volume ${source} may have only .Task.Slot, .Task.ID, .Node.Hostname and .Node.ID`
  const [head = ''] = source.split('{{')
  const fault = ownership.nameFault(head, head !== source)
  if (fault !== undefined) return `the name of the volume ${source} ${fault}`
  const isMounted = ownership.foreignServices.some(({ spec }) =>
    spec?.task?.container?.mounts.some(other => isNamedBy(other, source) || isNamedBy(mount, other.source)),
  )
  const wasMounted = ownership.view
    .list('volume')
    .filter(volume => isNamedBy(mount, volumeName(volume)))
    .some(
      ({ users, spec }) =>
        !ownership.ownsStack(spec?.stack ?? ownership.stack) ||
        users.some(({ service }) => !ownership.ownsService(service)),
    )
  return isMounted || wasMounted ? `the volume ${source} is used by a service of somebody else, or was` : undefined
}

/** Backups need an admin's secret, because repository settings name paths and commands on the nodes. */
function backupFaults(ownership: Ownership, spec: ServiceSpec): readonly string[] {
  return backupLabelsOf(spec).flatMap(label => {
    const secret = ownership.view.findByName('secret', backupSecretName(ownership.view, label, ownership.stack))
    const isOffered =
      isInScope(scopeIn(secret?.spec?.annotations, BACKUPS_FOR), ownership.stack) && !ownership.isOwn(secret)
    return isOffered ? [] : `backups need an admin's secret ${label} with the label ${BACKUPS_FOR}=${ownership.stack}`
  })
}

function backupLabelsOf(spec: ServiceSpec | undefined): readonly string[] {
  const layers = [spec?.annotations, ...(spec?.task?.container?.mounts ?? []).map(({ volume }) => volume)]
  return layers.flatMap(layer => layer?.labels[BACKUP_LABEL]?.trim() || [])
}

/** Whether backups read their settings from a secret of this name, or would if it existed. */
export function isBackupSecret(view: StoreView, name: string): boolean {
  const uses = [
    ...view
      .list('service')
      .flatMap(({ spec }) => backupLabelsOf(spec).map(label => [label, stackOf(spec?.annotations)] as const)),
    ...view.list('volume').map(({ spec }) => [spec?.annotations?.labels[BACKUP_LABEL], spec?.backupStack] as const),
  ]
  return uses.some(([label = '', stack]) =>
    [label.trim(), `${stack}_${label.trim()}`].some(each => each.toLowerCase() === name.toLowerCase()),
  )
}

/** Rejects other stacks' private images, which a node would run from its cache without a registry login. */
function imageFault(ownership: Ownership, image: string, { spec, before, logins }: ServiceChange): string | undefined {
  if (imagesOfTask(before?.task).includes(image)) return undefined
  try {
    checkImageUse(ownership.view, ownership.view.hooks, ownership.stack, image)
  } catch (error) {
    return messageOf(error)
  }
  const { repository } = parseReference(image)
  if (resolveImage(ownership.view, image) !== undefined) return undefined
  if (usesRepository(before, repository)) return undefined
  const { registryAuth = '' } = spec.task?.container ?? {}
  if (registryAuth !== '' && !logins.has(registryAuth))
    return `its stored login is not for ${repository}; send one with --with-registry-auth`
  const isLocal = LOOPBACK.test(splitRepository(repository).domain)
  const isPrivate = ownership.foreignServices.some(
    other =>
      (isLocal || !!other.spec?.task?.container?.registryAuth) &&
      usesRepository(other.spec, repository) &&
      !ownership.mayUse(other),
  )
  return isPrivate
    ? `${repository} is the ${isLocal ? 'local' : 'private'} image of another service; ${ownership.sharingHint}`
    : undefined
}

function usesRepository(spec: ServiceSpec | undefined, repository: string): boolean {
  return imagesOfTask(spec?.task).some(image => tryParseReference(image)?.repository === repository)
}

/** One message for each way in which a service's routes would receive other stacks' requests or use their secrets. */
function routeFaults(ownership: Ownership, spec: ServiceSpec): readonly string[] {
  const read = ownership.routes.read(spec)
  // Reject labels that the ingress cannot parse, because a Traefik in the cluster might still act on them.
  if (typeof read === 'string') return [read]
  const takesFrom = takesFromLabel(spec.annotations?.labels ?? {})
  const { routes } = read
  return [
    ...read.unsupported.map(({ text }) => text),
    ...hostFaults(ownership, routes),
    ...routes
      .flatMap(secretsOf)
      .filter(name => !ownership.mayUse(ownership.view.findByName('secret', name)))
      .map(name => `the secret ${name} is not this stack's; ${ownership.sharingHint}`),
    ...routes
      .flatMap(forwardAuthHosts)
      .filter(host => !ownership.mayUse(resolveService(ownership, host)))
      .map(host => `forward authentication must ask a service of this stack or a shared one, which ${host} is not`),
    ...(takesFrom === undefined || ownership.ownsService(takesFrom)
      ? []
      : [`${takesFrom} is not a service of this stack`]),
  ]
}

function hostFaults(ownership: Ownership, routes: readonly HttpRoute[]): readonly string[] {
  if (routes.length === 0) return []
  const taken = ownership.foreignServices.flatMap(service =>
    ownership.mayUse(service) ? [] : ownership.routes.of(service),
  )
  return routes
    .filter(({ host }) =>
      taken.some(
        other => other.host === host || other.host === wildcardOver(host) || wildcardOver(other.host) === host,
      ),
    )
    .map(({ host }) => `another service has the host name ${host}, or one that overlaps it; ${ownership.sharingHint}`)
}

function forwardAuthHosts({ middlewares, plain }: HttpRoute): readonly string[] {
  const steps = [...(middlewares.steps ?? []), ...(plain?.middlewares.steps ?? [])]
  return steps.flatMap(step => (step.kind === 'forwardAuth' ? new URL(step.address).hostname : []))
}

/** Resolves a service name as the ingress does: a service in the same stack takes precedence. */
function resolveService({ view, stack }: Ownership, name: string) {
  return view.findByName('service', `${stack}_${name}`) ?? view.findByName('service', name)
}
