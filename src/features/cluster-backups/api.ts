import { make } from '../../api/codec/codec.ts'
import type {
  BackupAction,
  BackupEntry,
  BackupLines,
  BackupOrder,
  BackupOverview,
  BackupRun,
  DataService,
  RestorePlan,
  StackProtection,
  VolumeData,
} from '../../api/generated/cluster-backups.ts'
import { CLUSTER_BACKUPS_RPC } from '../../api/generated/methods.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { checkInScope, isInScope } from '../../api/swarm/stack-scope.ts'
import { safeError } from '../../api/swarm/trouble/new-trouble.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { onlyAnswer } from '../../base/rpc.ts'
import { managerCaller, type CallManager } from '../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../daemon/feature.ts'
import { admin, ADMIN, ruledRoute, scoped, type RuledRoute } from '../../http/access/route-rules.ts'
import { object, STRINGS } from '../../http/json/shape.ts'
import type { ApiRequest } from '../../http/server/api-request.ts'
import { scopeOf } from '../../http/server/caller.ts'
import { empty, json } from '../../http/server/reply.ts'
import type { Handler } from '../../http/server/route.ts'
import {
  SAME_DISK_WARNING,
  type BackupEntryJson,
  type BackupLinesJson,
  type BackupOrderJson,
  type BackupOverviewJson,
  type BackupRunJson,
  type DataServiceJson,
  type EnableBackupsJson,
  type RestorePlanJson,
  type StackProtectionJson,
  type VolumeDataJson,
} from './model.ts'

/** Longer than restic may take to give up on a repository that does not answer. */
const REPOSITORY_TIMEOUT_MS = 300_000
const ENABLE_BODY = object({
  Settings: 'string',
  Schedule: 'string',
  Keep: 'string',
  TestSchedule: 'string',
  DryRun: 'boolean',
})
const ORDER_BODY = object({
  Stack: 'string',
  Backup: 'string',
  Settings: 'string',
  WithStacks: STRINGS,
  BeforeDeployment: 'boolean',
  Trial: 'boolean',
  AcceptSizes: 'boolean',
})

const ORDER_FIELDS: Readonly<Record<BackupAction | 'search', readonly (keyof BackupOrderJson)[]>> = {
  backup: ['Stack', 'WithStacks', 'BeforeDeployment'],
  test: ['Stack', 'AcceptSizes'],
  restore: ['Stack', 'Backup', 'Settings', 'Trial'],
  search: ['Settings'],
}

/** API routes for the cluster's backups. A deployer may only have its own stack saved before a deployment. */
export function clusterBackupsApi({ swarm }: Pick<FeatureDeps, 'swarm'>): FeatureApi {
  const message = `backups of the cluster need ${versionNeeded('cluster-backups')} on all managers`
  const outdated = (): Error => new ShoalError('not-implemented', 'managers-outdated', message)
  const callSlowly: CallManager = async (method, request, signal) => {
    await swarm.untilManagerAnswers()
    return onlyAnswer(swarm.manager(), method, request, { signal, timeoutMs: REPOSITORY_TIMEOUT_MS }).catch(
      (error: unknown) => {
        throw hasCode(error, 'no-such-method') ? outdated() : error
      },
    )
  }
  const cannotCancel = (): Error =>
    new ShoalError(
      'not-implemented',
      'managers-outdated',
      'the leader is too old to cancel a run: upgrade the managers',
    )
  const runs = runRoutes(managerCaller(swarm, outdated), managerCaller(swarm, cannotCancel))
  return { routes: [...repositoryRoutes(callSlowly), ...runs] }
}

function repositoryRoutes(call: CallManager): readonly RuledRoute[] {
  return [
    ruledRoute('PUT', '/shoal/cluster-backups', admin('backup enable'), async request => {
      const {
        Settings: settings,
        Schedule: schedule,
        Keep: keep,
        TestSchedule: testSchedule,
        DryRun: dryRun,
      } = await request.json<EnableBackupsJson>(ENABLE_BODY)
      return json(
        linesJson(
          await call(
            CLUSTER_BACKUPS_RPC.enable,
            make('EnableBackupsRequest', { settings, schedule, keep, testSchedule, dryRun }),
            request.signal,
          ),
        ),
      )
    }),
    ruledRoute('POST', '/shoal/cluster-backups/search', ADMIN, async request => {
      const { Settings: settings = '' } = await bodyOf(request, 'search')
      const { entries, warnings } = await call(CLUSTER_BACKUPS_RPC.list, { settings }, request.signal)
      return json(entries.map(entry => ({ ...entryJson(entry), ...(warnings.length > 0 && { Warnings: warnings }) })))
    }),
    ruledRoute('POST', '/shoal/cluster-backups/plan', ADMIN, async request =>
      json(linesJson(await call(CLUSTER_BACKUPS_RPC.planRestore, await orderOf(request, 'restore'), request.signal))),
    ),
  ]
}

function runRoutes(call: CallManager, callNewer: CallManager): readonly RuledRoute[] {
  const start =
    (action: BackupAction): Handler<{ readonly ID: string }> =>
    async request => {
      const order = await orderOf(request, action)
      checkDeployer(request, order)
      return json({ ID: (await call(CLUSTER_BACKUPS_RPC.start, order, request.signal)).id }, 202)
    }
  return [
    ruledRoute('GET', '/shoal/cluster-backups', scoped(ADMIN), async request =>
      json(overviewJson(await call(CLUSTER_BACKUPS_RPC.overview, {}, request.signal), scopeOf(request))),
    ),
    ruledRoute('DELETE', '/shoal/cluster-backups', admin('backup disable'), async ({ signal }) => {
      await call(CLUSTER_BACKUPS_RPC.disable, {}, signal)
      return empty(204)
    }),
    ruledRoute('POST', '/shoal/cluster-backups/create', scoped(admin('backup create')), start('backup')),
    ruledRoute('POST', '/shoal/cluster-backups/test', admin('backup test'), start('test')),
    ruledRoute('POST', '/shoal/cluster-backups/restore', admin('backup restore'), start('restore')),
    ruledRoute('GET', '/shoal/cluster-backups/runs/{id}', scoped(ADMIN), async request => {
      const run = await call(CLUSTER_BACKUPS_RPC.getRun, { id: request.params.id ?? '' }, request.signal)
      checkDeployer(request, run.order ?? make('BackupOrder', {}))
      return json(runJson(scopeOf(request) === undefined ? run : { ...run, error: run.error && safeError(run.error) }))
    }),
    ruledRoute('DELETE', '/shoal/cluster-backups/runs/{id}', scoped(admin('backup cancel')), async request => {
      const run = await call(CLUSTER_BACKUPS_RPC.getRun, { id: request.params.id ?? '' }, request.signal)
      checkDeployer(request, run.order ?? make('BackupOrder', {}))
      await callNewer(CLUSTER_BACKUPS_RPC.cancel, { id: run.id }, request.signal)
      return empty(204)
    }),
  ]
}

function checkDeployer(request: ApiRequest, { stack, withStacks, reason }: BackupOrder): void {
  const scope = scopeOf(request)
  if (scope === undefined) return
  if (stack === '' || reason !== 'deployment')
    throw new ShoalError(
      'permission-denied',
      'backup-not-permitted',
      'a deployer gets a backup only before a deployment: ask an admin',
    )
  for (const each of [stack, ...withStacks]) checkInScope(scope, each)
}

async function bodyOf(request: ApiRequest, action: keyof typeof ORDER_FIELDS): Promise<BackupOrderJson> {
  const body = await request.json<BackupOrderJson>(ORDER_BODY)
  const foreign = Object.keys(body).find(field => !ORDER_FIELDS[action].some(own => own === field))
  if (foreign !== undefined) throw new ShoalError('invalid-argument', 'invalid-json', `a ${action} takes no ${foreign}`)
  return body
}

async function orderOf(request: ApiRequest, action: BackupAction): Promise<BackupOrder> {
  const body = await bodyOf(request, action)
  return make('BackupOrder', {
    action,
    stack: body.Stack,
    withStacks: [...new Set(body.WithStacks)].filter(stack => stack !== body.Stack),
    ...(body.BeforeDeployment === true && { reason: 'deployment' }),
    acceptsSizes: body.AcceptSizes,
    backupId: body.Backup === 'latest' ? '' : body.Backup,
    settings: body.Settings,
    isTrial: body.Trial,
  })
}

/** @param scope the stacks of a deployer, who learns nothing about the others or about the repository */
export function overviewJson(
  { plan, stacks, running, runs, overdue, leftOut, data }: BackupOverview,
  scope: readonly string[] | undefined,
): BackupOverviewJson {
  const all = stacks.map(protectionJson).sort((a, b) => a.Stack.localeCompare(b.Stack))
  const Plan = plan && {
    Repository: plan.repository,
    Schedule: plan.schedule,
    Keep: plan.keep,
    Next: isoTime(plan.nextAtMs),
    TestSchedule: plan.testSchedule,
    NextTest: isoTime(plan.nextTestAtMs),
    Problems: [
      plan.failure?.message ?? [],
      overdue.map(text => `overdue: ${text}`),
      plan.retentionFailure === undefined ? [] : `old backups were not removed: ${plan.retentionFailure.message}`,
      plan.testFailure === undefined ? [] : `the test has failed: ${plan.testFailure.message}`,
      plan.isOnSameDisk ? SAME_DISK_WARNING : [],
    ].flat(),
  }
  const Services = (data?.services ?? []).map(serviceJson)
  // An earlier leader sends only its first run.
  const open = runs.length === 0 && running !== undefined ? [running] : runs
  if (scope === undefined) {
    const Runs = open.map(runJson)
    return { Plan, Stacks: all, Running: Runs[0], Runs, LeftOut: leftOut, Services, AllServices: data !== undefined }
  }
  const isOwnRun = ({ order }: BackupRun): boolean =>
    order?.reason === 'deployment' && [order.stack, ...order.withStacks].every(stack => isInScope(scope, stack))
  const own = all.filter(({ Stack }) => Stack !== '' && isInScope(scope, Stack))
  return {
    Plan: Plan && { ...Plan, Repository: '', Problems: [] },
    Stacks: own.map(each => ({ ...each, TestError: each.TestError && safeError(each.TestError) })),
    Runs: open.filter(isOwnRun).map(runJson),
    Services: Services.filter(({ Stack }) => isInScope(scope, Stack)),
  }
}

function serviceJson({ name, stack, networks, isDatabase, isSaved }: DataService): DataServiceJson {
  return { Name: name, Stack: stack, Networks: networks, Database: isDatabase, Saved: isSaved }
}

function protectionJson({
  results = make('BackupResults', {}),
  volumes,
  leftOut,
}: StackProtection): StackProtectionJson {
  return {
    Stack: results.stack,
    Volumes: volumes,
    Last: isoTime(results.atMs),
    Size: results.bytes,
    PauseMs: results.pauseMs,
    LastTest: isoTime(results.testAtMs),
    TestError: results.testError,
    Untested: results.skipped,
    LeftOut: leftOut,
  }
}

function runJson({ id, order, endedAtMs, progress, lines, savedId, error }: BackupRun): BackupRunJson {
  return {
    ID: id,
    Action: order?.action ?? 'backup',
    Stack: order?.stack ?? '',
    Ended: endedAtMs > 0,
    Progress: progress,
    Lines: lines,
    Saved: savedId,
    Error: error,
  }
}

function entryJson({ id, atMs, series, reason, isWhole, stacks, bytes, failures }: BackupEntry): BackupEntryJson {
  return {
    ID: id,
    Time: isoTime(atMs),
    Cluster: series,
    Reason: reason,
    Whole: isWhole,
    Stacks: stacks,
    Size: bytes,
    Failures: failures,
  }
}

function linesJson({ lines, backupId, replacesData, plan }: BackupLines): BackupLinesJson {
  return { Lines: lines, Backup: backupId, ReplacesData: replacesData, Plan: plan && planJson(plan) }
}

function planJson({ backupId, atMs, choice, stacks, volumes, services, notes }: RestorePlan): RestorePlanJson {
  return {
    Backup: backupId,
    Time: isoTime(atMs),
    Choice: choice,
    Stacks: stacks.map(stack => ({
      Name: stack.name,
      Backup: stack.backupId,
      Time: isoTime(stack.atMs),
      Notes: stack.notes,
      Obstacle: stack.obstacle,
    })),
    Volumes: volumes.map(volume => ({
      Stack: volume.stack,
      Name: volume.name,
      Step: volume.step,
      Snapshot: volume.snapshot,
      Data: volume.data && dataJson(volume.data),
      Size: volume.bytes,
      Node: volume.hostname,
      Newer: volume.newer.map(dataJson),
      Reason: volume.reason,
    })),
    Services: services.map(service => ({
      Stack: service.stack,
      Name: service.name,
      Step: service.step,
      Image: service.image,
      ImageSource: service.imageSource,
      Nodes: service.hostnames,
      Unplaced: service.unplaced,
      Notes: service.notes,
    })),
    Notes: notes,
  }
}

function dataJson({ place, id, atMs, hostname }: VolumeData): VolumeDataJson {
  return { Place: place, ID: id, Time: isoTime(atMs), Node: hostname }
}

function isoTime(ms: number): string {
  return ms === 0 ? '' : new Date(ms).toISOString()
}
