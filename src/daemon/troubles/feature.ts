import { hostname } from 'node:os'
import { TROUBLES_RPC } from '../../api/generated/methods.ts'
import type { ClusterCountsJson, TroubleJson, TroublesJson } from '../../api/engine/trouble-json.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import type { ClusterCounts, ListTroublesResponse, Trouble, TroubleSubject } from '../../api/generated/troubles.ts'
import type { StackScope } from '../../api/swarm/stack-scope.ts'
import { clockJumpTrouble, isSuspectJump } from '../../api/swarm/trouble/clock-trouble.ts'
import { newTrouble } from '../../api/swarm/trouble/new-trouble.ts'
import { jumpOf } from '../../base/clock.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { ruledRoute, scoped, VIEWER } from '../../http/access/route-rules.ts'
import { timeText } from '../../http/convert/json-value.ts'
import { scopeOf } from '../../http/server/caller.ts'
import { json } from '../../http/server/reply.ts'
import { managerCaller } from '../api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../feature.ts'
import { deployerTroubles } from './deployer-troubles.ts'
import { ownTroubles, restartLoops, type HostState } from './own-troubles.ts'

type Deps = Pick<FeatureDeps, 'swarm' | 'control' | 'engine' | 'agent' | 'diskState' | 'taskDisks' | 'clock'>

/** Serves the troubles: the cluster's on a manager, otherwise this host's. Their texts are safe for viewers. */
export function troubles(deps: Deps): FeatureApi {
  return {
    routes: [
      ruledRoute('GET', '/shoal/troubles', scoped(VIEWER), async request => {
        const scope = scopeOf(request)
        return json(await (scope === undefined ? read(deps, request.signal) : readStacks(deps, scope, request.signal)))
      }),
    ],
  }
}

async function readStacks(deps: Deps, scope: StackScope, signal: AbortSignal): Promise<TroublesJson> {
  const all = await askManager(deps, signal)
  const services = await deps.control.list('service', {}, signal)
  return { ...answerToJson(deployerTroubles(all, services, scope)), Stacks: scope }
}

async function askManager({ swarm }: Deps, signal: AbortSignal): Promise<ListTroublesResponse> {
  const message = `the list of troubles needs ${versionNeeded('resources')} on the leader: upgrade all managers`
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  return call(TROUBLES_RPC.list, {}, signal).catch((error: unknown) => {
    // A manager exits when it is demoted or upgraded. The second call waits for the outcome.
    if (!hasCode(error, 'rpc-unavailable')) throw error
    return call(TROUBLES_RPC.list, {}, signal)
  })
}

async function read(deps: Deps, signal: AbortSignal): Promise<TroublesJson> {
  const { swarm } = deps
  if (swarm.ownManager === undefined) return hostTroubles(deps, disconnectionOf(deps))
  try {
    return withOwnClock(deps, answerToJson(await askManager(deps, signal)))
  } catch (error) {
    if (isDemoted(deps, error)) return { ...(await hostTroubles(deps, disconnectionOf(deps))), Role: 'worker' }
    if (!(error instanceof ShoalError) || !['unavailable', 'deadline-exceeded'].includes(error.kind)) throw error
    return hostTroubles(deps, {
      reason: swarm.error || `its manager has no answer: ${messageOf(error)}`,
      kind: 'unreachable',
    })
  }
}

/** Whether the node lost its manager role during a call. The leader learns of that before the node. */
function isDemoted({ swarm }: Deps, error: unknown): boolean {
  return swarm.ownManager === undefined || hasCode(error, 'manager-not-wanted')
}

function disconnectionOf({ swarm, agent }: Deps): HostState['disconnection'] {
  const { localState, error, unloaded } = swarm
  if (unloaded !== undefined) return { reason: unloaded.reason, kind: 'not-loaded' }
  if (localState === 'inactive' || agent()?.state.isConnected === true) return undefined
  if (localState === 'locked') return { reason: 'its keys are sealed by autolock', kind: 'locked' }
  return { reason: error || agent()?.state.error || 'no manager has answered yet', kind: 'unreachable' }
}

async function hostTroubles(deps: Deps, disconnection: HostState['disconnection']): Promise<TroublesJson> {
  const { swarm, engine, clock } = deps
  const node = ownSubject(deps)
  const ingressProblem = deps.agent()?.state.node?.description?.httpProblem
  const hidden = await engine.networks.hiddenPrograms?.().catch(() => undefined)
  const [disk, taskDisks, missingDisks] = [deps.diskState(), deps.taskDisks.shortages, engine.disks.awaited]
  const found = [
    ...ownTroubles({ node, disk, taskDisks, missingDisks, ingressProblem, hidden, disconnection }, clock.nowMs()),
    ...(await restartLoops(engine.containers, clock.nowMs())),
  ]
  const isManager =
    swarm.ownManager !== undefined || swarm.localState === 'locked' || swarm.unloaded?.role === 'manager'
  const Role = isManager ? 'manager' : swarm.localState === 'inactive' ? 'standalone' : 'worker'
  return withOwnClock(deps, { Role, Troubles: found.map(troubleToJson), Omitted: 0 })
}

/** A wrong clock cuts a node off, so the leader cannot name it. It comes first, as the cause of the other troubles. */
function withOwnClock(deps: Deps, answer: TroublesJson): TroublesJson {
  const jumpMs = jumpOf(deps.clock)
  if (!isSuspectJump(jumpMs) || disconnectionOf(deps) === undefined) return answer
  const own = troubleToJson(newTrouble(clockJumpTrouble(ownSubject(deps), jumpMs), deps.clock.nowMs()))
  return { ...answer, Troubles: [own, ...answer.Troubles.filter(({ ID }) => ID !== own.ID)] }
}

function ownSubject({ swarm }: Deps): TroubleSubject {
  return { type: 'node', id: swarm.state?.nodeId ?? '', name: hostname() }
}

function answerToJson({ list, counts, notes, pending }: ListTroublesResponse): TroublesJson {
  const Notes = notes.map(({ subject, text }) => ({ Subject: subjectToJson(subject), Text: text }))
  return {
    Role: 'manager',
    ...(counts !== undefined && { Cluster: countsToJson(counts) }),
    ...(Notes.length > 0 && { Notes }),
    Troubles: list?.troubles.map(troubleToJson) ?? [],
    ...(pending.length > 0 && { Pending: pending.map(troubleToJson) }),
    Omitted: list?.omitted ?? 0,
    ...(list?.isSettled !== true && { Incomplete: true }),
  }
}

function subjectToJson(subject: TroubleSubject | undefined): TroubleJson['Subject'] {
  return { Type: subject?.type ?? '', ID: subject?.id ?? '', Name: subject?.name ?? '' }
}

export function troubleToJson(trouble: Trouble): TroubleJson {
  const { id, severity, subject, sinceMs, title, cause, remedy, isEvent, taskId } = trouble
  return {
    ID: id,
    // Take the kind from the id, which also works for kinds that only newer versions know.
    Kind: id.slice(0, id.indexOf('/')),
    Severity: severity,
    Subject: subjectToJson(subject),
    Since: timeText(sinceMs),
    Title: title,
    Cause: cause,
    Remedy: remedy,
    IsEvent: isEvent,
    ...(taskId !== '' && { TaskID: taskId }),
  }
}

function countsToJson(counts: ClusterCounts): ClusterCountsJson {
  return {
    Nodes: counts.nodes,
    ReadyNodes: counts.readyNodes,
    Managers: counts.managers,
    ReachableManagers: counts.reachableManagers,
    Services: counts.services,
    RunningTasks: counts.runningTasks,
    Leader: counts.leader,
    ...(counts.note !== undefined && { Note: counts.note }),
    ...(counts.backupNote !== undefined && { BackupNote: counts.backupNote }),
  }
}
