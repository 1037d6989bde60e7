/** Why a group of services cannot move, each with its remedy. Pure. */
import type { Network } from '../../../api/engine/engine-json.ts'
import { GPU_REMEDY, gpuIdIn } from '../../../api/engine/gpu-names.ts'
import { missingLogDriver } from '../../../api/engine/log-drivers.ts'
import { isGpuKind } from '../../../api/swarm/host/gpus.ts'
import { hasOwnData, type HostState, type Survey } from '../survey.ts'
import { containerName, SERVICE_ID_LABEL, volumePlaceholders, type PlannedService } from './service-needs.ts'
import { constraintsOf, mountsOf } from './service-specs.ts'

/** Label of a secret in Shoal: the id of the Docker secret that its data came from. */
export const SOURCE_LABEL = 'shoal.adopt.source'
const STABLE_PLACEHOLDERS = ['.Service.Name', '.Node.Hostname', '.Task.Slot']

export function findObstacles(services: readonly PlannedService[], survey: Survey): readonly string[] {
  const all = [
    ...services.flatMap(service =>
      [...unsupported(service), ...missingOnNodes(service, survey), ...conflicts(service, survey)].map(
        text => `service ${service.name} ${text}`,
      ),
    ),
    ...services.flatMap(({ networks }) => networks).flatMap(network => networkObstacle(network, survey) ?? []),
    ...survey.hosts.flatMap(host => [...hostObstacles(services, host)]),
  ]
  return [...new Set(all)]
}

/** Undefined for a network that can be created in Shoal, or is there. */
export function networkObstacle({ Name = '', Driver = '' }: Network, { shoal }: Survey): string | undefined {
  if (Driver === 'overlay' || shoal?.networks.some(each => each.Name === Name) === true) return undefined
  return `network ${Name} has the driver ${Driver}, whose settings are on each host: create it in Shoal first`
}

function* unsupported({ spec, ports, nodes = [], replicas, isUpdating }: PlannedService): Iterable<string> {
  const { Runtime = 'container', LogDriver, ContainerSpec } = spec.TaskTemplate ?? {}
  if (isUpdating) yield 'is being updated: wait for the update, or roll it back'
  if (Runtime !== 'container' && Runtime !== '') yield `has the runtime ${Runtime}, which Shoal lacks: remove it`
  const logProblem = missingLogDriver(LogDriver?.Name ?? '')
  if (logProblem !== undefined) yield `cannot log in Shoal: ${logProblem}`
  if ((ContainerSpec?.Privileges?.CredentialSpec ?? undefined) !== undefined)
    yield 'has a credential spec, which is for Windows: remove it'
  if (ports.some(({ Protocol, PublishMode }) => Protocol === 'sctp' && PublishMode !== 'host'))
    yield 'publishes an SCTP port on the routing mesh: use mode=host'
  for (const { Type, Source = '' } of mountsOf(spec))
    if (Type === 'cluster' || Type === 'npipe') yield `mounts ${Source} of the type ${Type}: use a local or NFS volume`
  for (const placeholder of volumePlaceholders(spec)) {
    if (!STABLE_PLACEHOLDERS.includes(placeholder))
      yield `names a volume by {{${placeholder}}}, which may differ in Shoal: use ${STABLE_PLACEHOLDERS.join(', ')}`
    else if (placeholder === '.Task.Slot' && replicas !== undefined && nodes.length > 1)
      yield 'has a volume for each slot on several nodes, and slots cannot be pinned: use one service for each node'
  }
}

/**
 * Reports the engine labels and generic resources that the service needs and Shoal's nodes lack. They come from each
 * daemon's own configuration.
 */
function* missingOnNodes({ spec }: PlannedService, { docker, shoal }: Survey): Iterable<string> {
  const remedy = "which Shoal's nodes lack: copy it from dockerd's daemon.json to /etc/shoal/daemon.json on each"
  for (const constraint of constraintsOf(spec)) {
    const label = /^\s*engine\.labels\.(\S+?)\s*[=!]=/i.exec(constraint)?.[1]
    if (label === undefined) continue
    const isSame = docker.nodes.every(({ Description }) => {
      const inShoal = shoal?.nodes.find(node => node.Description?.Hostname === Description?.Hostname)
      return inShoal?.Description?.Engine?.Labels?.[label] === Description?.Engine?.Labels?.[label]
    })
    if (!isSame) yield `is placed by the engine label ${label}, ${remedy}`
  }
  const resources = (shoal?.nodes ?? []).flatMap(({ Description }) => Description?.Resources?.GenericResources ?? [])
  const offered = resources.map(each => (each.DiscreteResourceSpec ?? each.NamedResourceSpec)?.Kind)
  const hasGpus = resources.some(each => gpuIdIn(each.NamedResourceSpec?.Value) !== undefined)
  for (const each of spec.TaskTemplate?.Resources?.Reservations?.GenericResources ?? []) {
    const kind = (each.DiscreteResourceSpec ?? each.NamedResourceSpec)?.Kind ?? ''
    if (offered.includes(kind) || (isGpuKind(kind) && hasGpus)) continue
    yield isGpuKind(kind)
      ? `reserves the generic resource ${kind}, but Shoal's nodes have no GPUs: ${GPU_REMEDY}`
      : `reserves the generic resource ${kind}, ${remedy}`
  }
}

function* conflicts({ name, spec, ports, volumes }: PlannedService, survey: Survey): Iterable<string> {
  const { docker, shoal, records } = survey
  for (const record of records)
    for (const volume of volumes.filter(each => record.volumes.includes(each)))
      yield `uses the volume ${volume}, which has moved with ${record.stacks.join(', ')}: deploy it to Shoal instead`
  if (shoal === undefined) return
  for (const { Spec, Endpoint } of shoal.services) {
    if (Spec?.Name === name) yield 'exists in Shoal too: remove one of the two'
    else
      for (const { PublishedPort = 0, Protocol, PublishMode } of Endpoint?.Ports ?? [])
        if (PublishMode !== 'host' && ports.some(p => p.PublishedPort === PublishedPort && p.Protocol === Protocol))
          yield `publishes the port ${PublishedPort}, as ${Spec?.Name ?? ''} does in Shoal: change one of the two`
  }
  const { Secrets, Configs } = spec.TaskTemplate?.ContainerSpec ?? {}
  for (const { SecretID, SecretName = '' } of Secrets ?? []) {
    const source = shoal.secrets.find(({ Spec }) => Spec?.Name === SecretName)?.Spec?.Labels?.[SOURCE_LABEL]
    if (source !== undefined && source !== SecretID)
      yield `has a newer secret ${SecretName} than Shoal: remove Shoal's (shoal secret rm ${SecretName})`
  }
  for (const { ConfigID, ConfigName = '' } of Configs ?? []) {
    const inShoal = shoal.configs.find(({ Spec }) => Spec?.Name === ConfigName)
    if (inShoal !== undefined && inShoal.Spec?.Data !== docker.configs.find(({ ID }) => ID === ConfigID)?.Spec?.Data)
      yield `has another config ${ConfigName} than Shoal: remove Shoal's (shoal config rm ${ConfigName})`
  }
}

function* hostObstacles(services: readonly PlannedService[], { hostname, docker, shoal }: HostState): Iterable<string> {
  const names = services.flatMap(({ volumes }) => volumes)
  const networks = services.flatMap(service => service.networks.map(({ Name = '' }) => Name))
  for (const volume of docker.volumes) {
    const { Name = '', Driver = '' } = volume
    if (!names.includes(Name)) continue
    if (Driver !== 'local')
      yield `volume ${Name} belongs to the plugin ${Driver}: copy its data to a local or NFS volume`
    else if (hasOwnData(volume) && docker.info.SecurityOptions?.some(each => each.includes('name=userns')) === true)
      yield `volume ${Name} on ${hostname} has owners that userns-remap shifted: move this stack by hand`
  }
  for (const { Name = '' } of shoal?.volumes ?? [])
    if (names.includes(Name)) yield `volume ${Name} exists in Shoal on ${hostname} too: save and remove that one`
  for (const container of docker.containers) {
    if (services.some(({ id }) => id === container.Labels?.[SERVICE_ID_LABEL])) continue
    const used = [
      ...(container.Mounts ?? []).flatMap(({ Name = '' }) => (names.includes(Name) ? `volume ${Name}` : [])),
      ...networks.filter(name => name in (container.NetworkSettings?.Networks ?? {})).map(name => `network ${name}`),
    ]
    for (const thing of used)
      yield `container ${containerName(container)} on ${hostname} uses the ${thing} and does not move: stop it`
  }
}
