import type { FeatureParts, FeatureWork, ManagerFeature } from '../../../../manager/feature/feature.ts'
import {
  MANAGER_READ,
  MANAGER_WRITE,
  NODE_READ,
  OWN_HOST,
  rpc,
  streamHandler,
  unaryRpc,
  type Rpc,
} from '../../../../manager/feature/rpc.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { NO_INVENTORIES, type VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupOrder, BackupOverview, BackupRun } from '../../../api/generated/cluster-backups.ts'
import { CLUSTER_BACKUPS_RPC } from '../../../api/generated/methods.ts'
import { flagLabel, type Labels } from '../../../api/swarm/labels/label-values.ts'
import { invalidSpec } from '../../../api/swarm/validate-annotations.ts'
import { CLUSTER_BACKUP_SECRET } from '../../../api/swarm/volume/backup-settings.ts'
import { ShoalError } from '../../../base/errors.ts'
import { groupBy } from '../../../base/group-by.ts'
import { createId } from '../../../base/ids.ts'
import type { RpcMethod } from '../../../base/rpc.ts'
import { CHECK_LABEL, SAME_DISK_WARNING, TEST_LABEL, testStackOf } from '../model.ts'
import { BackupRunner } from './backup-runner.ts'
import {
  coverageWarnings,
  coveredVolumes,
  dataServices,
  leftOutOf,
  protectionNote,
  servicesByStack,
  standaloneVolumes,
} from './coverage.ts'
import { describePlan, replacesData } from './describe-plan.ts'
import {
  clusterBackupFindings,
  overdueVolumes,
  restoreFindings,
  volumeRetentionFindings,
  withoutTests,
} from './findings.ts'
import {
  backupError,
  backupPlanOf,
  openRuns,
  PLAN,
  putPlan,
  putSettingsSecret,
  queueRun,
  RESULTS,
  resultsOf,
  RUN,
  seriesOf,
  updatePlan,
} from './records.ts'
import { ownAccess, RepositoryLink, stateKeyIn } from './repository-link.ts'
import { runningRestore } from './restore-choice.ts'
import { planRestore, type PlanningHost } from './restore-plan.ts'
import { enableBackups, requireManagers } from './schedule.ts'

interface BackupWork extends FeatureWork {
  readonly runner: BackupRunner
}

/** Backups of the state, the pushed images and the sticky volumes together, with their tests and restores. */
export function clusterBackups(): ManagerFeature<BackupWork> {
  const link = new RepositoryLink()
  return {
    name: 'cluster-backups',
    kinds: [PLAN, RESULTS, RUN],
    checkSpec: (_view, spec) => checkLabels(spec.annotations?.labels ?? {}),
    specWarnings: coverageWarnings,
    findTroubles: context => [
      ...clusterBackupFindings(context),
      ...volumeRetentionFindings(context),
      ...restoreFindings(context),
    ],
    adjustTroubles: (_context, findings) => withoutTests(findings),
    protectionNote,
    lead: deps => {
      const runner = new BackupRunner(deps, link)
      return { runner, services: [runner] }
    },
    rpcs: (parts, work) => [...planRpcs(parts, link, work), ...runRpcs(parts, link, work)],
  }
}

function checkLabels(labels: Labels): void {
  flagLabel(labels, TEST_LABEL, true)
  const unknown = Object.keys(labels).find(
    key => key.startsWith('shoal.backup.') && key !== TEST_LABEL && key !== CHECK_LABEL,
  )
  if (unknown !== undefined)
    throw invalidSpec(`label ${unknown} is unknown; there are ${CHECK_LABEL} and ${TEST_LABEL}`)
}

function planRpcs(
  { store, clock, random, inventories }: FeatureParts,
  link: RepositoryLink,
  work: () => BackupWork,
): readonly Rpc[] {
  const { enable, disable, overview, list } = CLUSTER_BACKUPS_RPC
  return [
    slowRpc(enable, async (request, signal) => {
      const [id, nowMs] = [createId(random), clock.nowMs()]
      store.rehearse(tx => enableBackups(tx, request, id, nowMs))
      const repository = link.open(store.view(), request.settings, signal)
      const { entries, isOnSameDisk } = await repository.ask('prepare')
      // Another key would leave the user with a file that opens only some of the backups.
      const entry = entries.findLast(({ series }) => series === seriesOf(store.view()))
      if (entry !== undefined && backupPlanOf(store.view())?.key !== stateKeyIn(request.settings))
        await repository.ask('load', { entry })
      if (!request.dryRun)
        await store.update(tx => {
          enableBackups(tx, request, id, nowMs)
          updatePlan(tx, () => ({ isOnSameDisk }))
        }, signal)
      work().runner.wake()
      const isShared = entry === undefined && entries.length > 0
      return make('BackupLines', {
        lines: [
          ...(isOnSameDisk ? [SAME_DISK_WARNING] : []),
          ...(isShared
            ? ['the repository has backups of another cluster; to bring that one back, use "shoal backup restore"']
            : []),
        ],
      })
    }),
    unaryRpc(disable, MANAGER_WRITE, async (_request, { signal }) => {
      await store.update(tx => {
        putPlan(tx, undefined)
        putSettingsSecret(tx, CLUSTER_BACKUP_SECRET, undefined)
      }, signal)
      return make('BackupLines', {})
    }),
    unaryRpc(overview, MANAGER_READ, () =>
      overviewOf(store.view(), work().runner, inventories?.() ?? NO_INVENTORIES, clock.nowMs()),
    ),
    slowRpc(list, async ({ settings }, signal) => {
      const { entries, warnings } = await link.open(store.view(), settings, signal).ask('list')
      // An empty answer would say that there is no backup.
      if (entries.length === 0 && warnings.length > 0) throw backupError(warnings.join('; '))
      return { entries, warnings }
    }),
  ]
}

function runRpcs(
  { store, clock, random, inventories }: FeatureParts,
  link: RepositoryLink,
  work: () => BackupWork,
): readonly Rpc[] {
  const { start, getRun, cancel, findLeftovers, watchCalls, answer } = CLUSTER_BACKUPS_RPC
  return [
    slowRpc(CLUSTER_BACKUPS_RPC.planRestore, async (order, signal) => {
      const host: PlanningHost = {
        get view() {
          return store.view()
        },
        nowMs: clock.nowMs(),
        inventories: inventories?.() ?? NO_INVENTORIES,
        repository: file => link.open(store.view(), file, signal),
        rehearse: change => store.rehearse(change),
        createId: () => createId(random),
      }
      const running = runningRestore(store.view(), order)
      const { plan, isExact } = await planRestore(host, order, running)
      // An equal order follows the running restore, instead of starting another.
      const choice = running?.order?.backupId ?? plan.choice
      return {
        lines: describePlan(plan),
        // Clients of version 0.4.0 order the restore with this field.
        backupId: isExact && running === undefined ? plan.backupId : choice,
        replacesData: running === undefined && replacesData(store.view(), order, plan),
        plan: { ...plan, choice },
      }
    }),
    unaryRpc(start, MANAGER_WRITE, async (order, { signal }) => {
      const [newId, nowMs] = [createId(random), clock.nowMs()]
      checkOrder(store.view(), order)
      const id = await store.update(tx => queueRun(tx, newId, order, nowMs), signal)
      work().runner.wake()
      return { id }
    }),
    unaryRpc(getRun, MANAGER_READ, ({ id }) => work().runner.shown(findRun(store.view(), id))),
    unaryRpc(cancel, MANAGER_WRITE, async ({ id }, { signal }) => {
      await store.update(tx => {
        const run = findRun(tx, id)
        if (run.endedAtMs === 0) RUN.put(tx, id, { ...run, isCancelled: true })
      }, signal)
      work().runner.wake()
      return { id }
    }),
    unaryRpc(findLeftovers, NODE_READ, ({ names }) => {
      const view = store.view()
      const running = new Set([...view.list('volume'), ...view.list('service')].map(each => testStackOf(nameOf(each))))
      return { names: names.filter(name => !running.has(testStackOf(name))) }
    }),
    rpc(watchCalls, OWN_HOST, (_requests, { signal }) => link.watch(signal)),
    unaryRpc(answer, OWN_HOST, request => {
      link.answer(request)
      return make('BackupLines', {})
    }),
  ]
}

function findRun(view: StoreView, id: string): BackupRun {
  const run = RUN.get(view, id)?.value
  if (run === undefined) throw new ShoalError('not-found', 'object-not-found', `backup run ${id} not found`)
  return run
}

/** A call that reads the repository, and streams its one answer. */
function slowRpc<Req, Res>(
  method: RpcMethod<Req, Res>,
  answer: (request: Req, signal: AbortSignal) => Promise<NoInfer<Res>>,
): Rpc {
  return rpc(
    method,
    MANAGER_WRITE,
    streamHandler(async function* (request: Req, { signal }) {
      yield await answer(request, signal)
    }),
  )
}

function checkOrder(view: StoreView, { action, stack, withStacks, settings }: BackupOrder): void {
  requireManagers(view)
  if (settings === '') ownAccess(view)
  if (stack === '' && withStacks.length > 0) throw backupError('further stacks need a first one')
  if (action === 'restore' || stack === '') return
  const stacks = servicesByStack(view)
  const unknown = [stack, ...withStacks].find(name => name === '' || !stacks.has(name))
  if (unknown !== undefined) throw backupError(`there is no stack ${unknown}; "shoal stack ls" lists them`)
  if (action === 'test' && resultsOf(view, stack).atMs === 0)
    throw backupError(`the stack ${stack} has no complete backup yet: run "shoal backup create ${stack}"`)
}

function overviewOf(
  view: StoreView,
  runner: BackupRunner,
  inventories: VolumeInventories,
  nowMs: number,
): BackupOverview {
  const plan = backupPlanOf(view)
  const runs = openRuns(view).map(run => runner.shown(run))
  const volumes = groupBy(coveredVolumes(view), ({ stack }) => stack)
  return {
    plan: plan && { ...plan, key: '' },
    running: runs[0],
    runs,
    overdue: overdueVolumes(view, nowMs).map(({ text }) => text),
    leftOut: standaloneVolumes(view, inventories),
    data: { services: dataServices(view) },
    stacks: [...servicesByStack(view)].map(([stack, services]) => ({
      results: resultsOf(view, stack),
      volumes: volumes.get(stack)?.length ?? 0,
      leftOut: leftOutOf(services),
    })),
  }
}
