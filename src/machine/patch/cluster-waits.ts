/** The states of the cluster that a patch waits for. Each throws ShoalError `machine-timeout` with what is missing. */
import type { Service } from '../../api/engine/swarm-json.ts'
import type { TroubleJson } from '../../api/engine/trouble-json.ts'
import { PATCH_LABEL } from '../../api/swarm/labels/node-labels.ts'
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { poll } from '../../base/async/poll.ts'
import type { ApiClient } from '../../client/api-client.ts'
import { readTroubles } from '../../client/read-troubles.ts'
import { isNodeReady, nameOfNode, NODE_LIMIT_MS } from '../cluster.ts'
import { machineProblem, type MachineDeps } from '../machine-deps.ts'
import type { ClusterLink } from './cluster-link.ts'
import { volumesOn } from './outages.ts'

const POLL_MS = 1_500
const REPORT_MS = 60_000
/** A condition must hold for this many polls in a row, because managers and rebooted nodes report with a delay. */
const STABLE_POLLS = 3
const ENDED = ['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']

export interface WaitDeps extends MachineDeps {
  readonly link: ClusterLink
  /** Kinds and ids of troubles that do not count. */
  readonly ignored: readonly string[]
  /** Ids of the services that are not waited for. */
  readonly excused: ReadonlySet<string | undefined>
  readonly timeoutMs: number
}

function isIgnored({ ID, Kind }: Pick<TroubleJson, 'ID' | 'Kind'>, ignored: readonly string[]): boolean {
  return ignored.includes(Kind) || ignored.includes(ID)
}

/** Why no further node may be taken out of service now, a line each. */
export async function findBlockers(api: ApiClient, ignored: readonly string[]): Promise<readonly string[]> {
  const nodes = await api.get('/nodes')
  // Missing replicas do not block while a node's patch is unfinished: services pinned to that node stay down until the
  // patch is resumed.
  const isPatching = nodes.some(({ Spec }) => Spec?.Labels?.[PATCH_LABEL] !== undefined)
  const expected = ['patch-unfinished', ...(isPatching ? ['replicas-missing'] : [])]
  const open = (await readTroubles(api)).Troubles.filter(
    trouble => !trouble.IsEvent && !isIgnored(trouble, [...expected, ...ignored]),
  )
  if (open.length > 0) return open.map(({ Title, ID }) => `${Title} (${ID})`)
  // Also check the nodes directly: a down node may not be a trouble yet, and a drained manager still counts for quorum.
  return nodes
    .filter(node => !isNodeReady(node) && (node.Spec?.Role === 'manager' || node.Spec?.Availability !== 'drain'))
    .filter(({ ID = '' }) => !isIgnored({ ID: `node-down/${ID}`, Kind: 'node-down' }, ignored))
    .map(node => `${nameOfNode(node)} is not ready (node-down/${node.ID ?? ''})`)
}

/**
 * The ids of the services not to wait for. Empty unless an open trouble is ignored; then the subjects of such troubles,
 * and all services that are already under-replicated.
 */
export async function findExcused(api: ApiClient, ignored: readonly string[]): Promise<WaitDeps['excused']> {
  const troubles = (await readTroubles(api)).Troubles.filter(each => !each.IsEvent && isIgnored(each, ignored))
  const underReplicated = troubles.length === 0 ? [] : await underReplicatedServices(api)
  return new Set([...troubles.map(({ Subject }) => Subject.ID), ...underReplicated.map(({ ID }) => ID)])
}

export async function awaitNoBlockers(deps: WaitDeps): Promise<void> {
  await waitUntilStable(
    'the troubles to end',
    NODE_LIMIT_MS,
    deps,
    async api => (await findBlockers(api, deps.ignored))[0],
    1,
  )
}

export async function awaitNode(name: string, nodeId: string, deps: WaitDeps): Promise<void> {
  await waitUntilStable(`${name} to join its cluster`, NODE_LIMIT_MS, deps, async api =>
    isNodeReady(await api.get(`/nodes/${nodeId}`)) ? undefined : 'it is not ready',
  )
}

/**
 * Waits until the node's volumes have moved or are stuck, its tasks have ended, and their scheduled replacements run.
 * @throws ShoalError `machine-problems` on a crash loop: the tasks may need something that only this node has
 */
export async function awaitDrain(name: string, nodeId: string, deps: WaitDeps): Promise<void> {
  let [reported, crashing] = ['', '']
  await waitUntilStable(`the drain of ${name}`, deps.timeoutMs, deps, async api => {
    const { Troubles } = await readTroubles(api)
    const loop = Troubles.find(each => each.Kind === 'crash-loop' && !isIgnored(each, deps.ignored))
    if (loop !== undefined) crashing = `${loop.Title}. ${loop.Cause}`
    if (crashing !== '') return undefined
    const leaving = volumesOn(await api.get('/shoal/volumes'), nodeId).filter(({ Stuck }) => !Stuck)
    if (leaving.length > 0) {
      const failure = leaving.find(({ MoveFailure }) => MoveFailure)?.MoveFailure?.Message
      const text = `moving ${someNames(leaving.map(({ Name }) => Name))}${failure ? `; last failure: ${failure}` : ''}`
      if (text !== reported) deps.report(name, 'drain', (reported = text))
      return text
    }
    const tasks = await api.get('/tasks', { filters: JSON.stringify({ node: [nodeId] }) })
    const left = tasks.filter(({ ServiceID, Status }) => ServiceID && !ENDED.includes(Status?.State ?? ''))
    return left.some(({ Status }) => Status?.State !== 'pending')
      ? 'it still has tasks'
      : describeStartingTask(api, deps.excused, true)
  })
  if (crashing !== '') throw machineProblem(`${name}: its drain was given up. ${crashing}`)
}

/** Waits until all desired tasks are running, except those of excused services. */
export async function awaitServices(deps: WaitDeps): Promise<void> {
  await waitUntilStable('the services', deps.timeoutMs, deps, api => describeStartingTask(api, deps.excused, false))
}

/** Services, not jobs, with fewer tasks than they should run. */
async function underReplicatedServices(api: ApiClient): Promise<readonly Service[]> {
  return (await api.get('/services', { status: true })).filter(
    ({ Spec, ServiceStatus: status }) =>
      (Spec?.Mode?.Replicated ?? Spec?.Mode?.Global) && (status?.RunningTasks ?? 0) < (status?.DesiredTasks ?? 0),
  )
}

/**
 * Describes a task that an under-replicated service still waits for; undefined if there is none.
 * @param ignoresUnschedulable skips pending tasks that have an error, such as "no suitable node"
 */
async function describeStartingTask(
  api: ApiClient,
  excused: ReadonlySet<string | undefined>,
  ignoresUnschedulable: boolean,
): Promise<string | undefined> {
  const underReplicated = (await underReplicatedServices(api)).filter(({ ID }) => !excused.has(ID))
  for (const { ID = '', Spec } of underReplicated) {
    const filters = JSON.stringify({ service: [ID], 'desired-state': ['ready', 'running'] })
    const task = (await api.get('/tasks', { filters })).find(
      ({ Status }) =>
        Status?.State !== 'running' && !(ignoresUnschedulable && Status?.State === 'pending' && Status.Err),
    )
    if (task !== undefined)
      return `a task of ${Spec?.Name} is ${task.Status?.State}${task.Status?.Err ? `: ${task.Status.Err}` : ''}`
  }
  return undefined
}

/**
 * Polls until a condition holds `polls` times in a row.
 * @param findUnmet returns what is still missing, or undefined
 */
async function waitUntilStable(
  what: string,
  timeoutMs: number,
  { link, clock, signal, report }: WaitDeps,
  findUnmet: (api: ApiClient) => Promise<string | undefined>,
  polls = STABLE_POLLS,
): Promise<void> {
  let [consecutivePasses, reason] = [0, 'it has not been so for long enough']
  let reportAtMs = clock.monotonicMs() + REPORT_MS
  const isSteady = async (): Promise<boolean> => {
    const found = await link.try(findUnmet).catch(messageOf)
    reason = found ?? reason
    if (found !== undefined && clock.monotonicMs() >= reportAtMs) {
      report('', 'wait', `for ${what}: ${found.split('\n')[0]}`)
      reportAtMs = clock.monotonicMs() + REPORT_MS
    }
    consecutivePasses = found === undefined ? consecutivePasses + 1 : 0
    return consecutivePasses >= polls
  }
  if (await poll(isSteady, { clock, signal, intervalMs: POLL_MS, timeoutMs })) return
  throw new ShoalError('deadline-exceeded', 'machine-timeout', `timed out waiting for ${what}: ${reason}`)
}
