import { messageOf, ShoalError } from '../../base/errors.ts'
import type { AdoptDeps, Clusters } from './adopt-host.ts'
import { createRecord, updateRecord, type MoveRecord } from './move-record.ts'
import { moveToDocker } from './move-to-docker.ts'
import { stickyNodeOf, withDataPlacement } from './plan/data-placement.ts'
import { titleOf } from './plan/describe-plan.ts'
import type { Move } from './plan/plan-moves.ts'
import { forShoal } from './plan/service-specs.ts'
import { setVolumesNode, copyVolumesToShoal, keepAnonymousVolumes } from './steps/copy-volumes.ts'
import { parkInDocker, waitForPortsReleased, waitUntilRunning, waitUntilStopped } from './steps/switch-services.ts'
import { readCluster, type ClusterState } from './survey.ts'

/** A move whose networks, secrets, configs and images are in Shoal. */
export interface PreparedMove extends Move {
  readonly docker: ClusterState
  /** Image in Shoal by service name. */
  readonly images: ReadonlyMap<string, string>
}

/**
 * Stops the services in Docker, copies their volumes, and starts them in Shoal; or continues where the record says.
 * @throws ShoalError `adopt-failed`, after it has returned the services to Docker if it could
 */
export async function moveToShoal(clusters: Clusters, move: PreparedMove, deps: AdoptDeps): Promise<void> {
  const beganMs = deps.clock.monotonicMs()
  let record = await claim(clusters, move)
  try {
    if (record.phase === 'stopping') {
      deps.report('  stopping the services in Docker')
      await keepAnonymousVolumes(clusters.hosts, move.services)
      await parkInDocker(clusters, move.services)
      await waitUntilStopped(clusters, 'docker', move.services, deps)
      await copyVolumesToShoal(clusters.hosts, record.volumes, deps)
      await waitForPortsReleased(clusters, record, deps)
      deps.signal.throwIfAborted()
      record = await updateRecord(clusters.docker, record, { phase: 'starting' })
    }
    deps.report('  starting the services in Shoal')
    await createServices(clusters, move, deps)
    await waitUntilRunning(clusters.shoal, record, deps)
  } catch (error) {
    deps.signal.throwIfAborted()
    throw await rollBackToDocker(clusters, { ...move, record }, error, deps)
  }
  await updateRecord(clusters.docker, record, { phase: 'adopted' })
  deps.report(`${titleOf(move)} runs in Shoal (${Math.round((deps.clock.monotonicMs() - beganMs) / 1000)} s)`)
}

/** Creates the move's progress record, or bumps its version so that an earlier run fails at its next phase. */
async function claim({ docker }: Clusters, { record, stacks, services, volumes }: Move): Promise<MoveRecord> {
  if (record !== undefined) return updateRecord(docker, record, {})
  const saved = services.map(({ id, name, replicas, ports, running }) => ({
    ...{ id, name, ports, running },
    ...(replicas === undefined ? {} : { replicas }),
  }))
  const nodes = Object.fromEntries(services.flatMap(({ name, nodes }) => (nodes === undefined ? [] : [[name, nodes]])))
  return createRecord(docker, { stacks, services: saved, volumes }, { phase: 'stopping', nodes })
}

async function createServices(clusters: Clusters, move: PreparedMove, deps: AdoptDeps): Promise<void> {
  const shoal = await readCluster(clusters.shoal)
  const shoalSocket = clusters.hosts[0]?.sockets.shoal ?? ''
  for (const service of move.services) {
    const { name } = service
    if (shoal.services.some(({ Spec }) => Spec?.Name === name)) continue
    const image = move.images.get(name) ?? ''
    const node = stickyNodeOf(service, move.services)
    if (node !== undefined) await setVolumesNode(clusters, service.volumes, node, deps)
    const pinned = withDataPlacement(service, move.services, move.docker.nodes)
    const body = forShoal(pinned, { docker: move.docker, shoal, image, shoalSocket })
    await clusters.shoal.json('POST', '/services/create', { body, headers: await deps.registryHeaders(image) })
  }
}

async function rollBackToDocker(
  clusters: Clusters,
  move: Move & { readonly record: MoveRecord },
  cause: unknown,
  deps: AdoptDeps,
): Promise<ShoalError> {
  const failure = `${titleOf(move)} did not come up in Shoal: ${messageOf(cause)}`
  deps.report(`  ${failure}; returning it to Docker`)
  const outcome = await moveToDocker(clusters, move, deps).then(
    () => 'It runs in Docker again.',
    (error: unknown) => `Its return to Docker is incomplete: ${messageOf(error)}. Run the command again with --back.`,
  )
  return new ShoalError('failed-precondition', 'adopt-failed', `${failure}. ${outcome}`, { cause })
}
