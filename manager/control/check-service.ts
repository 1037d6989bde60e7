import { ShoalError } from '../../src/base/errors.ts'
import type {
  ConfigReference,
  NetworkAttachmentConfig,
  PortConfig,
  SecretReference,
  ServiceSpec,
} from '../../src/api/generated/specs.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { blobNameOf } from '../store/blob-versions.ts'
import type { StoreView } from '../store/object-store.ts'

/** Every node holds two sockets for each, and rewrites its rules with each change. */
const MESH_PORTS_MAX = 2_000
/** Node-local networks every host has; see D-130. */
const PREDEFINED_NETWORKS = new Set(['host', 'bridge', 'none'])

/**
 * Checks a service spec against the store: its ports, networks, secrets and configs. Error texts are Docker's.
 * @param serviceId the service being updated, or '' for a new one
 * @returns the spec with every network given by id
 */
export function checkService(view: StoreView, spec: ServiceSpec, serviceId: string): ServiceSpec {
  checkPorts(view, spec, serviceId)
  checkReferences(view, spec)
  const resolve = (config: NetworkAttachmentConfig): NetworkAttachmentConfig => ({
    ...config,
    target: resolveNetwork(view, config.target),
  })
  const networks = spec.networks.map(resolve)
  return spec.task === undefined
    ? { ...spec, networks }
    : { ...spec, networks, task: { ...spec.task, networks: spec.task.networks.map(resolve) } }
}

function checkPorts(view: StoreView, spec: ServiceSpec, serviceId: string): void {
  const wanted = (spec.endpoint?.ports ?? []).filter(port => port.publishedPort !== 0)
  if (
    spec.endpoint?.ports.some(port => port.publishMode === 'ingress') &&
    !view.list('network').some(network => network.spec?.ingress === true)
  ) {
    throw new ShoalError(
      'failed-precondition',
      'no-ingress-network',
      'service needs ingress network, but no ingress network is present',
    )
  }
  checkPortCount(view, spec, serviceId)
  if (wanted.length === 0) return
  for (const other of view.list('service')) {
    if (other.id === serviceId) continue
    const taken = [...(other.spec?.endpoint?.ports ?? []), ...(other.endpoint?.ports ?? [])]
    for (const port of wanted) {
      const clash = taken.find(held => doClash(port, held))
      if (clash === undefined) continue
      const how = clash.publishMode === 'host' ? 'as a host-published port' : 'as an ingress port'
      throw new ShoalError(
        'invalid-argument',
        'port-in-use',
        `port '${port.publishedPort}' is already in use by service '${other.spec?.annotations?.name ?? ''}' ` +
          `(${other.id}) ${how}`,
      )
    }
  }
}

function checkPortCount(view: StoreView, spec: ServiceSpec, serviceId: string): void {
  const countOf = (each: ServiceSpec | undefined): number =>
    each?.endpoint?.ports.filter(port => port.publishMode === 'ingress').length ?? 0
  const added = countOf(spec) - countOf(view.get('service', serviceId)?.spec)
  const total = added <= 0 ? 0 : view.list('service').reduce((sum, service) => sum + countOf(service.spec), added)
  if (total > MESH_PORTS_MAX)
    throw invalidSpec(
      `the routing mesh would have ${total} published ports, and takes ${MESH_PORTS_MAX}; ` +
        'a service with a large range of ports belongs on the host network',
    )
}

/** Two services may publish the same host-mode port: the scheduler keeps them on different nodes. */
function doClash(a: PortConfig, b: PortConfig): boolean {
  return (
    a.publishedPort === b.publishedPort &&
    a.protocol === b.protocol &&
    !(a.publishMode === 'host' && b.publishMode === 'host')
  )
}

function resolveNetwork(view: StoreView, target: string): string {
  const network = view.get('network', target) ?? view.findByName('network', target)
  if (network?.spec?.ingress === true) {
    throw new ShoalError(
      'invalid-argument',
      'ingress-network',
      `Service cannot be explicitly attached to the ingress network "${network.spec.annotations?.name ?? ''}"`,
    )
  }
  if (network !== undefined) return network.id
  if (PREDEFINED_NETWORKS.has(target)) return target
  const found = view.list('network').filter(candidate => target !== '' && candidate.id.startsWith(target))
  if (found.length === 1 && found[0] !== undefined) return found[0].id
  throw new ShoalError('not-found', 'object-not-found', `network ${target} not found`)
}

function checkReferences(view: StoreView, spec: ServiceSpec): void {
  const container = spec.task?.container
  failOnMissing(
    'secret',
    (container?.secrets ?? [])
      .filter(reference => !isSecretThere(view, reference))
      .map(reference => reference.secretName),
  )
  failOnMissing(
    'config',
    (container?.configs ?? [])
      .filter(reference => !isConfigThere(view, reference))
      .map(reference => reference.configName),
  )
}

/**
 * Whether the referenced secret exists. Id and name must match the same object, or a new secret of the old name would
 * be used instead.
 */
function isSecretThere(view: StoreView, reference: SecretReference): boolean {
  const secret = view.get('secret', reference.secretId)
  return secret !== undefined && blobNameOf(secret) === reference.secretName
}

function isConfigThere(view: StoreView, reference: ConfigReference): boolean {
  const config = view.get('config', reference.configId)
  return config !== undefined && blobNameOf(config) === reference.configName
}

function failOnMissing(kind: 'secret' | 'config', names: readonly string[]): void {
  if (names.length === 0) return
  throw new ShoalError(
    'invalid-argument',
    'reference-not-found',
    `${kind}${names.length === 1 ? '' : 's'} not found: ${names.join(', ')}`,
  )
}
