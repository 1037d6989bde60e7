import { endedRevision, judgeRevision } from '../../manager/control/revision-outcome.ts'
import { updateNewest } from '../../manager/stack/revisions.ts'
import type { ObjectStore } from '../../manager/store/object-store.ts'

/** For tests without an orchestrator: lets rollouts succeed that have no update status, and ends their revisions. */
export async function passRollouts(store: ObjectStore, nowMs = 0): Promise<void> {
  await store.update(tx => {
    for (const service of tx.list('service')) {
      const { rollout, updateStatus, spec, lastGood } = service
      if (rollout?.state !== 'running' || updateStatus !== undefined) continue
      const untried = spec?.replicated?.replicas === 0 ? lastGood : undefined
      tx.update('service', { ...service, lastGood: untried, rollout: { ...rollout, state: 'succeeded' } })
    }
    for (const { id, revisions } of tx.list('stack')) {
      const last = revisions.at(-1)
      const verdict = last?.outcome?.state === 'running' ? judgeRevision(tx, id, last) : undefined
      if (verdict?.state === 'succeeded') updateNewest(tx, id, revision => endedRevision(tx, revision, verdict, nowMs))
    }
  })
}
