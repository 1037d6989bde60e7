import { hasCode } from '../../../../src/base/errors.ts'
import type { TaskGroup } from '../../../../src/base/async/task-group.ts'
import type { StartLimiter } from '../../start-limiter.ts'
import type { LocalVolumes } from '../../volume/local-volumes.ts'
import type { Container } from '../record/container.ts'
import { isUp, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerTable } from '../record/container-table.ts'
import type { Lifecycle } from './lifecycle.ts'
import { comesBack, startsWithDaemon } from '../record/restart-policy.ts'
import { dependenciesOf, startOrder } from './start-order.ts'

export interface StartWithDaemonOptions {
  readonly table: ContainerTable
  readonly lifecycle: Lifecycle
  readonly volumes: LocalVolumes
  readonly tasks: TaskGroup
  /** Limits how many of the background starts run at once. */
  readonly turns: StartLimiter
}

/**
 * Applies restart policies at the daemon's start. Resolves when all containers that can start now have started.
 * Containers with volumes of a plugin, and those that depend on them, start in the background, since the plugin may
 * itself be a container or a service.
 * @param lost containers that a reboot or a killed monitor ended
 */
export async function startContainersWithDaemon(
  { table, lifecycle, volumes, tasks, turns }: StartWithDaemonOptions,
  lost: ReadonlySet<Container>,
): Promise<void> {
  const find = (ref: string): ContainerRecord | undefined => findOne(table, ref)
  const waiting = new Map<string, Promise<void>>()
  const records = table.all().map(({ record }) => record)
  for (const { id } of startOrder(records, find)) {
    const container = table.find(id)
    if (container === undefined || isUp(container.state)) continue
    const start = (): Promise<void> => startOne(lifecycle, container, lost.has(container))
    const pendingDependencies = dependenciesOf(container.record, find).flatMap(other => waiting.get(other.id) ?? [])
    const needsPlugin = container.record.mounts.some(
      mount => mount.Type === 'volume' && mount.Name !== undefined && volumes.isOfPlugin(mount.Name),
    )
    if (pendingDependencies.length === 0 && !needsPlugin) {
      await start()
      continue
    }
    const started = Promise.all(pendingDependencies).then(() => turns.run(start))
    waiting.set(id, started)
    tasks.run('start a container with the daemon', () => started)
  }
}

/** An id prefix in a link may be ambiguous by now; the container's own start reports that. */
function findOne(table: ContainerTable, ref: string): ContainerRecord | undefined {
  try {
    return table.find(ref)?.record
  } catch (error) {
    if (hasCode(error, 'ambiguous-reference')) return undefined
    throw error
  }
}

async function startOne(lifecycle: Lifecycle, container: Container, isLost: boolean): Promise<void> {
  const endedWithMachine = isLost || container.state.endedWithMachine === true
  // `always` and `unless-stopped` start with the daemon. comesBack() tests the restart policy against the exit code.
  const shouldStart =
    startsWithDaemon(container.record) || (endedWithMachine && comesBack(container.record, container.state.exitCode))
  if (shouldStart) await lifecycle.startWithDaemon(container)
  else if (container.state.status === 'exited') await lifecycle.retry(container)
}
