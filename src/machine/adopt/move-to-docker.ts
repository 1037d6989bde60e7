import type { AdoptDeps, Clusters } from './adopt-host.ts'
import { removeRecord, updateRecord, type MoveRecord, type MoveState } from './move-record.ts'
import { titleOf } from './plan/describe-plan.ts'
import { nodesOfService, runningTasks } from './plan/placement.ts'
import type { Move } from './plan/plan-moves.ts'
import { waitFor } from './requests.ts'
import { copyVolumesToDocker, removeShoalVolumes } from './steps/copy-volumes.ts'
import {
  parkInDocker,
  removeFromShoal,
  unparkInDocker,
  waitForPortsReleased,
  waitUntilRunning,
  waitUntilStopped,
} from './steps/switch-services.ts'
import { readCluster, readStickyVolumes } from './survey.ts'

/** Returns services and their current data to Docker, from any phase of a move. */
export async function moveToDocker(
  clusters: Clusters,
  move: Move & { readonly record: MoveRecord },
  deps: AdoptDeps,
): Promise<void> {
  const { docker, hosts } = clusters
  let record = await updateRecord(docker, move.record, await initialReturnState(clusters, move))
  if (record.phase === 'returning') {
    deps.report('  stopping the services in Shoal')
    // Park the Docker services (no tasks, no ports) again: a deployment to the wrong cluster may have started them.
    await parkInDocker(clusters, move.services)
    await removeFromShoal(clusters, record)
    await waitUntilStopped(clusters, 'shoal', move.services, deps)
    await waitUntilStopped(clusters, 'docker', move.services, deps)
    await copyVolumesToDocker(clusters, record.volumes, record.config.ID ?? '', deps)
    await waitForPortsReleased(clusters, record, deps)
    record = await updateRecord(docker, record, { phase: 'restarting' })
  }
  await waitFor(deps, deps.timeoutMs, async () => removeShoalVolumes(hosts, record.volumes))
  deps.report('  starting the services in Docker')
  await unparkInDocker(clusters, record)
  await removeRecord(docker, record)
  await waitUntilRunning(docker, record, deps)
  deps.report(`${titleOf(move)} runs in Docker`)
}

async function initialReturnState(
  { shoal }: Clusters,
  move: Move & { readonly record: MoveRecord },
): Promise<Partial<MoveState>> {
  const { phase, nodes } = move.record
  // Skip copying the volumes back: Shoal has not started anything, and its copies may be incomplete.
  if (phase === 'stopping') return { phase: 'restarting' }
  if (phase === 'starting') return { phase: 'returning' }
  if (phase !== 'adopted') return {}
  // The user may have moved a service to other nodes since, and the current data is there.
  const state = await readCluster(shoal)
  const sticky = await readStickyVolumes(shoal)
  const current = Object.entries(nodes).map(([name, before]) => {
    const id = state.services.find(({ Spec }) => Spec?.Name === name)?.ID ?? name
    // Without running tasks, use the location of the sticky volumes, which can move even while their service has no
    // task.
    const volumes = move.services.find(service => service.name === name)?.volumes ?? []
    const primaryCopies = sticky.filter(({ Name, Secondary }) => volumes.includes(Name) && Secondary !== true)
    const hasTasks = runningTasks(state.tasks, id).length > 0
    const now =
      hasTasks || primaryCopies.length === 0
        ? nodesOfService(state, id)
        : [...new Set(primaryCopies.map(({ Node }) => Node))]
    return [name, now.every(hostname => before.includes(hostname)) ? before : now] as const
  })
  return { phase: 'returning', nodes: Object.fromEntries(current) }
}
