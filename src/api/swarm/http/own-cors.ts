import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import type { Cors } from './http-step.ts'
import { badLabelText, badValue, readSwitch, type Label } from './http-values.ts'
import type { OwnLabelSet } from './own-names.ts'
import { readHeaderNames, readPattern, readWords } from './step-values.ts'

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE']
const MAX_AGE_S = 600
/** Firefox's limit for caching a preflight response; other browsers have lower ones. */
const MAX_AGE_HOURS_MAX = 24
const WILDCARDS_MAX = 20
const ORIGIN = /^[a-z][a-z0-9+.-]*:\/\/(?:(?:\*\.)?[\w.-]{1,253}|\[[0-9a-f:]+\])(?::\d{1,5})?$/

/** Reads `shoal.http.cors` and the labels that refine it. */
export function readOwnCors(set: OwnLabelSet): Cors | undefined {
  const label = set.parentLabel('cors', [
    'cors-methods',
    'cors-headers',
    'cors-expose',
    'cors-credentials',
    'cors-max-age',
  ])
  if (label === undefined) return undefined
  const origins = readOrigins(label)
  const anyOrigin = origins.includes('*')
  const credentials = set.read('cors-credentials', readSwitch) ?? false
  if (anyOrigin && credentials)
    throw badLabelText(label, 'with credentials, * would let every site act as the user; list the origins')
  const wildcards = origins.filter(origin => origin.includes('*.'))
  if (wildcards.length > WILDCARDS_MAX) throw badLabelText(label, `it has more than ${WILDCARDS_MAX} wildcards`)
  return {
    origins: origins.filter(origin => !origin.includes('*')),
    originPatterns: wildcards.map(origin =>
      readPattern(label, `^${origin.replaceAll(/[.+]/g, '\\$&').replace('*', '[a-z0-9_-]+')}$`),
    ),
    anyOrigin,
    credentials,
    methods: set.read('cors-methods', readAllowed('upper')) ?? METHODS,
    headers: set.read('cors-headers', readAllowed()) ?? 'asked',
    exposed: set.read('cors-expose', readWords) ?? [],
    maxAgeS: set.read('cors-max-age', readMaxAge) ?? MAX_AGE_S,
    vary: true,
  }
}

function readOrigins(label: Label): readonly string[] {
  const origins = readWords(label).map(origin => origin.toLowerCase())
  const wrong = origins.find(origin => origin !== '*' && !ORIGIN.test(origin))
  if (origins.length === 0 || wrong !== undefined)
    throw badValue(label, '* or an origin such as https://app.example.com, without a path', wrong)
  return origins
}

/**
 * Returns a parser for the allowed methods or headers. `*` becomes `asked` (allow what the preflight request asks for),
 * because browsers take `*` literally in requests with credentials.
 */
function readAllowed(spelling?: 'upper'): (label: Label) => Cors['methods'] {
  return label => {
    const names = readHeaderNames(label)
    return names.includes('*') ? 'asked' : names.map(name => (spelling === 'upper' ? name.toUpperCase() : name))
  }
}

function readMaxAge(label: Label): number {
  const seconds = Math.round((parseDurationWithDaysNs(label.value.trim().slice(0, 50)) ?? -1e9) / 1e9)
  if (seconds < 0 || seconds > MAX_AGE_HOURS_MAX * 3_600)
    throw badValue(label, `a duration up to ${MAX_AGE_HOURS_MAX}h, such as 10m`)
  return seconds
}
