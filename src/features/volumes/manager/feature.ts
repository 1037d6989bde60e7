import { databaseProblems } from '../../../../manager/control/database-sharing.ts'
import { volumeWriteFault } from '../../../../manager/control/deployer/admin-rights.ts'
import { Ownership } from '../../../../manager/control/deployer/ownership.ts'
import type { FeatureWork, ManagerFeature } from '../../../../manager/feature/feature.ts'
import {
  MANAGER_READ,
  MANAGER_WRITE,
  NODE_READ,
  NODE_WRITE,
  rpc,
  unaryRpc,
  type Rpc,
} from '../../../../manager/feature/rpc.ts'
import { serviceSubject, type Finding, type DetectionContext } from '../../../../manager/troubles/finding.ts'
import { groupByCause } from '../../../../manager/troubles/volume-findings.ts'
import { BACKUP_NODE_RPC, BACKUPS_RPC, STICKY_VOLUMES_RPC, VOLUME_NODE_RPC } from '../../../api/generated/methods.ts'
import { withAdoptedPlacement } from '../../../api/swarm/labels/adopted-placement.ts'
import { sentence } from '../../../api/swarm/trouble/new-trouble.ts'
import { splitFirst } from '../../../base/rpc.ts'
import { BackupService, nodeIdOf } from './backup/backup-service.ts'
import { VolumeService } from './volume-service.ts'

interface VolumeLeaderServices extends FeatureWork {
  readonly volumes: VolumeService
  readonly backups: BackupService
}

/** Sticky volumes with their moves, copies and backups. Their records are the kind `volume`. */
export const VOLUMES: ManagerFeature<VolumeLeaderServices> = {
  name: 'volumes',
  adjustSpec: (spec, current) => withAdoptedPlacement(spec, current?.spec),
  findTroubles: sharedDatabaseFindings,
  rpcs: (deps, work) => [
    unaryRpc(STICKY_VOLUMES_RPC.checkWrite, MANAGER_READ, ({ name, stacks, stack }) => ({
      refusal: deps.store.rehearse(tx => volumeWriteFault(new Ownership(tx, stacks, stack), name)) ?? '',
    })),
    ...volumeRpcs(
      () => work().volumes,
      () => work().backups,
    ),
    ...backupRpcs(() => work().backups),
  ],
  lead: deps => {
    const volumes = new VolumeService(deps)
    const backups = new BackupService(deps, () => volumes.context())
    return {
      volumes,
      backups,
      inventories: volumes.inventories,
      failovers: volumes.reconciler,
      services: [volumes, backups],
      reconcilers: [volumes.reconciler, backups.reconciler],
    }
  },
}

function volumeRpcs(volumes: () => VolumeService, backups: () => BackupService): readonly Rpc[] {
  const { list, move, use } = STICKY_VOLUMES_RPC
  const { report, findNeeded, judgeCopy, watch, acquire, renewLease, tunnel } = VOLUME_NODE_RPC
  return [
    unaryRpc(list, MANAGER_READ, () => volumes().list()),
    unaryRpc(move, MANAGER_WRITE, (request, { signal }) => volumes().move(request, signal)),
    unaryRpc(use, MANAGER_WRITE, (request, { signal }) => volumes().use(request, signal)),
    unaryRpc(report, NODE_WRITE, async (request, caller) => {
      await volumes().report(request, caller)
      return {}
    }),
    // These RPCs need a confirmed leader. A deposed leader must not let a task start or renew a lease, and nodes would
    // delete the copies that its stale records omit.
    unaryRpc(findNeeded, NODE_READ, ({ names }) => ({ names: volumes().findNeeded(names) })),
    unaryRpc(judgeCopy, NODE_READ, (request, caller) => volumes().judgeCopy(request, caller)),
    unaryRpc(acquire, NODE_READ, (request, caller) => {
      backups().newVolumes.require(request.taskId)
      return volumes().acquire(request, caller)
    }),
    unaryRpc(renewLease, NODE_READ, (request, caller) => volumes().renewLease(request, caller)),
    rpc(watch, NODE_READ, (requests, caller) => volumes().watch(requests, caller)),
    rpc(tunnel, NODE_READ, (requests, caller) => volumes().tunnel(requests, caller)),
  ]
}

function backupRpcs(backups: () => BackupService): readonly Rpc[] {
  const { status, start, cancel, find, restore } = BACKUPS_RPC
  const { claim, report, watchSearches, answerSearch } = BACKUP_NODE_RPC
  return [
    unaryRpc(status, MANAGER_READ, () => backups().status()),
    unaryRpc(start, MANAGER_WRITE, (request, caller) => backups().backUp(request, caller)),
    unaryRpc(cancel, MANAGER_WRITE, async (request, caller) => {
      await backups().cancel(request, caller)
      return {}
    }),
    rpc(find, MANAGER_WRITE, async function* (requests, caller) {
      yield await backups().find((await splitFirst(requests)).first, caller)
    }),
    rpc(restore, MANAGER_WRITE, async function* (requests, caller) {
      yield await backups().restore((await splitFirst(requests)).first, caller)
    }),
    unaryRpc(claim, NODE_READ, ({ jobId }, caller) => backups().claim(jobId, caller)),
    unaryRpc(report, NODE_WRITE, async (request, caller) => {
      await backups().report(request, caller)
      return {}
    }),
    rpc(watchSearches, NODE_WRITE, async function* (_requests, caller) {
      yield* backups().searches.watch(nodeIdOf(caller), backups().signalOf(caller))
    }),
    unaryRpc(answerSearch, NODE_WRITE, (answer, caller) => {
      backups().searches.answer(nodeIdOf(caller), answer)
      return {}
    }),
  ]
}

/** Services that can run two servers on a database's files. The managers refuse new ones, but stop none. */
function sharedDatabaseFindings({ view }: DetectionContext): readonly Finding[] {
  return groupByCause(
    view.list('service').flatMap((service): readonly Finding[] => {
      const [problem] = databaseProblems(view, service)
      if (problem === undefined) return []
      const subject = serviceSubject(service)
      return [
        {
          kind: 'database-shared',
          key: service.id,
          subject,
          title: `The database of ${subject.name} is at risk from a second server`,
          cause: sentence(problem.cause),
          remedy: `${problem.remedy}. Nothing was stopped, but a node refuses to start a second server again.`,
        },
      ]
    }),
  )
}
