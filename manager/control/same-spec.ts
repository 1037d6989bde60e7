import { isDeepStrictEqual } from 'node:util'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { hasCode } from '../../src/base/errors.ts'
import type { ObjectKind, ObjectStore, StoreChange } from '../store/object-store.ts'

/** Kinds of object that the cluster itself updates, besides users. */
const CLUSTER_UPDATED_KINDS: readonly ObjectKind[] = ['service', 'node', 'cluster']
/** Attempts at an update, including the first, while the cluster keeps writing to the object. */
const TRIES_MAX = 5

/**
 * Retries an update with the object's newest version while its spec is still the one that the caller read. So writes of
 * the cluster itself do not fail the update, and no other user's change is lost (D-965).
 */
export async function withSameSpec<T>(
  store: ObjectStore,
  request: UpdateObjectRequest,
  update: (request: UpdateObjectRequest) => Promise<T>,
): Promise<T> {
  let wanted = { ...request, version: sameSpecVersion(store, request) }
  for (let tries = 1; ; tries++) {
    try {
      return await update(wanted)
    } catch (error) {
      const version = sameSpecVersion(store, request)
      if (!hasCode(error, 'out-of-sequence') || version === wanted.version || tries === TRIES_MAX) throw error
      wanted = { ...wanted, version }
    }
  }
}

/**
 * The object's newest version if its spec has not changed since the version in the request; else the version in the
 * request.
 */
function sameSpecVersion(store: ObjectStore, { kind, id, version }: UpdateObjectRequest): number {
  if (!CLUSTER_UPDATED_KINDS.includes(kind)) return version
  const view = store.view()
  const object = view.get(kind, id) ?? view.findByName(kind, id)
  const newest = object?.meta?.version ?? 0
  if (object === undefined || newest <= version) return version
  const changes = store.changesSince(version, [kind])?.flatMap(each => each.changes)
  return changes?.every(change => change.object.id !== object.id || isSpecKept(change)) === true ? newest : version
}

function isSpecKept({ kind, action, object, old }: StoreChange): boolean {
  return kind !== 'resource' && action === 'update' && old !== undefined && isDeepStrictEqual(object.spec, old.spec)
}
