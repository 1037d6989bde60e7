import { isSameContent } from '../../../../manager/control/same-content.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind } from '../../../../manager/store/resource-kind.ts'
import { make } from '../../../api/codec/codec.ts'
import type { FollowedStack, OrderSyncRequest, PutFollowRequest, SyncOrder } from '../../../api/generated/follow.ts'
import { outOfScope } from '../../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../../base/errors.ts'

/** The stored record of a followed stack, keyed by stack name. */
export const FOLLOWED_STACK = resourceKind({
  type: 'followed-stack',
  message: 'FollowedStack',
  countMax: 200,
  bytesMax: 320 * 1024,
})

/** @throws ShoalError `not-followed` */
export function getFollowedStack(view: StoreView, name: string): FollowedStack {
  const followed = FOLLOWED_STACK.get(view, name)?.value
  if (followed !== undefined) return followed
  throw new ShoalError(
    'not-found',
    'not-followed',
    `the stack ${name} follows no repository; "shoal stack services ${name}" shows its services`,
  )
}

/**
 * Creates or updates a followed stack. Existing keys are kept. Stored credentials are dropped if the server changes, so
 * that they are never sent to another server.
 */
export function putFollow(tx: StoreTx, request: PutFollowRequest): void {
  const old = FOLLOWED_STACK.get(tx, request.name)?.value
  const isSameServer = old?.login?.server === request.login?.server
  // An RSA key is offered only for a server that accepts no other type, so it replaces a deploy key of another type.
  const [needsRsa, hasRsa] = [request.keys, old?.keys].map(keys => keys?.publicKey.startsWith('ssh-rsa '))
  const keptKeys = { ...old?.keys, ...(needsRsa && !hasRsa && { deployKey: '', publicKey: '' }) }
  const settings = {
    source: make('FollowSource', request.source ?? {}),
    keys: make('FollowKeys', { ...request.keys, ...nonEmptyFields(keptKeys) }),
    login: make('FollowLogin', { ...(isSameServer && old?.login), ...nonEmptyFields(request.login) }),
    registryAuth: request.registryAuth || (old?.registryAuth ?? ''),
  }
  const isSame = isSameContent(old, { ...old, ...settings })
  if (isSame && old?.intervalMs === request.intervalMs) return
  // Using the store version keeps a re-created record from reusing a generation of the removed record.
  const newGeneration = isSame ? {} : { generation: Math.max(tx.version, (old?.generation ?? 0) + 1), sourceError: '' }
  const [before, now] = [old?.source, settings.source]
  const files = before?.folder === now.folder && before.files.join() === now.files.join() ? (old?.files ?? []) : []
  FOLLOWED_STACK.put(tx, request.name, { ...old, ...settings, ...newGeneration, files, intervalMs: request.intervalMs })
}

/** @throws ShoalError `not-followed`, `out-of-scope` */
export function requestSync(tx: StoreTx, { name, order: requested, isScoped }: OrderSyncRequest): SyncOrder {
  const followed = getFollowedStack(tx, name)
  if (isScoped && followed.source?.isTrusted === true)
    throw outOfScope(`the stack ${name} is deployed with an admin's rights, so only admins can sync it`)
  const order = make('SyncOrder', { ...requested, number: (followed.order?.number ?? 0) + 1 })
  FOLLOWED_STACK.put(tx, name, { ...followed, order })
  return order
}

function nonEmptyFields<T extends object>(fields: T | undefined): Partial<T> {
  return Object.fromEntries(Object.entries(fields ?? {}).filter(([, value]) => value !== '')) as Partial<T>
}
