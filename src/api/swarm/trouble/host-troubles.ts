/** Rules for troubles that both the leader and the hosts evaluate. A host without a manager finds its own troubles. */
import { binarySize } from '../../../base/human-size.ts'
import { INGRESS_OWNER, type PortConflict } from '../../engine/port-check.ts'
import type { MissingDisk, ResponseCount, TaskDiskShortage, TroubleSubject } from '../../generated/troubles.ts'
import { howToGiveUp, MISSING_DISKS_MAX } from '../../engine/missing-disk.ts'
import type { DiskLevel, DiskState } from '../node-disk.ts'
import { safeError, sentence, someNames, type TroubleDraft } from './new-trouble.ts'
import { programName } from './port-texts.ts'

const DISK_TEXTS: Readonly<Record<DiskLevel, readonly [state: string, effect: string]>> = {
  filling: ['filling up', 'Cleaning frees no more.'],
  'nearly-full': ['nearly full', 'The node gets no new tasks.'],
  full: ['full', 'No container can start there.'],
}

/** They hold the ports that Docker publishes, whose traffic its own rules forward. */
const DOCKER_PROGRAMS = ['docker-proxy', 'dockerd']

/** Maximum number of services whose HTTP response counts one node reports, and that the leader watches. */
export const RESPONSE_COUNTS_MAX = 50

export function diskTrouble(node: TroubleSubject, { level, reason, usage }: DiskState): TroubleDraft {
  const [state, effect] = DISK_TEXTS[level]
  return {
    kind: 'disk-full',
    key: node.id || node.name,
    subject: node,
    isCritical: level !== 'filling',
    // How long the trouble must last before an alert is sent.
    tellAfterMs: 60_000,
    title: `The disk of ${node.name} is ${state}`,
    figure: usage && `${usage.percent} % used, ${binarySize(usage.freeBytes, 3)} free`,
    cause: `${sentence(reason)} ${effect}`,
    remedy: `On ${node.name}, "shoal system df" shows Shoal's share, "du -xh" the rest. Free or add space.`,
  }
}

export function missingDiskTrouble(node: TroubleSubject, disks: readonly MissingDisk[]): TroubleDraft {
  const points = someNames(disks.map(({ mountPoint }) => mountPoint))
  const [subject, it] = disks.length === 1 ? [`disk at ${points} is`, 'it'] : [`disks at ${points} are`, 'them']
  return {
    kind: 'disk-missing',
    key: node.id || node.name,
    subject: node,
    isCritical: true,
    tellAfterMs: 90_000,
    title: `The ${subject} not mounted on ${node.name}`,
    cause: `The volumes and containers that need ${it} wait, so that nothing starts on an empty folder.`,
    remedy:
      `Attach and mount ${it}; the node then goes on by itself. Only to go on without ${it}, on empty folders: ` +
      `${disks.slice(0, MISSING_DISKS_MAX).map(howToGiveUp).join('; ')}.`,
  }
}

/** Maximum number of disks beside the data root's that one node reports as short of space. */
export const TASK_DISKS_MAX = 20

/** The trouble of a disk that containers write to, other than the data root's. */
export function taskDiskTrouble(node: TroubleSubject, disk: TaskDiskShortage): TroubleDraft {
  const { mountPoint, users, isFull, isOfInodes, percent, free } = disk
  const state = isOfInodes
    ? isFull
      ? 'has no inodes left'
      : 'has few inodes left'
    : isFull
      ? 'is full'
      : 'is nearly full'
  const [show, remove] = isOfInodes ? ['du -x --inodes', 'Delete files'] : ['du -xh', 'Free space']
  return {
    kind: 'disk-full',
    key: `${node.id || node.name}:${mountPoint}`,
    subject: node,
    isCritical: isFull,
    tellAfterMs: 60_000,
    title: `The disk at ${mountPoint} on ${node.name} ${state}`,
    figure: `${percent} % used, ${isOfInodes ? free : binarySize(free, 3)} free`,
    cause: `It is written to by ${someNames(users)}. Shoal does not clean this disk.`,
    remedy: `On ${node.name}, "${show} ${mountPoint}" shows what fills it. ${remove} there, or enlarge the disk.`,
  }
}

/** @param problem the first node's error */
export function ingressTrouble(nodes: readonly [TroubleSubject, ...TroubleSubject[]], problem: string): TroubleDraft {
  return {
    kind: 'ingress-down',
    key: 'cluster',
    subject: nodes[0],
    isCritical: true,
    tellAfterMs: 75_000,
    title: `The HTTP ingress does not run on ${someNames(nodes.map(({ name }) => name))}`,
    cause: safeError(problem),
    remedy: 'Check HAProxy and "journalctl -u shoal" there. The node retries; until then, point no domain at it.',
  }
}

export function hiddenProgramTrouble(
  nodes: readonly [TroubleSubject, ...TroubleSubject[]],
  { protocol, port, owner, program }: PortConflict,
): TroubleDraft {
  const name = programName(program)
  const place = someNames(nodes.map(node => node.name))
  const release =
    owner === INGRESS_OWNER
      ? 'keep the ingress off this node with "shoal swarm update --http-nodes LABEL" or "--http-ingress false"'
      : `publish another port for ${owner}`
  return {
    kind: 'program-hidden',
    key: `${port}/${protocol}/${name}`,
    subject: nodes[0],
    tellAfterMs: 60_000,
    ...(DOCKER_PROGRAMS.includes(program)
      ? {
          title: `Both Docker and Shoal publish port ${port}/${protocol} on ${place}`,
          cause: `${name} has this port, and so has ${owner}. The engine that wrote its rules last gets the traffic.`,
          remedy: `Stop Docker's container or publish another port for it, or ${release}.`,
        }
      : {
          title: `Port ${port}/${protocol} is taken from ${name} on ${place}`,
          cause: `The program listens on this port, but Shoal forwards its traffic to ${owner}.`,
          remedy: `Stop ${name} or move it to another port, or ${release}.`,
        }),
  }
}

export function failuresOf({ errors, unanswered = 0 }: ResponseCount): number {
  return errors + unanswered
}

/** This many kills for memory within KILLS_KEPT_MS are a trouble. A node reports as many for each service. */
export const REPEATED_KILLS = 3
export const KILLS_KEPT_MS = 24 * 3_600_000
/** Kills, and throttled services, in one node's report. */
export const SHORTAGES_MAX = 60
