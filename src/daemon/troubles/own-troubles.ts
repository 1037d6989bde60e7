/** The troubles that a host knows without a manager. */
import type { Engine } from '../../../agent/engine/engine.ts'
import type { PortConflict } from '../../api/engine/port-check.ts'
import type { DiskState } from '../../api/swarm/node-disk.ts'
import { RESTART_TO_LOAD } from '../../api/swarm/swarm-state-error.ts'
import {
  diskTrouble,
  hiddenProgramTrouble,
  ingressTrouble,
  missingDiskTrouble,
  taskDiskTrouble,
} from '../../api/swarm/trouble/host-troubles.ts'
import { newTrouble, safeError, type TroubleDraft } from '../../api/swarm/trouble/new-trouble.ts'
import type { MissingDisk, TaskDiskShortage, Trouble, TroubleSubject } from '../../api/generated/troubles.ts'
import { CRASHES_MIN } from '../../api/swarm/trouble/crash-loop.ts'
import { MANAGER_RECOVERY_HINT } from '../../base/manager-recovery-hint.ts'

/** Shorter runs count as a crash loop. A container that runs this long is restarted without a delay. */
const SHORT_RUN_MS = 10_000
/** The engine's backoff before the third restart in a row. A pause this long between runs indicates a crash loop. */
const THIRD_DELAY_MS = 400

const DISCONNECTIONS = {
  unreachable: {
    state: 'is not connected to its cluster',
    remedy:
      'Run "shoal status" on a manager, check that this host reaches its port 2377, and see "journalctl -u shoal".',
  },
  locked: { state: 'is locked', remedy: 'Run "shoal swarm unlock" here.' },
  'not-loaded': { state: 'has not loaded the cluster on its disk', remedy: RESTART_TO_LOAD },
}

export interface HostState {
  readonly node: TroubleSubject
  readonly disk: DiskState | undefined
  readonly missingDisks?: readonly MissingDisk[]
  readonly taskDisks?: readonly TaskDiskShortage[]
  readonly ingressProblem: string | undefined
  readonly hidden?: readonly PortConflict[] | undefined
  /** Why the host is disconnected from its cluster. Undefined if it is connected, or is not in a cluster. */
  readonly disconnection: { readonly reason: string; readonly kind: keyof typeof DISCONNECTIONS } | undefined
}

/** This host's troubles. Their start time is not recorded anywhere, so they are dated `nowMs`. */
export function ownTroubles(
  { node, disk, missingDisks = [], taskDisks = [], ingressProblem, hidden = [], disconnection }: HostState,
  nowMs: number,
): Trouble[] {
  return [
    ...(disconnection === undefined ? [] : [disconnected(node, disconnection)]),
    ...(disk === undefined ? [] : [diskTrouble(node, disk)]),
    ...(missingDisks.length === 0 ? [] : [missingDiskTrouble(node, missingDisks)]),
    ...taskDisks.map(shortage => taskDiskTrouble(node, shortage)),
    ...(ingressProblem === undefined ? [] : [ingressTrouble([node], ingressProblem)]),
    ...hidden.map(conflict => hiddenProgramTrouble([node], conflict)),
  ].map(draft => newTrouble(draft, nowMs))
}

function disconnected(node: TroubleSubject, { reason, kind }: NonNullable<HostState['disconnection']>): TroubleDraft {
  // A cause is shortened, and half of these steps would be the wrong advice.
  const steps = reason.includes(MANAGER_RECOVERY_HINT) ? `${MANAGER_RECOVERY_HINT}.` : undefined
  const cause = safeError(reason.replace(MANAGER_RECOVERY_HINT, '').trimEnd())
  return {
    kind: 'node-disconnected',
    key: node.id || node.name,
    subject: node,
    isCritical: true,
    title: `Node ${node.name} ${DISCONNECTIONS[kind].state}`,
    cause: cause + (kind === 'not-loaded' ? '' : ' Its containers keep running, but it gets no changes.'),
    remedy: steps ?? DISCONNECTIONS[kind].remedy,
  }
}

/** Finds containers in a restart loop. Task containers never match, because they have no restart policy. */
export async function restartLoops(
  containers: Pick<Engine['containers'], 'list' | 'inspect'>,
  nowMs: number,
): Promise<Trouble[]> {
  const troubles: Trouble[] = []
  for (const { Id = '' } of await containers.list({})) {
    // It may have been removed meanwhile.
    const { Name = '', State, RestartCount = 0 } = (await containers.inspect(Id).catch(() => undefined)) ?? {}
    if (!State || RestartCount < CRASHES_MIN) continue
    const [startedMs, endedMs] = [Date.parse(State.StartedAt ?? ''), Date.parse(State.FinishedAt ?? '')]
    const isLooping = State.Restarting
      ? endedMs - startedMs < SHORT_RUN_MS
      : nowMs - startedMs < SHORT_RUN_MS && startedMs - endedMs >= THIRD_DELAY_MS
    if (!isLooping) continue
    const name = Name.replace(/^\//, '')
    const status = State.Restarting ? `, last after exit status ${State.ExitCode}` : ''
    const isKilled = State.OOMKilled === true && State.ExitCode === 137
    const draft: TroubleDraft = {
      kind: 'crash-loop',
      key: Id,
      subject: { type: 'container', id: Id, name },
      isCritical: true,
      title: `Container ${name} keeps crashing`,
      cause: `It was restarted ${RestartCount} times${status}${isKilled ? ': out of memory' : ''}.`,
      remedy: `See why in "shoal logs ${name}".`,
    }
    troubles.push(newTrouble(draft, endedMs))
  }
  return troubles
}
