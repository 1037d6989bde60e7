import { ShoalError } from '../../base/errors.ts'
import { comparerWith, patternMatcher } from './constraint-values.ts'
import { isAddressWithin } from './ip-range.ts'
import type { Node } from '../generated/objects.ts'
import { isAboutServices, isVersionKey, parseConstraint, type Constraint } from './parse-constraint.ts'

const NODE_LABEL = 'node.labels.'
const ENGINE_LABEL = 'engine.labels.'

type NodeTest = (node: Node) => boolean

/**
 * Parses constraint expressions; all must hold.
 * @throws ShoalError `constraint-malformed`
 */
export function parseConstraints(expressions: readonly string[]): readonly Constraint[] {
  return expressions.map(parseConstraint)
}

/**
 * Compiles constraints once for many nodes. A malformed constraint never matches. Constraints about services are
 * ignored: the scheduler checks them, because they depend on other tasks.
 */
export function compileConstraints(expressions: readonly string[] | undefined): NodeTest {
  if (expressions === undefined || expressions.length === 0) return () => true
  try {
    const tests = parseConstraints(expressions)
      .filter(constraint => !isAboutServices(constraint))
      .map(compileConstraint)
    const [only] = tests
    return tests.length === 1 && only !== undefined ? only : node => tests.every(test => test(node))
  } catch (error) {
    if (error instanceof ShoalError && error.code === 'constraint-malformed') return () => false
    throw error
  }
}

/** Tests a single node; see compileConstraints. */
export function nodeMeetsConstraints(expressions: readonly string[] | undefined, node: Node): boolean {
  return compileConstraints(expressions)(node)
}

/** An unknown key never matches, with any operator. */
export function compileConstraint({ key, operator, values }: Constraint): NodeTest {
  const [value = ''] = values
  const read = nodeReader(key)
  if (key.toLowerCase() === 'node.ip') return addressTest(operator, values)
  if (read === undefined) return () => false
  const lower = value.toLowerCase()
  switch (operator) {
    case '==':
      return node => (read(node) ?? '').toLowerCase() === lower
    case '!=':
      return node => (read(node) ?? '').toLowerCase() !== lower
    case 'in':
    case 'not in': {
      const isListed = patternMatcher(values)
      const wanted = operator === 'in'
      return node => {
        const actual = read(node)
        return (actual !== undefined && isListed(actual)) === wanted
      }
    }
    default: {
      const compare = comparerWith(value, { isVersion: isVersionKey(key) })
      return node => isOrdered(operator, compare?.(read(node) ?? ''))
    }
  }
}

function isOrdered(operator: '<' | '<=' | '>' | '>=', difference: number | undefined): boolean {
  if (difference === undefined) return false
  if (difference === 0) return operator === '<=' || operator === '>='
  return difference < 0 === operator.startsWith('<')
}

function addressTest(operator: Constraint['operator'], values: readonly string[]): NodeTest {
  if (operator === '==' || operator === '!=')
    return ({ status }) => isAddressWithin(status?.addr ?? '', values[0] ?? '', operator === '==')
  if (operator !== 'in' && operator !== 'not in') return () => false
  return ({ status }) => values.some(range => isAddressWithin(status?.addr ?? '', range, true)) === (operator === 'in')
}

/**
 * Returns a reader for the field that a key names; undefined for an unknown key. The reader returns undefined for a
 * missing label.
 */
export function nodeReader(key: string): ((node: Node) => string | undefined) | undefined {
  const lowerKey = key.toLowerCase()
  if (lowerKey.startsWith(NODE_LABEL)) {
    const label = key.slice(NODE_LABEL.length)
    return node => node.spec?.annotations?.labels[label]
  }
  if (lowerKey.startsWith(ENGINE_LABEL)) {
    const label = key.slice(ENGINE_LABEL.length)
    return node => node.description?.engineLabels[label]
  }
  switch (lowerKey) {
    case 'node.id':
      return node => node.id
    case 'node.hostname':
      return node => node.description?.hostname
    case 'node.ip':
      return node => node.status?.addr
    case 'node.role':
      return node => node.role
    case 'node.platform.os':
      return node => node.description?.platform?.os
    case 'node.platform.arch':
      return node => node.description?.platform?.architecture
    case 'engine.version':
      // Without the build: engine.version==0.2.0 means every build of that version.
      return node => node.description?.engineVersion.replace(/\+(src\.)?[0-9a-f]{8}(\.dirty)?$/, '')
    default:
      return undefined
  }
}
