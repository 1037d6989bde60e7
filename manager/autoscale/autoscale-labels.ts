import {
  badLabel,
  countLabel,
  durationLabelMs,
  flagLabel,
  orReason,
  type Labels,
} from '../../src/api/swarm/labels/label-values.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'

const CPU_PERCENT = 70
const PERIOD_MS = 15_000
/** New tasks need time to take their share of the load, and load that drops often returns. */
const UP_COOLDOWN_MS = 30_000
const DOWN_COOLDOWN_MS = 300_000
/** Usage arrives with heartbeats, so a shorter period gives no new data. */
const PERIOD_MIN_MS = 1_000

/** A Prometheus query, and the share of its result that one replica handles. */
export interface MetricQuery {
  readonly url: string
  readonly text: string
  readonly perReplica: number
}

/** Autoscaling settings from a service's labels. */
export interface AutoscaleSettings {
  readonly least: number
  readonly most: number
  /** Target in percent of the task's limit; see `usageBaseOf()`. */
  readonly cpuPercent: number | undefined
  readonly memoryPercent: number | undefined
  readonly query: MetricQuery | undefined
  /** Interval between checks, over which usage is averaged too. */
  readonly periodMs: number
  readonly upCooldownMs: number
  readonly downCooldownMs: number
}

/**
 * Reads the labels that autoscalers for Docker Swarm share (`swarm.autoscaler`, `.minimum`, `.maximum`), and more under
 * the same prefix.
 * @returns undefined when the service is not autoscaled
 * @throws ShoalError `invalid-spec`
 */
export function readAutoscaleLabels(spec: ServiceSpec | undefined): AutoscaleSettings | undefined {
  const labels = spec?.annotations?.labels ?? {}
  if (!flagLabel(labels, 'swarm.autoscaler', false)) return undefined
  if (spec?.replicated === undefined) throw invalidSpec('label swarm.autoscaler: only mode replicated can be scaled')
  if (flagLabel(labels, 'swarm.cronjob.enable', false))
    throw invalidSpec('labels swarm.autoscaler and swarm.cronjob.enable: a schedule sets the replicas too; choose one')
  const least = countLabel(labels, boundLabelName(labels, 'minimum', 'min'), 1) ?? 1
  const most = countLabel(labels, boundLabelName(labels, 'maximum', 'max'), least)
  if (most === undefined) throw invalidSpec('label swarm.autoscaler needs the label swarm.autoscaler.maximum beside it')
  const [memoryPercent, query] = [countLabel(labels, 'swarm.autoscaler.memory', 1), queryOf(labels)]
  if (memoryPercent !== undefined && usageBaseOf(spec).memoryBytes === undefined)
    throw invalidSpec('label swarm.autoscaler.memory is a percentage of the memory limit or reservation: set one')
  const hasOtherMetric = memoryPercent !== undefined || query !== undefined
  return {
    least,
    most,
    cpuPercent: countLabel(labels, 'swarm.autoscaler.cpu', 1) ?? (hasOtherMetric ? undefined : CPU_PERCENT),
    memoryPercent,
    query,
    periodMs: Math.max(PERIOD_MIN_MS, durationLabelMs(labels, 'swarm.autoscaler.period') ?? PERIOD_MS),
    upCooldownMs: durationLabelMs(labels, 'swarm.autoscaler.up-cooldown') ?? UP_COOLDOWN_MS,
    downCooldownMs: durationLabelMs(labels, 'swarm.autoscaler.down-cooldown') ?? DOWN_COOLDOWN_MS,
  }
}

/** As readAutoscaleLabels(), but returns the error's message instead of throwing. */
export function tryAutoscaleLabels(spec: ServiceSpec | undefined): AutoscaleSettings | string | undefined {
  return orReason(() => readAutoscaleLabels(spec))
}

/** The value that percentages refer to: the limit, else the reservation, else one core. */
export function usageBaseOf(spec: ServiceSpec | undefined): {
  readonly cores: number
  readonly memoryBytes: number | undefined
} {
  const { limits, reservations } = spec?.task?.resources ?? {}
  const nanoCpus = limits?.nanoCpus || reservations?.nanoCpus || 1e9
  const memoryBytes = limits?.memoryBytes || reservations?.memoryBytes || undefined
  return { cores: nanoCpus / 1e9, memoryBytes }
}

/** The label name to read for a replica bound: some autoscalers use the long form, others the short one. */
function boundLabelName(labels: Labels, long: string, short: string): string {
  const name = `swarm.autoscaler.${long}`
  return labels[name] === undefined ? `swarm.autoscaler.${short}` : name
}

function queryOf(labels: Labels): MetricQuery | undefined {
  const [textName, urlName, targetName] = ['query', 'prometheus', 'query-target'].map(
    name => `swarm.autoscaler.${name}`,
  )
  if (textName === undefined || urlName === undefined || targetName === undefined) return undefined
  const text = labels[textName]?.trim()
  if (text === undefined) return undefined
  const url = labels[urlName]?.trim() ?? ''
  if (!/^https?:\/\/[^\s/?#]+[^\s?#]*$/.test(url))
    throw badLabel(labels, urlName, 'an address such as http://10.0.0.5:9090')
  const perReplica = Number(labels[targetName] ?? '')
  if (!(perReplica > 0 && perReplica < Infinity))
    throw badLabel(labels, targetName, 'a number above 0: how much of the result one replica is there for')
  return { url, text, perReplica }
}
