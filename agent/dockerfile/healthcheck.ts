import type { HealthConfig } from '../../src/api/engine/engine-json.ts'
import { goDuration, parseDurationNs } from '../../src/base/duration.ts'
import { dockerfileError } from './dockerfile-error.ts'
import { Flags } from './flags.ts'
import type { DockerfileNode } from './parse-dockerfile.ts'
import { jsonWords, splitFirstWord } from './split-instruction.ts'

const DURATION_FIELD_BY_FLAG = {
  interval: 'Interval',
  timeout: 'Timeout',
  'start-period': 'StartPeriod',
  'start-interval': 'StartInterval',
} as const
const FLAGS = Object.fromEntries(
  [...Object.keys(DURATION_FIELD_BY_FLAG), 'retries'].map(name => [name, 'value' as const]),
)

const MILLISECOND_NS = 1e6
/** Far longer than the text of any real duration. */
const DURATION_LENGTH_MAX = 100

/** Reads the arguments of HEALTHCHECK. Options that are missing or 0 are left out. @throws `bad-dockerfile` */
export function readHealthcheck(node: DockerfileNode): HealthConfig {
  const { line } = node
  const [word, rest] = splitFirstWord(node.rest)
  const type = word.toUpperCase()
  if (type === '') throw dockerfileError('HEALTHCHECK requires at least one argument', line)
  const words = jsonWords(rest)
  const isEmpty = (words ?? rest).length === 0
  if (type === 'NONE') {
    if (!isEmpty) throw dockerfileError('HEALTHCHECK NONE takes no arguments', line)
    return { Test: ['NONE'] }
  }
  const flags = new Flags(node, FLAGS)
  if (type !== 'CMD') throw dockerfileError(`Unknown type ${JSON.stringify(type)} in HEALTHCHECK (try CMD)`, line)
  if (isEmpty) throw dockerfileError('Missing command after HEALTHCHECK CMD', line)
  const options = [
    ...Object.entries(DURATION_FIELD_BY_FLAG).map(
      ([flag, field]) => [field, nanos(flag, flags.one(flag) ?? '0', line)] as const,
    ),
    ['Retries', retries(flags.one('retries') ?? '0', line)] as const,
  ]
  return {
    Test: words === undefined ? ['CMD-SHELL', rest] : ['CMD', ...words],
    ...Object.fromEntries(options.filter(([, value]) => value !== 0)),
  }
}

function nanos(flag: string, text: string, line: number): number {
  const ns = text.length > DURATION_LENGTH_MAX ? undefined : parseDurationNs(text)
  if (ns === undefined) {
    const problem = /^[\d.]+$/.test(text) ? 'missing unit in' : 'invalid'
    throw dockerfileError(`time: ${problem} duration ${JSON.stringify(text)}`, line)
  }
  if (ns !== 0 && ns < MILLISECOND_NS) throw dockerfileError(`Interval "${flag}" cannot be less than 1ms`, line)
  return ns
}

function retries(text: string, line: number): number {
  const count = /^[+-]?\d+$/.test(text) ? Number(text) : undefined
  if (count === undefined || count >= 2 ** 31)
    throw dockerfileError(`--retries must be a whole number, not ${text}`, line)
  if (count < 0) throw dockerfileError(`--retries cannot be negative (${count})`, line)
  return count
}

/** As Go prints a pointer to the struct, for the classic builder's history. */
export function healthComment(health: HealthConfig): string {
  const times = Object.values(DURATION_FIELD_BY_FLAG).map(name => goDuration(health[name] ?? 0))
  return `&{[${(health.Test ?? []).join(' ')}] ${times.join(' ')} ${health.Retries ?? 0}}`
}

/** As Go prints the struct with its field names, for BuildKit's history. */
export function healthFields(health: HealthConfig): string {
  const times = Object.values(DURATION_FIELD_BY_FLAG).map(name => `${name}:${goDuration(health[name] ?? 0)}`)
  return `{Test:[${(health.Test ?? []).join(' ')}] ${times.join(' ')} Retries:${health.Retries ?? 0}}`
}
