/** Troubles of the disks that tasks write to beside the data root's. They keep no task off a node. */
import type { NodeReport, TroubleKind } from '../../src/api/generated/troubles.ts'
import { taskDiskTrouble } from '../../src/api/swarm/trouble/host-troubles.ts'
import { troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import type { StoreView } from '../store/object-store.ts'
import { nodeSubject, SECOND_MS, type Finding } from './finding.ts'

/** The troubles of a service that a full disk explains. */
const EFFECTS: readonly TroubleKind[] = ['crash-loop', 'tasks-stopped']

/** Puts the findings of such disks before the others, and makes a full disk the cause of its services' crashes. */
export function withTaskDisks(
  view: StoreView,
  findings: readonly Finding[],
  reports: ReadonlyMap<string, NodeReport>,
): readonly Finding[] {
  const disks = [...reports].flatMap(([nodeId, { taskDisks }]) => {
    const node = view.get('node', nodeId)
    if (node === undefined || node.status?.state === 'down') return []
    return (taskDisks?.shortages ?? []).map(disk => ({ ...disk, trouble: taskDiskTrouble(nodeSubject(node), disk) }))
  })
  if (disks.length === 0) return findings
  const explained = findings.map(finding => {
    if (!EFFECTS.includes(finding.kind)) return finding
    const nodeId = view.get('task', finding.taskId ?? '')?.nodeId
    const causes = disks
      .filter(
        ({ isFull, users, trouble }) => isFull && trouble.subject.id === nodeId && users.includes(finding.subject.name),
      )
      .map(({ trouble }) => troubleId(trouble.kind, trouble.key))
    if (causes.length === 0) return finding
    return { ...finding, causedBy: [...(finding.causedBy ?? []), ...causes], effect: 'Services that fail there' }
  })
  // A task that crashes unmounts its volume for a moment, and a job may fill its disk only briefly.
  const timing = { graceMs: 20 * SECOND_MS, holdMs: 20 * SECOND_MS, mayFlap: true }
  return [...disks.map(({ trouble }) => ({ ...trouble, ...timing })), ...explained]
}
