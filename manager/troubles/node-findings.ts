import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { DiskUsage, NodeReport } from '../../src/api/generated/troubles.ts'
import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { PATCH_TIMEOUT_MS, readPatchMark } from '../../src/api/swarm/labels/node-labels.ts'
import { diskStateOf } from '../../src/api/swarm/node-disk.ts'
import { AWAITING_RESTART, isGoingDown, NOT_RESTARTED } from '../../src/api/swarm/status-messages.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import {
  diskTrouble,
  hiddenProgramTrouble,
  ingressTrouble,
  missingDiskTrouble,
} from '../../src/api/swarm/trouble/host-troubles.ts'
import { counted, safeError, someNames, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import { isRestarting } from '../store/node-status.ts'
import {
  HOUR_MS,
  MINUTE_MS,
  nodeSubject,
  SECOND_MS,
  repeatIfOpen,
  type Finding,
  type DetectionContext,
} from './finding.ts'

/** How long a node that is drained or being patched may be down before this is reported. */
export const MAINTENANCE_GRACE_MS = 15 * MINUTE_MS
/** How long to warn about a single manager after a cluster recovery. After that, it is assumed to be intentional. */
const SINGLE_MANAGER_MS = 7 * 24 * HOUR_MS

/** A member of Raft, as the leader sees it. */
export interface ManagerReachability {
  readonly nodeId: string
  readonly isReachable: boolean
}

/** Detects troubles of nodes and managers. @param reports the latest heartbeat reports, by node id */
export function nodeFindings(
  context: DetectionContext,
  managers: readonly ManagerReachability[],
  reports: ReadonlyMap<string, NodeReport>,
): readonly Finding[] {
  const nodes = context.view.list('node')
  const up = nodes.filter(({ status }) => status?.state !== 'down')
  return [
    ...nodes.flatMap(node => (node.status?.state === 'down' ? nodeDownFinding(context, node, managers) : [])),
    ...managers.flatMap(manager => unreachableManagerFindings(context, manager, managers)),
    ...nodes.flatMap(node => cloneFindings(context, node)),
    ...unseenFindings(context, nodes),
    ...nodes.flatMap(patchFindings),
    ...singleManagerFindings(context, managers),
    ...up.flatMap(node => diskFindings(node, reports.get(node.id)?.disk)),
    ...up.flatMap(node => missingDiskFindings(node, reports.get(node.id))),
    ...ingressFindings(context, up),
    ...hiddenProgramFindings(up, reports),
    ...up.flatMap(node => clusterBackupFindings(node, reports.get(node.id)?.backupFailure || undefined)),
  ]
}

/** One finding for each port and program, which may be the same on every node. */
function hiddenProgramFindings(nodes: readonly Node[], reports: ReadonlyMap<string, NodeReport>): readonly Finding[] {
  const groups = new Map<string, Parameters<typeof hiddenProgramTrouble>>()
  for (const node of nodes)
    for (const conflict of reports.get(node.id)?.hidden?.conflicts ?? []) {
      const key = `${conflict.port} ${conflict.protocol} ${conflict.program}`
      const [others] = groups.get(key) ?? []
      groups.set(key, [others === undefined ? [nodeSubject(node)] : [...others, nodeSubject(node)], conflict])
    }
  return [...groups.values()].map(([subjects, conflict]) => hiddenProgramTrouble(subjects, conflict))
}

/** A restart is no trouble, but its node still counts as ready, although it follows no change meanwhile. */
export function restartNote(nodes: readonly Node[]): string | undefined {
  const names = nodes.filter(isRestarting).map(nodeName)
  return names.length === 0 ? undefined : `${AWAITING_RESTART} on ${someNames(names)}.`
}

/** Ids of the node troubles that would explain why something cannot run on that node. */
export function nodeOutageIds(nodeId: string): readonly string[] {
  return [troubleId('node-down', nodeId), troubleId('patch-unfinished', nodeId)]
}

function isInMaintenance({ spec }: Node): boolean {
  return spec?.availability === 'drain' || readPatchMark(spec?.annotations?.labels) !== undefined
}

function nodeDownFinding({ view }: DetectionContext, node: Node, managers: readonly ManagerReachability[]): Finding {
  const name = nodeName(node)
  // The tasks of a down node keep their last reported state, since no agent updates them.
  const tasks = view.tasksOfNode(node.id).filter(task => stateOf(task) === 'running').length
  const isUnreachableManager = managers.some(({ nodeId, isReachable }) => nodeId === node.id && !isReachable)
  // The trouble takes the place of restartNote() without a gap.
  const isAfterRestart = node.status?.message === NOT_RESTARTED
  const graceMs = isInMaintenance(node) ? MAINTENANCE_GRACE_MS : isAfterRestart ? 0 : 15 * SECOND_MS
  const ref = view.list('node').some(other => other.id !== node.id && nodeName(other) === name) ? node.id : name
  const remove = `${node.role === 'manager' ? `"shoal node demote ${ref}", then ` : ''}"shoal node rm ${ref}"`
  const volumes = view.list('volume').filter(({ nodeId, hasData }) => nodeId === node.id && hasData)
  const rescue =
    volumes.length === 0 ? '' : 'restore its volumes from copies or backups (see "shoal volume status"), then '
  return {
    kind: 'node-down',
    key: node.id,
    subject: nodeSubject(node),
    sinceMs: node.downSinceMs || undefined,
    graceMs,
    // The trouble is listed after `graceMs`, but raises an alert only after `tellAfterMs`.
    tellAfterMs: Math.max(graceMs, MINUTE_MS),
    isCritical: isUnreachableManager && failureTolerance(managers) <= 0,
    title: `Node ${name} is down`,
    figure: isUnreachableManager ? quorumFigure(managers) : undefined,
    cause: [
      isGoingDown(node.status?.message ?? '') ? 'Its machine was shut down.' : 'It has stopped sending heartbeats.',
      tasks === 0 ? '' : `It ran ${counted(tasks, 'task')}.`,
      volumes.length === 0 ? '' : `It holds the data of ${someNames(volumes.map(volumeName))}.`,
      isUnreachableManager ? quorumText(managers) : '',
    ].join(' '),
    remedy:
      'Check the machine, its network and its daemon ("shoal status" there, or "journalctl -u shoal"). ' +
      `If it is gone for good: ${rescue}${remove}.`,
  }
}

function unreachableManagerFindings(
  context: DetectionContext,
  manager: ManagerReachability,
  managers: readonly ManagerReachability[],
): readonly Finding[] {
  const node = context.view.get('node', manager.nodeId)
  if (manager.isReachable || node === undefined) return []
  const name = nodeName(node)
  // Until the node is ready or down, it is unknown whether the whole node or only its manager has failed.
  if (node.status?.state !== 'ready' && node.status?.state !== 'down')
    return repeatIfOpen(context, troubleId('manager-unreachable', node.id))
  const graceMs = isInMaintenance(node) ? MAINTENANCE_GRACE_MS : 45 * SECOND_MS
  return [
    {
      kind: 'manager-unreachable',
      key: node.id,
      subject: nodeSubject(node),
      graceMs,
      // A manager that keeps crashing answers for a few seconds after each start.
      mayFlap: true,
      holdMs: 20 * SECOND_MS,
      tellAfterMs: Math.max(graceMs, MINUTE_MS),
      isCritical: failureTolerance(managers) <= 0,
      causedBy: [troubleId('node-down', node.id), ...(isDiskFull(node) ? [troubleId('disk-full', node.id)] : [])],
      title: `Manager ${name} is unreachable`,
      figure: quorumFigure(managers),
      cause: `Its daemon runs, but its manager does not answer the leader. ${quorumText(managers)}`,
      remedy:
        `Run "shoal status" on ${name}, and check that the other managers reach its port 2377. ` +
        'If its disk was reset to a snapshot, demote it and promote it again.',
    },
  ]
}

function cloneFindings({ nowMs }: DetectionContext, node: Node): readonly Finding[] {
  const { clone, status } = node
  if (clone === undefined || nowMs > clone.atMs + 2 * MINUTE_MS) return []
  return [
    {
      kind: 'node-cloned',
      key: node.id,
      subject: nodeSubject(node),
      title: `A second host claims to be node ${nodeName(node)}`,
      cause:
        `The node is at ${status?.addr}. ` +
        `The host ${clone.hostname} at ${clone.addr} has a copy of its disk, and is refused.`,
      remedy: `Run "shoal swarm leave --force" on ${clone.addr}. It can then join as a new node.`,
    },
  ]
}

/** Reports nodes not seen since the cluster was restored. Their tasks count as running, so nothing else shows it. */
function unseenFindings({ view }: DetectionContext, nodes: readonly Node[]): readonly Finding[] {
  const unseen = nodes.filter(node => node.expectedUntilMs > 0 && node.status?.state === 'unknown')
  if (unseen.length === 0) return []
  return [
    {
      kind: 'restore-incomplete',
      key: 'nodes',
      subject: { type: 'cluster', id: view.cluster()?.id ?? '', name: '' },
      holdMs: 0,
      tellAfterMs: MAINTENANCE_GRACE_MS,
      title: 'Some nodes have not been seen since the restore',
      cause: `The tasks of ${someNames(unseen.map(nodeName))} count as running, but may not be.`,
      remedy:
        'Join them again. If they are lost: "shoal volume restore --force VOLUME", then "shoal node rm --force NODE".',
    },
  ]
}

function isDiskFull({ description }: Node): boolean {
  return diskStateOf(description)?.level === 'full'
}

function failureTolerance(managers: readonly ManagerReachability[]): number {
  return managers.filter(({ isReachable }) => isReachable).length - Math.floor(managers.length / 2) - 1
}

function quorumFigure(managers: readonly ManagerReachability[]): string {
  return `${managers.filter(({ isReachable }) => isReachable).length} of ${managers.length} managers left`
}

function singleManagerFindings(
  { view, nowMs }: DetectionContext,
  managers: readonly ManagerReachability[],
): readonly Finding[] {
  const { id = '', managersLostAtMs: sinceMs } = view.cluster() ?? {}
  if (managers.length !== 1 || sinceMs === undefined || nowMs > sinceMs + SINGLE_MANAGER_MS) return []
  return [
    {
      kind: 'single-manager',
      key: 'cluster',
      subject: { type: 'cluster', id, name: '' },
      sinceMs,
      holdMs: 0,
      // Delay the alert: whoever recovered the cluster is probably promoting nodes right now.
      tellAfterMs: MAINTENANCE_GRACE_MS,
      title: 'The cluster has only one manager left',
      cause: 'A recovery made the other managers workers. If this one fails, nothing is restarted or changed.',
      remedy: 'Promote two nodes: "shoal node promote NODE NODE".',
    },
  ]
}

function quorumText(managers: readonly ManagerReachability[]): string {
  const counts = `${managers.filter(({ isReachable }) => isReachable).length} of ${managers.length} managers are left`
  return failureTolerance(managers) > 0 ? `${counts}.` : `The quorum is at risk: ${counts}, and no more may fail.`
}

/**
 * Reports an unfinished `shoal machine patch`. During the grace period the finding is not listed, but explains the
 * troubles of whatever waits for the node.
 */
function patchFindings(node: Node): readonly Finding[] {
  const mark = readPatchMark(node.spec?.annotations?.labels)
  if (mark === undefined) return []
  const name = nodeName(node)
  return [
    {
      kind: 'patch-unfinished',
      key: node.id,
      subject: nodeSubject(node),
      sinceMs: mark.sinceMs,
      graceMs: PATCH_TIMEOUT_MS,
      holdMs: 0,
      causedBy: [troubleId('node-down', node.id)],
      title: `The patch of ${name} was not finished`,
      cause: '"shoal machine patch" has taken the node out of service, and has not put it back.',
      remedy: 'Run "shoal machine patch" again.',
    },
  ]
}

function diskFindings(node: Node, usage: DiskUsage | undefined): readonly Finding[] {
  const state = diskStateOf(node.description)
  // The grace period gives disk cleanup time to recover from a burst of writes.
  return state === undefined
    ? []
    : [{ ...diskTrouble(nodeSubject(node), { ...state, usage }), graceMs: 20 * SECOND_MS }]
}

function missingDiskFindings(node: Node, report: NodeReport | undefined): readonly Finding[] {
  const disks = report?.missing?.disks ?? []
  return disks.length === 0 ? [] : [{ ...missingDiskTrouble(nodeSubject(node), disks), holdMs: 0 }]
}

function ingressFindings({ view }: DetectionContext, nodes: readonly Node[]): readonly Finding[] {
  const cluster = view.cluster()
  if (!hasHttpIngress(cluster)) return []
  const [first, ...others] = nodes.filter(node => node.description?.httpProblem && isIngressNode(cluster, node))
  if (first === undefined) return []
  const trouble = ingressTrouble([nodeSubject(first), ...others.map(nodeSubject)], first.description?.httpProblem ?? '')
  return [{ ...trouble, graceMs: 30 * SECOND_MS }]
}

function clusterBackupFindings(node: Node, failure: string | undefined): readonly Finding[] {
  if (failure === undefined) return []
  return [
    {
      kind: 'backup-failed',
      key: node.id,
      subject: nodeSubject(node),
      // Wait for the retry after half a minute: the backup may only have hit a leader election.
      graceMs: 45 * SECOND_MS,
      holdMs: MINUTE_MS,
      title: `The scheduled backup of the cluster fails on ${nodeName(node)}`,
      cause: safeError(failure),
      remedy: 'Check swarm-backup-dir and the file with the passphrase there. The backup is tried again by itself.',
    },
  ]
}
