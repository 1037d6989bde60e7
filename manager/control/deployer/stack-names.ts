import type { ServiceSpec } from '../../../src/api/generated/specs.ts'
import { isInScope } from '../../../src/api/swarm/stack-scope.ts'
import { stackOf } from '../../../src/api/swarm/stack.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { TOKEN, TRUST } from '../../../src/features/access/manager/kinds.ts'
import { FOLLOWED } from '../../../src/features/git-sync/manager/records.ts'
import type { StoreView } from '../../store/object-store.ts'

/**
 * Refuses a new stack `shop_eu` while `shop` has a deployer: that deployer may have made the volume `shop_eu_data`.
 * @throws ShoalError `name-conflict`
 */
export function refuseExtendedName(view: StoreView, spec: ServiceSpec | undefined): void {
  const stack = stackOf(spec?.annotations)
  if (stack?.includes('_') !== true || view.get('stack', stack) !== undefined) return
  if (view.list('service').some(service => stackOf(service.spec?.annotations) === stack)) return
  const deployers = [
    ...TOKEN.list(view).map(({ value }) => [`the token ${value.name}`, value.stacks] as const),
    ...TRUST.list(view).map(({ value }) => [`the trust ${value.name}`, value.stacks] as const),
    ...FOLLOWED.list(view).map(
      ({ name, value }) => ['a followed repository', value.source?.isTrusted ? [] : [name]] as const,
    ),
  ]
  for (const [who, scope] of deployers) {
    const shorter = scope.find(name => stack.startsWith(`${name}_`))
    if (shorter === undefined || isInScope(scope, stack)) continue
    const message =
      `the names of the stack ${stack} would begin with ${shorter}_, and ${who} may use such names for the stack ` +
      `${shorter}; choose another name, such as ${stack.replaceAll('_', '-')}`
    throw new ShoalError('already-exists', 'name-conflict', message)
  }
}
