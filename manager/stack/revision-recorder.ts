import type { Service } from '../../src/api/generated/objects.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { isRollingBack, NOTED, withNewRevision, withRollbackNoted } from './revisions.ts'
import { stackObjects } from '../store/stack-objects.ts'

/**
 * The stock CLI deploys a stack with one call after another. The deployment counts as complete after this time without
 * changes.
 */
const SETTLE_MS = 5_000

/** Adds revisions for stacks deployed by other clients, and deletes stacks without objects. Key: a stack's name. */
export class RevisionRecorder implements Reconciler {
  readonly name = 'stack-noter'

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const { services, networks, secrets, configs } = stackObjects(view, key)
    const objects = [...services, ...networks, ...secrets, ...configs]
    const known = view.get('stack', key)
    if (objects.length === 0)
      return { writes: known === undefined ? [] : [{ action: 'remove', kind: 'stack', id: key }] }
    const marked = withRollbackNoted(view, key)
    if (marked !== undefined) return { writes: [{ action: 'update', kind: 'stack', object: marked }], wakeAtMs: nowMs }
    // An automatic rollback is no deployment. The end of the update triggers another check.
    if (services.length === 0 || services.some(isRollingBack)) return { writes: [] }
    const settledMs = Math.max(...objects.map(({ meta }) => meta?.updatedAtMs ?? 0)) + SETTLE_MS
    if (nowMs < settledMs) return { writes: [], wakeAtMs: settledMs }
    const object = withNewRevision(view, key, { client: '', ...NOTED }, nowMs)
    if (object === undefined) return { writes: [] }
    return { writes: [{ action: known === undefined ? 'create' : 'update', kind: 'stack', object }] }
  }

  *keys(view: StoreView): Iterable<string> {
    const names = new Set(view.list('stack').map(({ id }) => id))
    for (const { spec } of view.list('service')) names.add(stackOf(spec?.annotations) ?? '')
    names.delete('')
    yield* names
  }

  *keysOf(change: StoreChange): Iterable<string> {
    // A file without services leaves a stack that has no objects.
    if (change.kind === 'stack' && change.action === 'create') yield change.object.id
    if (change.kind === 'volume' || change.kind === 'clustervolume' || change.kind === 'resource') return
    if (change.kind === 'node' || change.kind === 'task' || change.kind === 'cluster' || change.kind === 'stack') return
    if (change.kind === 'service' && change.action === 'update' && !hasRelevantChange(change.object, change.old)) return
    const names = [change.object, change.old].map(object => stackOf(object?.spec?.annotations))
    for (const name of new Set(names)) if (name !== undefined) yield name
  }
}

/** Whether the spec changed; progress of updates and allocated addresses do not count. */
function hasRelevantChange(service: Service, old: Service | undefined): boolean {
  return service.specVersion !== old?.specVersion || service.updateStatus?.state !== old.updateStatus?.state
}
