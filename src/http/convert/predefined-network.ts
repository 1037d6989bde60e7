import type { Network } from '../../api/engine/engine-json.ts'
import type { NetworkAttachmentConfig, ServiceSpec } from '../../api/generated/specs.ts'

const PREDEFINED: readonly string[] = ['bridge', 'host', 'none']
const WHOLE_ID = /^[0-9a-f]{64}$/

/** Networks that exist on every host. */
export function isPredefined({ Name = '' }: Network): boolean {
  return PREDEFINED.includes(Name)
}

/**
 * Predefined networks have a different id on each host. For the swarm they are one network, whose id is its name
 * (D-130).
 */
export function asSwarmNetwork(network: Network): Network {
  return {
    ...network,
    Id: network.Name ?? '',
    Scope: 'swarm',
    Containers: null,
    Labels: { 'com.docker.swarm.predefined': 'true' },
  }
}

/**
 * Replaces this host's ids of predefined networks by their names.
 * @param hostNetworks the networks of this host
 */
export function withNamedNetworks(spec: ServiceSpec, hostNetworks: readonly Network[]): ServiceSpec {
  const names = new Map(hostNetworks.filter(isPredefined).map(({ Id, Name }) => [Id, Name]))
  const named = (configs: readonly NetworkAttachmentConfig[]): readonly NetworkAttachmentConfig[] =>
    configs.map(config => ({ ...config, target: names.get(config.target) ?? config.target }))
  return {
    ...spec,
    networks: named(spec.networks),
    ...(spec.task === undefined ? {} : { task: { ...spec.task, networks: named(spec.task.networks) } }),
  }
}

/** Whether the spec may refer to a predefined network by this host's id. */
export function hasHostId(spec: ServiceSpec): boolean {
  return [...spec.networks, ...(spec.task?.networks ?? [])].some(({ target }) => WHOLE_ID.test(target))
}
