import { createHmac } from 'node:crypto'
import { encode } from '../../src/api/codec/codec.ts'
import type { ChangeStackRequest, StackChange } from '../../src/api/generated/stacks.ts'
import type { StoreView } from '../store/object-store.ts'

const PLAN_ID_LENGTH = 16

/**
 * An id that stays the same while the request and the objects that it touches do. Keyed with a secret of the cluster:
 * the request contains secrets, which could be guessed from a plain digest.
 */
export function planIdOf(view: StoreView, request: ChangeStackRequest, changes: readonly StackChange[]): string {
  const digest = createHmac('sha256', view.cluster()?.rootCa?.joinTokens?.manager ?? '')
  const { name: stack, content, revision, prune } = request
  digest.update(encode('ChangeStackRequest', { name: stack, content, revision, prune }))
  for (const { kind, action, name, before, dataChanged } of changes)
    digest.update(encode('StackChange', { kind, action, name, before, dataChanged }))
  return digest.digest('hex').slice(0, PLAN_ID_LENGTH)
}
