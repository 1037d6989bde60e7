import type { ServiceSpec } from '../../../src/api/generated/specs.ts'
import { isInScope } from '../../../src/api/swarm/stack-scope.ts'
import { stackOf } from '../../../src/api/swarm/stack.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { StoreTx } from '../../store/object-store.ts'

/**
 * Refuses a new stack `shop_eu` while `shop` has a deployer: that deployer may have made the volume `shop_eu_data`.
 * @throws ShoalError `name-conflict`
 */
export function refuseExtendedName(tx: StoreTx, spec: ServiceSpec | undefined): void {
  const stack = stackOf(spec?.annotations)
  if (stack?.includes('_') !== true || tx.get('stack', stack) !== undefined) return
  if (tx.list('service').some(service => stackOf(service.spec?.annotations) === stack)) return
  for (const { who, stacks: scope } of tx.hooks.flatMap(each => each.deployers?.(tx) ?? [])) {
    const shorter = scope.find(name => stack.startsWith(`${name}_`))
    if (shorter === undefined || isInScope(scope, stack)) continue
    const message =
      `the names of the stack ${stack} would begin with ${shorter}_, and ${who} may use such names for the stack ` +
      `${shorter}; choose another name, such as ${stack.replaceAll('_', '-')}`
    throw new ShoalError('already-exists', 'name-conflict', message)
  }
}
