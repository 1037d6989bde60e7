import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import { parseReference, type ImageReference } from '../../engine/image-reference.ts'
import { NS_PER_MS } from '../defaults.ts'
import { badLabel, orReason, type Labels } from './label-values.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import { invalidSpec } from '../validate-annotations.ts'
import { versionOfTag } from './version-tags.ts'

export const IMAGE_POLICY_LABEL = 'shoal.update'
const EVERY_LABEL = `${IMAGE_POLICY_LABEL}.every`
export const MIN_AGE_LABEL = `${IMAGE_POLICY_LABEL}.min-age`
export const WINDOW_LABEL = `${IMAGE_POLICY_LABEL}.window`
export const IMAGE_POLICY_SETTINGS = [EVERY_LABEL, MIN_AGE_LABEL, WINDOW_LABEL]

const EVERY_DEFAULT_MS = 3_600_000
const EVERY_MIN_MS = 1_000
const RANGE_LENGTH_MAX = 200
/** One comparison in a version range. A bare number is not allowed, because YAML reads 1.10 as 1.1. */
const COMPARISON = /^(?:(?:[~^=]|[<>]=?)v?\d+(?:\.\d+){0,2}|[~^]?v?(?:\d+\.){1,2}[x*](?:\.[x*])?|\*)$/
const EXPECTED = 'digest, a range of versions such as ~1.4 or 1.x, notify, notify with a range, or off'

/** What the label `shoal.update` and its settings ask for. */
export interface ImagePolicy {
  /** False: newer images are only reported. */
  readonly updates: boolean
  /** In the syntax of npm. Absent: the tag stays, and only its digest is followed. */
  readonly range: string | undefined
  readonly everyMs: number
  readonly minAgeMs: number
  /** A schedule: updates may happen only during the minutes that it matches. */
  readonly window: string | undefined
  readonly image: ImageReference & { readonly tag: string }
}

/**
 * Reads a service's image update policy. Undefined if `shoal.update` is absent or off.
 * @throws ShoalError `invalid-spec`
 */
export function readImagePolicy(spec: ServiceSpec | undefined): ImagePolicy | undefined {
  const labels = spec?.annotations?.labels ?? {}
  const text = labels[IMAGE_POLICY_LABEL]?.trim().toLowerCase()
  const setting = IMAGE_POLICY_SETTINGS.find(name => name in labels)
  if (text === undefined && setting !== undefined) throw invalidSpec(`label ${setting} needs ${IMAGE_POLICY_LABEL}`)
  if (text === undefined || text === 'off' || text === 'false') return undefined
  const rest = text.replace(/^notify\b[\s,:]*/, '')
  const updates = rest === text
  const range = rest === 'digest' || (rest === '' && !updates) ? undefined : rangeOf(rest, labels)
  const window = labels[WINDOW_LABEL]?.trim()
  if (!updates && window !== undefined) throw invalidSpec(`label ${WINDOW_LABEL} has no effect with notify`)
  if (updates && (spec?.replicatedJob ?? spec?.globalJob) !== undefined)
    throw invalidSpec(`label ${IMAGE_POLICY_LABEL}: a job would run again with each new image; use notify`)
  const everyMs = durationMs(labels, EVERY_LABEL, EVERY_MIN_MS) ?? EVERY_DEFAULT_MS
  const minAgeMs = durationMs(labels, MIN_AGE_LABEL, 0) ?? 0
  return { updates, range, everyMs, minAgeMs, window, image: followedImage(imageOf(spec), range) }
}

/**
 * The version range within which a service's image is updated automatically; undefined unless `shoal.update` is just a
 * range.
 */
export function autoUpdateRangeIn(labels: Labels): string | undefined {
  const read = orReason(() => ({ range: rangeOf(labels[IMAGE_POLICY_LABEL]?.trim().toLowerCase() ?? '', labels) }))
  return typeof read === 'string' ? undefined : read.range
}

/** The policy of a stored service. An invalid label, which an earlier version may have stored, counts as no policy. */
export function imagePolicyOf(spec: ServiceSpec | undefined): ImagePolicy | undefined {
  if (spec?.annotations?.labels[IMAGE_POLICY_LABEL] === undefined) return undefined
  const policy = orReason(() => readImagePolicy(spec))
  return typeof policy === 'string' ? undefined : policy
}

export function imageOf(spec: ServiceSpec | undefined): string {
  return spec?.task?.container?.image ?? ''
}

export function withImage(spec: ServiceSpec, image: string): ServiceSpec {
  const { task } = spec
  return task?.container === undefined ? spec : { ...spec, task: { ...task, container: { ...task.container, image } } }
}

/** The name in a reference as its author wrote it, without tag and digest. */
export function writtenName(image: string): string {
  return image.replace(/@.*/, '').replace(/:[^:/]*$/, '')
}

/** Validates and normalizes a version range. Commas may separate comparisons, as in Flux. */
function rangeOf(text: string, labels: Labels): string {
  if (text.length > RANGE_LENGTH_MAX) throw badLabel(labels, IMAGE_POLICY_LABEL, EXPECTED)
  const choices = text.split('||').map(choice =>
    choice
      .replace(/([~^=<>])\s+/g, '$1')
      .trim()
      .split(/[\s,]+/),
  )
  if (!choices.flat().every(each => COMPARISON.test(each))) throw badLabel(labels, IMAGE_POLICY_LABEL, EXPECTED)
  return choices.map(choice => choice.join(' ').replace(/\b0+(?=\d)/g, '')).join(' || ')
}

function durationMs(labels: Labels, name: string, leastMs: number): number | undefined {
  const text = labels[name]?.trim()
  if (text === undefined) return undefined
  const ms = (parseDurationWithDaysNs(text) ?? -1) / NS_PER_MS
  if (ms < leastMs) throw badLabel(labels, name, 'a duration such as 30m, 12h or 3d')
  return ms
}

function followedImage(text: string, range: string | undefined): ImagePolicy['image'] {
  const refusal = (reason: string): Error => invalidSpec(`label ${IMAGE_POLICY_LABEL}: the image ${text} ${reason}`)
  const image = /^(?:sha256:)?[\da-f]{64}$/.test(text) ? '' : orReason(() => parseReference(text))
  if (typeof image === 'string' || (image.tag === undefined && image.digest !== undefined))
    throw refusal('has no tag to follow')
  const { tag = 'latest' } = image
  if (range !== undefined && versionOfTag(tag) === undefined)
    throw refusal('needs a version as its tag, such as 1.4.2 or 1.4-alpine; "digest" follows any tag')
  return { ...image, tag }
}
