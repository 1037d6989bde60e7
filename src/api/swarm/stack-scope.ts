import { ShoalError } from '../../base/errors.ts'
import type { Annotations } from '../generated/specs.ts'

/** The stacks of a deployer: names, each of which may end in `*`. */
export type StackScope = readonly string[]

export const STACK_PATTERN = /^(\*|[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}\*?)$/

/** On a network, secret, config or service: the stacks whose deployers may use it, as patterns with commas. */
export const SHARED_WITH = 'shoal.shared-with'
/** Secret label: the stacks whose deployers may refer to the secret for their backups, without reading it. */
export const BACKUPS_FOR = 'shoal.backups-for'

export function isInScope(scope: StackScope, stack: string | undefined): boolean {
  if (stack === undefined || stack === '') return false
  return scope.some(pattern => (pattern.endsWith('*') ? stack.startsWith(pattern.slice(0, -1)) : stack === pattern))
}

/** The patterns in a label. */
export function scopeIn(annotations: Annotations | undefined, label: string): StackScope {
  return (annotations?.labels[label] ?? '').split(/[\s,]+/).filter(pattern => STACK_PATTERN.test(pattern))
}

/** Whether some stack name matches both scopes. */
export function overlaps(one: StackScope, other: StackScope): boolean {
  const matchesAny = (scope: StackScope, patterns: StackScope): boolean =>
    patterns.some(pattern => pattern === '*' || isInScope(scope, pattern.replace(/\*$/, '')))
  return one.length > 0 && other.length > 0 && (matchesAny(one, other) || matchesAny(other, one))
}

/** @throws ShoalError `out-of-scope` */
export function checkInScope(scope: StackScope, stack: string | undefined): asserts stack is string {
  if (isInScope(scope, stack)) return
  const what = stack ? `the stack ${stack}` : 'objects without a stack'
  throw outOfScope(`a deployer of ${scope.join(', ')} has no access to ${what}`)
}

export function outOfScope(message: string): ShoalError {
  return new ShoalError('permission-denied', 'out-of-scope', message)
}
