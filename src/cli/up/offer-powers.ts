/** Asks an admin whether the cluster may allow the host privileges that a project needs. */
import { make } from '../../api/codec/codec.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import type { HostSettings } from '../../api/generated/specs.ts'
import {
  ALLOWED_POWERS,
  addedPowers,
  powersOf,
  type AskedPower,
  type HostPower,
} from '../../api/swarm/host/host-powers.ts'
import { hostSettingsFromJson } from '../../api/swarm/host/host-settings.ts'
import { ShoalError } from '../../base/errors.ts'
import { confirm } from '../ask.ts'
import { print, type CliContext } from '../cli-context.ts'
import { readSwarm, updateSwarm } from '../swarm/swarm-api.ts'

const GRANTS: Readonly<Record<HostPower, string>> = {
  devices: 'open any device of its node, including the disks',
  'host-namespaces': "share its node's namespaces, and so see and signal the node's processes",
  'system-paths': "change its node's kernel settings and cgroups",
  privileged: 'do all that root can do on its node',
}

/**
 * Allows the privileges that these services lack, if the user agrees. Does nothing for other roles than admin, so that
 * the managers refuse the deployment.
 * @throws ShoalError `power-not-allowed` if the user declines
 */
export async function offerPowers(
  context: CliContext,
  specs: readonly ServiceSpec[],
  running: readonly Service[],
): Promise<void> {
  const needs = specs.flatMap(spec => {
    const before = running.find(({ Spec }) => Spec?.Name === spec.Name)?.Spec
    return addedPowers(hostOf(spec), hostOf(before)).map(asked => ({ ...asked, service: spec.Name ?? '' }))
  })
  const allowed = needs.length === 0 ? undefined : await readAllowedPowers(context)
  const refused = needs.filter(({ power }) => allowed?.has(power) === false)
  if (refused.length === 0) return
  const powers = [...new Set(refused.map(({ power }) => power))]
  print(context, explain(refused, powers))
  if (!(await confirm(context, `Allow ${powers.join(' and ')} in this cluster?`))) {
    const message = `the cluster does not allow ${powers.join(' and ')}, so nothing was deployed`
    throw new ShoalError('permission-denied', 'power-not-allowed', message)
  }
  // The settings may have changed while the question was open.
  const swarm = await readSwarm(context)
  const labels = swarm.Spec?.Labels ?? {}
  const label = [...new Set([...powersOf(labels[ALLOWED_POWERS] ?? ''), ...powers])].join(',')
  await updateSwarm(context, swarm, { ...swarm.Spec, Labels: { ...labels, [ALLOWED_POWERS]: label } })
  print(context, `The cluster now allows ${label}. To revoke that: shoal swarm update --allow none`)
}

function explain(
  refused: readonly (AskedPower & { readonly service: string })[],
  powers: readonly HostPower[],
): string {
  return [
    'These services ask for power over their nodes, which this cluster does not allow:',
    ...refused.map(({ service, setting }) => `  ${service}: ${setting}`),
    'The permission lasts, and applies to every service that may ask for it, in any stack:',
    ...powers.map(power => `  ${power} lets a service ${GRANTS[power]}`),
  ].join('\n')
}

function hostOf(spec: Service['Spec']): HostSettings | undefined {
  const settings = hostSettingsFromJson(spec?.TaskTemplate?.ContainerSpec?.HostConfig)
  return settings && make('HostSettings', settings)
}

/** Undefined for other roles than admin, which may neither read nor change the cluster's settings. */
async function readAllowedPowers(context: CliContext): Promise<ReadonlySet<HostPower> | undefined> {
  try {
    return powersOf((await readSwarm(context)).Spec?.Labels?.[ALLOWED_POWERS] ?? '')
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'permission-denied') return undefined
    throw error
  }
}
