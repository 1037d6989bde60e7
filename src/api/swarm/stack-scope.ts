import { ShoalError } from '../../base/errors.ts'

/** The stacks of a deployer: names, each of which may end in `*`. */
export type StackScope = readonly string[]

export const STACK_PATTERN = /^(\*|[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}\*?)$/

export function isInScope(scope: StackScope, stack: string | undefined): stack is string {
  if (stack === undefined || stack === '') return false
  return scope.some(pattern => (pattern.endsWith('*') ? stack.startsWith(pattern.slice(0, -1)) : stack === pattern))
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
