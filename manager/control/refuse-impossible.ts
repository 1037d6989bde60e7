import { encode } from '../../src/api/codec/codec.ts'
import { missingLogDriver } from '../../src/api/engine/log-drivers.ts'
import { checkPortSources, refusePortSources } from '../../src/api/engine/port-sources.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { joinsNetwork } from '../../src/api/swarm/host/sidecars.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { readAffinityLabel, readEarlyNamesLabel, readReachesLabel } from '../../src/api/swarm/labels/network-labels.ts'
import { readDependsOnLabel } from '../../src/api/swarm/labels/depends-on.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { portLabelsOf } from '../../src/api/swarm/labels/container-labels.ts'
import { readUpdateLabels } from '../../src/api/swarm/labels/update-labels.ts'
import { volumeLabelProblems } from '../../src/api/swarm/volume/check-volumes.ts'
import { tryAutoscaleLabels } from '../autoscale/autoscale-labels.ts'
import { backupScheduleProblems, tryScheduleLabels } from '../schedule/schedule-labels.ts'

/** Also Docker's limit. Each task has a copy, and Linux cannot start a program with 2 MiB of environment variables. */
const SPEC_BYTES_MAX = 1.5 * 1024 * 1024

/**
 * Refuses a spec that no node can run, which would only give a series of rejected tasks, and invalid labels.
 * @param spec the spec, with networks given by id
 * @param before the present spec of the service, whose settings stay allowed: earlier builds did not refuse them all
 * @throws ShoalError `invalid-spec`
 */
export function refuseImpossible(spec: ServiceSpec, before?: ServiceSpec): void {
  const reasons = impossible(spec)
  const known = before === undefined || reasons.length === 0 ? [] : impossible(before)
  const reason = reasons.find(each => !known.includes(each))
  if (reason !== undefined) throw invalidSpec(reason)
}

function impossible(spec: ServiceSpec): readonly string[] {
  const { task, networks, endpoint } = spec
  // Before anything of it is parsed.
  if (encode('ServiceSpec', spec).length > SPEC_BYTES_MAX)
    return [
      `the service's variables, labels and other settings are larger than ${SPEC_BYTES_MAX} bytes together; put ` +
        'large data into configs, or into files on a volume',
    ]
  const reasons: string[] = []
  const isolation = task?.container?.isolation ?? ''
  if (isolation !== '') reasons.push(`invalid isolation '${isolation}' on linux; leave it out`)
  const missing = missingLogDriver(task?.logDriver?.name ?? '')
  if (missing !== undefined) reasons.push(missing)
  const isOnHost = [...(task?.networks ?? []), ...networks].some(({ target }) => target === 'host')
  if (isOnHost && endpoint?.ports.some(({ publishMode }) => publishMode === 'ingress')) {
    reasons.push(
      'a service on the host network cannot publish ports by the routing mesh: its ports are those of its hosts; ' +
        'leave them out, or publish them with mode=host',
    )
  }
  const { hosts = [], dnsConfig } = task?.container ?? {}
  if (joinsNetwork(task) && (endpoint?.ports.length ?? 0) + hosts.length + (dnsConfig?.nameservers.length ?? 0) > 0)
    reasons.push("a service in another's network has no ports, name servers or hosts of its own: give them to that one")
  reasons.push(...volumeLabelProblems(spec), ...backupScheduleProblems(spec))
  const affinity = orReason(() => readAffinityLabel(spec))
  const dependsOn = orReason(() => readDependsOnLabel(spec.annotations?.labels ?? {}))
  const reaches = orReason(() => readReachesLabel(spec.annotations?.labels ?? {}))
  for (const settings of [
    tryScheduleLabels(spec.annotations?.labels ?? {}),
    tryAutoscaleLabels(spec),
    affinity,
    reaches,
    dependsOn,
    orReason(() => checkPortLabels(spec, isOnHost)),
    orReason(() => readEarlyNamesLabel(spec.annotations?.labels)),
    orReason(() => readUpdateLabels(spec.annotations?.labels ?? {})),
  ])
    if (typeof settings === 'string') reasons.push(settings)
  return reasons
}

function checkPortLabels(spec: ServiceSpec, isOnHost: boolean): void {
  const labels = portLabelsOf(spec)
  if (isOnHost || spec.task?.container?.host?.networkMode === 'host') refusePortSources(labels, 'the host network')
  checkPortSources(labels, spec.endpoint?.ports.map(port => port.publishedPort) ?? [])
}
