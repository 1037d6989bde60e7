import { make } from '../../src/api/codec/codec.ts'
import { addedPowers, allowedPowers } from '../../src/api/swarm/host/host-powers.ts'
import { hostSettingsToJson } from '../../src/api/swarm/host/host-settings.ts'
import { ownerIn } from '../../src/api/swarm/host/sidecars.ts'
import { isPredefinedNetwork } from '../../src/api/swarm/predefined-networks.ts'
import type { HostSettings, NetworkAttachmentConfig, ServiceSpec } from '../../src/api/generated/specs.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { StoreView } from '../store/object-store.ts'

/**
 * Keeps the service's host settings if the new spec omits them, because Docker's clients do not know the field. Empty
 * settings remove them (D-975).
 * @param before the current spec of the service
 */
export function withHostSettings(spec: ServiceSpec, before?: ServiceSpec): ServiceSpec {
  const { task } = spec
  if (task?.container === undefined) return spec
  const { host: asked, ...container } = task.container
  const host = asked ?? before?.task?.container?.host
  if (host === undefined) return spec
  if (Object.keys(hostSettingsToJson(host)).length === 0) return { ...spec, task: { ...task, container } }
  return { ...spec, task: { ...task, container: { ...container, host }, networks: networksOf(task.networks, host) } }
}

/** A stored spec for an update that restores it. If it had no host settings, it must ask to remove the present ones. */
export function withOwnHostSettings(spec: ServiceSpec, present: ServiceSpec | undefined): ServiceSpec {
  const { task } = spec
  if (task?.container === undefined || task.container.host || !present?.task?.container?.host) return spec
  return { ...spec, task: { ...task, container: { ...task.container, host: make('HostSettings', {}) } } }
}

/** Applies network mode and aliases to the list of networks, which all other code reads. */
function networksOf(
  networks: readonly NetworkAttachmentConfig[],
  { networkMode, aliases: more }: HostSettings,
): readonly NetworkAttachmentConfig[] {
  // A sidecar has no network but its owner's, whichever version of Shoal places or runs it.
  const target = ownerIn(networkMode) === undefined ? networkMode : 'none'
  if (target !== '') return [{ target, aliases: [], addresses: [], driverOptions: {} }]
  if (more.length === 0) return networks
  return networks.map(network =>
    isPredefinedNetwork(network.target)
      ? network
      : { ...network, aliases: [...new Set([...network.aliases, ...more])] },
  )
}

/**
 * Rejects host privileges ("powers") that the cluster does not allow, unless the service already has them (D-976).
 * @throws ShoalError `power-not-allowed` (permission-denied)
 */
export function checkPowers(view: StoreView, spec: ServiceSpec, before?: ServiceSpec): void {
  const asked = addedPowers(spec.task?.container?.host, before?.task?.container?.host)
  if (asked.length === 0) return
  const allowed = allowedPowers(view.cluster())
  const refused = asked.filter(({ power }) => !allowed.has(power))
  if (refused.length === 0) return
  const wanted = [...new Set([...allowed, ...refused.map(({ power }) => power)])]
  throw new ShoalError(
    'permission-denied',
    'power-not-allowed',
    `service ${spec.annotations?.name ?? ''}: this cluster does not let services have ` +
      `"${refused.map(({ setting }) => setting).join('", "')}", which gives power over their hosts; if you trust all ` +
      `users that can create services, allow it: shoal swarm update --allow ${wanted.join(',')}`,
  )
}
