import { checkInScope, outOfScope } from '../../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import type { Deployer } from './deployer-blobs.ts'

const STACK_NAME = /^[\w.-]{1,255}$/

/** @throws ShoalError `bad-parameter` (invalid-argument) */
export function readStack(text = ''): string {
  if (STACK_NAME.test(text)) return text
  throw new ShoalError('invalid-argument', 'bad-parameter', 'Stack must be the name of a stack')
}

/** Undefined for an admin. @throws ShoalError `out-of-scope` (permission-denied) unless the stack is the caller's */
export function deployerOf(request: Pick<ApiRequest, 'caller'>, stack = ''): Deployer | undefined {
  const scope = scopeOf(request)
  if (scope === undefined) return undefined
  if (stack === '') throw outOfScope('a deployer builds and stores images only for a stack, with "shoal up"')
  checkInScope(scope, readStack(stack))
  return { scope, stack }
}
