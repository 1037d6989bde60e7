import type { ObjectCount } from '../src/api/generated/control.ts'
import type { StoreView } from './store/object-store.ts'
import { OBJECT_KINDS } from './store/store-object.ts'

/** The number of objects of each kind in this manager's state; nodes and tasks are counted by state. */
export function countObjects(view: StoreView): readonly ObjectCount[] {
  return OBJECT_KINDS.flatMap(kind => {
    if (kind === 'node') return byState(kind, view.list('node'))
    if (kind === 'task') return byState(kind, view.list('task'))
    return [{ kind, state: '', count: view.list(kind).length }]
  })
}

function byState(
  kind: string,
  objects: readonly { readonly status?: { readonly state: string } }[],
): readonly ObjectCount[] {
  const counts = new Map<string, number>()
  for (const { status } of objects) {
    const state = status?.state ?? 'unknown'
    counts.set(state, (counts.get(state) ?? 0) + 1)
  }
  return [...counts].map(([state, count]) => ({ kind, state, count }))
}
