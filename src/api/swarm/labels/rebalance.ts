import { parseDurationNs } from '../../../base/duration.ts'
import { NS_PER_MS } from '../defaults.ts'
import type { Cluster, Service } from '../../generated/objects.ts'
import { invalidSpec } from '../validate-annotations.ts'

/** On a service, or on the cluster as the default for all services. */
const REBALANCE_LABEL = 'shoal.rebalance'
const DEFAULT_COOL_DOWN_MS = 60_000

/**
 * The rebalancing cool-down: how long a node must be ready before running tasks move to it, and how long the service is
 * not rebalanced after a failed move. Undefined: tasks stay in place, as in Docker.
 */
export function rebalanceMsOf(service: Service, cluster: Cluster | undefined): number | undefined {
  const text = service.spec?.annotations?.labels[REBALANCE_LABEL] ?? cluster?.spec?.annotations?.labels[REBALANCE_LABEL]
  return text === undefined ? undefined : coolDownMsOf(text)
}

function coolDownMsOf(text: string): number | undefined {
  if (text === 'true') return DEFAULT_COOL_DOWN_MS
  const durationNs = parseDurationNs(text)
  return durationNs === undefined || durationNs < 0 ? undefined : durationNs / NS_PER_MS
}

/** @throws ShoalError `invalid-spec` */
export function validateRebalanceLabel(labels: Readonly<Record<string, string>> | undefined): void {
  const text = labels?.[REBALANCE_LABEL]
  if (text !== undefined && text !== 'false' && coolDownMsOf(text) === undefined)
    throw invalidSpec(`label ${REBALANCE_LABEL}=${text} is invalid: it is true, false, or a time like 30s, 5m or 1h`)
}
