/** Has nodes pull the images of a restore while the present services still run. */
import { hostnameIn } from '../../../../manager/store/cluster-volume-users.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { make } from '../../../api/codec/codec.ts'
import type { PlannedService } from '../../../api/generated/cluster-backups.ts'
import type { Task } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { imagesOfTask } from '../../../api/swarm/task-images.ts'
import { isAtLeast, isTaskDesired, stateOf } from '../../../api/swarm/task-state.ts'
import { isAtStake, nodesWithout, overrideHint } from './plan-services.ts'
import { backupError } from './records.ts'
import type { RunContext } from './run-context.ts'
import type { StackCopy } from './stack-copy.ts'

const PULL_MS_MAX = 30 * 60_000

interface Pull {
  readonly spec: ServiceSpec
  readonly nodeId: string
}

/**
 * Prepares a one-off task with each image on each node that needs it, and never starts it. Its lease is not renewed,
 * so it also vanishes if the run ends abruptly; a later task then joins the pull that it has begun.
 * @throws ShoalError `cluster-backup-failed`
 */
export async function pullImages(run: RunContext, copy: StackCopy, rows: readonly PlannedService[]): Promise<void> {
  const wanted = copy.content.services.flatMap(spec => {
    const row = rows.find(({ name }) => name === nameOf({ spec }))
    if (row === undefined || !isAtStake(run.view, copy.name, row.name)) return []
    return nodesWithout(run.view, spec, row.hostnames).map(nodeId => ({ spec, nodeId }))
  })
  const keyOf = ({ spec, nodeId }: Pull): string => `${nodeId} ${imagesOfTask(spec.task).join()}`
  const endMs = run.nowMs + PULL_MS_MAX
  for (let open = [...new Map(wanted.map(pull => [keyOf(pull), pull])).values()]; open[0] !== undefined;) {
    if (run.nowMs >= endMs) throw pullFailure(run.view, copy, open[0], 'it took over half an hour')
    const ids = open.map(() => run.createId())
    const tasks = open.map((pull, at) => pullTask(pull, ids[at] ?? '', run.nowMs))
    await run.update(tx => tasks.forEach(task => tx.create('task', task)))
    await run.until(view => ids.every(id => isSettled(view.get('task', id))), endMs - run.nowMs)
    const ended = ids.map(id => run.view.get('task', id))
    await run.update(tx => {
      for (const task of ids.flatMap(id => tx.get('task', id) ?? []))
        tx.update('task', { ...task, desiredState: 'remove' })
    })
    for (const [at, pull] of open.entries()) {
      const task = ended[at]
      if (task !== undefined && ['failed', 'rejected'].includes(stateOf(task)))
        throw pullFailure(run.view, copy, pull, task.status?.err ?? '')
      if (run.view.get('node', pull.nodeId)?.status?.state === 'down')
        throw pullFailure(run.view, copy, pull, 'the node is down')
    }
    open = open.filter((_pull, at) => ended[at]?.status?.state !== 'ready')
  }
}

function isSettled(task: Task | undefined): boolean {
  return task === undefined || !isTaskDesired(task) || isAtLeast(stateOf(task), 'ready')
}

/** It has no volume, network, secret or reservation, so it takes nothing from the present tasks. */
function pullTask({ spec, nodeId }: Pull, id: string, nowMs: number): Task {
  const { image, registryAuth, mounts = [] } = spec.task?.container ?? {}
  const name = nameOf({ spec })
  return make('Task', {
    id,
    nodeId,
    desiredState: 'ready',
    annotations: { name: `${name}.pull.${id}` },
    serviceAnnotations: { name },
    status: { state: 'assigned', message: 'pulling for a restore', timestampMs: nowMs, appliedAtMs: nowMs },
    oneOff: { isPinned: true },
    logDriver: { name: 'none' },
    spec: {
      container: { image, registryAuth, command: ['true'], mounts: mounts.filter(({ type }) => type === 'image') },
      restart: { condition: 'none' },
    },
  })
}

function pullFailure(view: StoreView, { name }: StackCopy, { spec, nodeId }: Pull, why: string): Error {
  return backupError(
    `node ${hostnameIn(view, nodeId)} failed to get the image of ${nameOf({ spec })}: ${why}; ` +
      `pull or load it there, or, ${overrideHint(name)}`,
  )
}
