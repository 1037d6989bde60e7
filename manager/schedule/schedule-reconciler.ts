import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { isScheduled, isSwarmCronjob, applySchedule } from './apply-schedule.ts'

/** Starts the runs of services with a schedule in their labels. Key: a service id. */
export class ScheduleReconciler implements Reconciler {
  readonly name = 'schedule'

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const service = view.get('service', key)
    if (service === undefined) return { writes: [] }
    const updated = applySchedule(view, service, nowMs)
    const nextRunMs = updated.schedule?.nextRunMs ?? 0
    return {
      writes: updated === service ? [] : [{ action: 'update', kind: 'service', object: updated }],
      ...(nextRunMs > 0 && { wakeAtMs: nextRunMs }),
    }
  }

  *keys(view: StoreView): Iterable<string> {
    for (const service of view.list('service')) if (isScheduled(service)) yield service.id
  }

  *keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    if (change.kind !== 'service') return
    if (isSwarmCronjob(change.object) || (change.old !== undefined && isSwarmCronjob(change.old)))
      yield* this.keys(view)
    else if (change.action !== 'remove' && isScheduled(change.object)) yield change.object.id
  }
}
