import { IMAGE_POLICY_LABEL, IMAGE_POLICY_SETTINGS } from './image-policy.ts'
import { countLabel, durationLabelMs, flagLabel, orReason, type Labels } from './label-values.ts'
import type { Annotations } from '../../generated/specs.ts'
import { invalidSpec } from '../validate-annotations.ts'

const PREFIX = 'shoal.update.'
export const PAUSE_AFTER_LABEL = `${PREFIX}pause-after`
export const CHECK_RESPONSES_LABEL = `${PREFIX}check-responses`
export const WARM_UP_LABEL = `${PREFIX}warm-up`
export const LISTEN_TIMEOUT_LABEL = `${PREFIX}listen-timeout`
export const PROGRESS_TIMEOUT_LABEL = `${PREFIX}progress-timeout`
const KNOWN = [
  PAUSE_AFTER_LABEL,
  CHECK_RESPONSES_LABEL,
  WARM_UP_LABEL,
  LISTEN_TIMEOUT_LABEL,
  PROGRESS_TIMEOUT_LABEL,
  IMAGE_POLICY_LABEL,
  ...IMAGE_POLICY_SETTINGS,
]

/** What a service's labels add to its update config. */
export interface UpdateLabels {
  /** The number of new tasks after which an update pauses for approval; 0: no pause. */
  readonly pauseAfter: number
  /** Whether an update fails if its new tasks answer the HTTP ingress mostly with 5xx. */
  readonly checksResponses: boolean
  /** How long a new task may answer with errors. */
  readonly warmUpMs: number
  /** How long to wait for a new task to start listening on its port; 0: do not wait. */
  readonly listenTimeoutMs: number
  /** How long an update may make no progress before it fails; 0: without a limit. */
  readonly progressTimeoutMs: number
}

const DEFAULTS: UpdateLabels = {
  pauseAfter: 0,
  checksResponses: true,
  warmUpMs: 10_000,
  listenTimeoutMs: 120_000,
  progressTimeoutMs: 600_000,
}

/** @throws ShoalError `invalid-spec` */
export function readUpdateLabels(labels: Labels): UpdateLabels {
  const unknown = updateLabelNames(labels).find(name => !KNOWN.includes(name))
  if (unknown !== undefined) throw invalidSpec(`label ${unknown} is unknown; there are ${KNOWN.join(', ')}`)
  return {
    pauseAfter: countLabel(labels, PAUSE_AFTER_LABEL, 0) ?? DEFAULTS.pauseAfter,
    checksResponses: flagLabel(labels, CHECK_RESPONSES_LABEL, DEFAULTS.checksResponses),
    warmUpMs: durationLabelMs(labels, WARM_UP_LABEL) ?? DEFAULTS.warmUpMs,
    listenTimeoutMs: durationLabelMs(labels, LISTEN_TIMEOUT_LABEL) ?? DEFAULTS.listenTimeoutMs,
    progressTimeoutMs: durationLabelMs(labels, PROGRESS_TIMEOUT_LABEL) ?? DEFAULTS.progressTimeoutMs,
  }
}

/** The update labels of a stored service. If an earlier version has stored invalid ones, the defaults apply. */
export function updateLabelsOf(annotations: Annotations | undefined): UpdateLabels {
  const read = orReason(() => readUpdateLabels(annotations?.labels ?? {}))
  return typeof read === 'string' ? DEFAULTS : read
}

export function updateLabelNames(labels: Labels): readonly string[] {
  return Object.keys(labels).filter(name => name.startsWith(PREFIX) || name === IMAGE_POLICY_LABEL)
}
