/** Specs of a service in its three forms: running in Docker, parked in Docker, running in Shoal. Pure. */
import type { Mount } from '../../../api/engine/engine-json.ts'
import type { EndpointPortConfig, Service, ServiceSpec } from '../../../api/engine/swarm-json.ts'
import { literalEntry } from '../../../api/engine/secret-address.ts'
import type { SavedService } from '../move-record.ts'
import type { ClusterState } from '../survey.ts'

/** No node has this id, so a service with this constraint has no tasks; global services cannot be scaled to 0. */
const PARKED = 'node.id==moved-to-shoal'
/** Label of a service that has returned to Docker: the constraints that keep it with its data there, as JSON. */
const PINS_LABEL = 'shoal.adopt.constraints'
const DOCKER_SOCKETS = ['/var/run/docker.sock', '/run/docker.sock']

export function constraintsOf(spec: ServiceSpec): readonly string[] {
  return spec.TaskTemplate?.Placement?.Constraints ?? []
}

export function mountsOf(spec: ServiceSpec): readonly Mount[] {
  return spec.TaskTemplate?.ContainerSpec?.Mounts ?? []
}

export function isDockerSocket({ Type, Source = '' }: Mount): boolean {
  return Type === 'bind' && DOCKER_SOCKETS.includes(Source)
}

export function isJob({ Mode }: ServiceSpec): boolean {
  return (Mode?.ReplicatedJob ?? Mode?.GlobalJob ?? undefined) !== undefined
}

export function isParked(spec: ServiceSpec): boolean {
  return constraintsOf(spec).includes(PARKED)
}

/** The ports of a service, with the numbers that the swarm chose where the spec has none. */
export function publishedPorts({ Spec, Endpoint }: Service): readonly EndpointPortConfig[] {
  const ports = Spec?.EndpointSpec?.Ports ?? []
  const chosen = (Endpoint?.Ports ?? []).filter(
    ({ PublishedPort, Protocol }) =>
      !ports.some(port => port.PublishedPort === PublishedPort && port.Protocol === Protocol),
  )
  return ports.map(port => {
    if ((port.PublishedPort ?? 0) !== 0) return port
    const at = chosen.findIndex(each => each.TargetPort === port.TargetPort && each.Protocol === port.Protocol)
    return at < 0 ? port : { ...port, ...chosen.splice(at, 1)[0] }
  })
}

/**
 * Parks a service: removes its tasks and ports, but keeps it for its secrets and registry credentials, which the API
 * does not return.
 */
export function parked(spec: ServiceSpec): ServiceSpec {
  return withConstraints(withReplicasAndPorts(spec, 0, []), [PARKED])
}

export function unparked(spec: ServiceSpec, { replicas, ports }: SavedService): ServiceSpec {
  if (!isParked(spec)) return spec
  const constraints = constraintsOf(spec).filter(each => each !== PARKED)
  return replaceConstraints(withReplicasAndPorts(spec, replicas, ports), constraints)
}

export function withConstraints(spec: ServiceSpec, more: readonly string[]): ServiceSpec {
  return more.length === 0 ? spec : replaceConstraints(spec, [...new Set([...constraintsOf(spec), ...more])])
}

/** Adds constraints for Docker, which has no sticky volumes, and records them so that the next move drops them. */
export function withPins(spec: ServiceSpec, pins: readonly string[]): ServiceSpec {
  if (pins.length === 0) return spec
  return { ...withConstraints(spec, pins), Labels: { ...spec.Labels, [PINS_LABEL]: JSON.stringify(pins) } }
}

export function withoutPins(spec: ServiceSpec): ServiceSpec {
  const { [PINS_LABEL]: pins, ...Labels } = spec.Labels ?? {}
  if (pins === undefined) return spec
  const userConstraints = constraintsOf(spec).filter(constraint => !pins.includes(JSON.stringify(constraint)))
  return { ...replaceConstraints(spec, userConstraints), Labels }
}

export interface Translation {
  readonly docker: ClusterState
  readonly shoal: ClusterState
  readonly image: string
  readonly shoalSocket: string
}

/**
 * Translates a Docker service's spec for Shoal. Network and node ids become names, and secret and config ids those of
 * Shoal's objects with the same names. The image and mounts of Docker's socket are replaced too.
 */
export function forShoal(spec: ServiceSpec, { docker, shoal, image, shoalSocket }: Translation): ServiceSpec {
  const { Networks: legacyNetworks, ...rest } = spec
  const container = spec.TaskTemplate?.ContainerSpec ?? {}
  const constraints = constraintsOf(spec).map(constraint => {
    const [, operator = '', id] = /^\s*node\.id\s*([=!]=)\s*(\S+)\s*$/i.exec(constraint) ?? []
    const hostname = docker.nodes.find(({ ID }) => ID === id)?.Description?.Hostname
    return hostname === undefined ? constraint : `node.hostname${operator}${hostname}`
  })
  const TaskTemplate = {
    ...spec.TaskTemplate,
    Networks: (spec.TaskTemplate?.Networks ?? legacyNetworks ?? []).map(attachment => ({
      ...attachment,
      Target: docker.networks.find(({ Id }) => Id === attachment.Target)?.Name ?? attachment.Target ?? '',
    })),
    ContainerSpec: {
      ...container,
      Image: image,
      ...(container.Env && { Env: container.Env.map(literalEntry) }),
      // Mount Shoal's socket instead: through Docker's, a proxy or agent would see only the parked services.
      Mounts: mountsOf(spec).map(mount => (isDockerSocket(mount) ? { ...mount, Source: shoalSocket } : mount)),
      Secrets: (container.Secrets ?? []).map(secret => ({
        ...secret,
        SecretID: shoal.secrets.find(({ Spec }) => Spec?.Name === secret.SecretName)?.ID ?? '',
      })),
      Configs: (container.Configs ?? []).map(config => ({
        ...config,
        ConfigID: shoal.configs.find(({ Spec }) => Spec?.Name === config.ConfigName)?.ID ?? '',
      })),
    },
  }
  return replaceConstraints({ ...rest, TaskTemplate }, constraints)
}

export function withReplicasAndPorts(
  spec: ServiceSpec,
  replicas: number | undefined,
  ports: readonly EndpointPortConfig[],
): ServiceSpec {
  const isReplicated = replicas !== undefined && (spec.Mode?.Replicated ?? undefined) !== undefined
  return {
    ...spec,
    ...(isReplicated ? { Mode: { Replicated: { Replicas: replicas } } } : {}),
    EndpointSpec: { ...spec.EndpointSpec, Ports: ports },
  }
}

function replaceConstraints(spec: ServiceSpec, Constraints: readonly string[]): ServiceSpec {
  const Placement = { ...spec.TaskTemplate?.Placement, Constraints }
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement } }
}
