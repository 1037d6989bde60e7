import { ShoalError } from '../../base/errors.ts'
import { comparerWith } from './constraint-values.ts'

export type ConstraintOperator = '==' | '!=' | 'in' | 'not in' | '<' | '<=' | '>' | '>='

/** One placement constraint, like `node.labels.disk == ssd` or `service.name != db`. */
export interface Constraint {
  /** The original text. */
  readonly text: string
  readonly key: string
  readonly operator: ConstraintOperator
  /** Several only for `in` and `not in`, where they are patterns. */
  readonly values: readonly string[]
  /** Only for constraints about services: a node label that groups nodes into one location; "": each node by itself. */
  readonly within: string
}

const DOCKER_OPERATORS = ['==', '!='] as const
const OPERATORS = [...DOCKER_OPERATORS, 'in', 'not in', '<', '<=', '>', '>=']
const KEY = /^[a-z_][a-z0-9\-_.]+$/i
const VALUE = /^[a-z0-9:\-_\s.*()?+[\]\\^$|/]+$/i
const LIST = /^\s*(\S*)\s+(in|not\s*in)\b(.*)$/is
const COMPARISON = /^([^<>]*)(<=|>=|<|>)(.*)$/s
const WITHIN = /^(\s*service\..*?)\s+within\b(.*)$/is
const LABEL = /^(?:node|engine)\.labels\../i
const SERVICE_KEY = /^service\.(?:name$|labels\..)/i
const NODE_KEY = /^(?:node\.(?:id|hostname|ip|role|platform\.os|platform\.arch)|engine\.version)$/i

/** True for constraints about services on the node, rather than about the node. */
export function isAboutServices({ key }: Pick<Constraint, 'key'>): boolean {
  return /^service\./i.test(key)
}

/**
 * Tries Docker's operators first, so that every constraint valid in Docker keeps its meaning (D-870).
 * @throws ShoalError `constraint-malformed` (unknown: dockerd answers a bad constraint with HTTP 500)
 */
export function parseConstraint(text: string): Constraint {
  const [, body = text, place = ''] = WITHIN.exec(text) ?? []
  const within = place.trim()
  const parsed = parseDocker(body) ?? parseList(body) ?? parseComparison(body)
  if (parsed === undefined) throw missingOperatorError(text)
  if (body !== text && !LABEL.test(within))
    throw malformed(`'${within}' is invalid after within: it takes node.labels.NAME or engine.labels.NAME`)
  if (isAboutServices(parsed) && !SERVICE_KEY.test(parsed.key))
    throw malformed(`key '${parsed.key}' is invalid: of services it can be service.name or service.labels.NAME`)
  return { text: text.trim(), within, ...parsed }
}

/** A text without blanks, like `node.role=worker`, gets Docker's message verbatim. */
function missingOperatorError(text: string): ShoalError {
  const expected = 'constraint expected one operator from '
  return /^[^\s~]*$/.test(text)
    ? malformed(`${expected}${DOCKER_OPERATORS.join(', ')}`)
    : malformed(`${expected}${OPERATORS.join(', ')}: '${text}'`)
}

/** Like parseConstraint, for stored texts that Docker or an earlier version accepted: undefined when malformed. */
export function readConstraint(text: string): Constraint | undefined {
  try {
    return parseConstraint(text)
  } catch (error) {
    if (error instanceof ShoalError && error.code === 'constraint-malformed') return undefined
    throw error
  }
}

/** True for a placement preference that is a constraint instead of a label name (D-872). */
export function isWish(spreadDescriptor: string): boolean {
  return /[=<>]|\s(?:not\s*)?in\s*\(/i.test(spreadDescriptor)
}

type Parsed = Pick<Constraint, 'key' | 'operator' | 'values'>

function parseDocker(text: string): Parsed | undefined {
  const operator = DOCKER_OPERATORS.find(candidate => text.includes(candidate))
  if (operator === undefined) return undefined
  const at = text.indexOf(operator)
  const key = text.slice(0, at).trim()
  const value = text.slice(at + operator.length).trim()
  if (!KEY.test(key)) throw malformed(`key '${key}' is invalid`)
  if (/^["']/.test(value)) throw malformed(`value '${value}' is invalid: a constraint takes its value without quotes`)
  if (!VALUE.test(value)) throw malformed(`value '${value}' is invalid`)
  return { key, operator, values: [value] }
}

function parseList(text: string): Parsed | undefined {
  const [, key = '', word, list = ''] = LIST.exec(text) ?? []
  if (word === undefined) return undefined
  checkKey(key)
  const operator = word.toLowerCase() === 'in' ? 'in' : 'not in'
  const values = /^\(([^()]*)\)$/
    .exec(list.trim())?.[1]
    ?.split(',')
    .map(value => value.trim())
  if (values === undefined || values.includes(''))
    throw malformed(`list '${list.trim()}' is invalid: ${operator} takes values in parentheses, like (a, b)`)
  return { key, operator, values }
}

function parseComparison(text: string): Parsed | undefined {
  const [, left = '', operator, right = ''] = COMPARISON.exec(text) ?? []
  if (operator === undefined) return undefined
  const key = left.trim()
  const value = right.trim()
  checkKey(key)
  if (isAboutServices({ key }))
    throw malformed(`operator '${operator}' is invalid for ${key}: it takes ==, !=, in, not in`)
  if (comparerWith(value, { isVersion: isVersionKey(key) }) === undefined)
    throw malformed(`value '${value}' is invalid: ${operator} takes a number, a size like 500G or a version like 1.2.3`)
  return { key, operator: operator as ConstraintOperator, values: [value] }
}

/** Docker accepts unknown keys, which never match. With Shoal's own operators, an unknown key is an error. */
function checkKey(key: string): void {
  if (!KEY.test(key)) throw malformed(`key '${key}' is invalid`)
  if (!isAboutServices({ key }) && !LABEL.test(key) && !NODE_KEY.test(key))
    throw malformed(`key '${key}' is unknown: labels of nodes are node.labels.NAME`)
}

export function isVersionKey(key: string): boolean {
  return key.toLowerCase() === 'engine.version'
}

function malformed(message: string): ShoalError {
  return new ShoalError('unknown', 'constraint-malformed', message)
}
