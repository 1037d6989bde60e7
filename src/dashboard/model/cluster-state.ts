import {
  TASK_CURRENT,
  TASK_EXITED_EARLY,
  TASK_OUT_OF_MEMORY,
  TASK_OUT_OF_ROTATION,
  TASK_WANTED,
  type EventRow,
  type LiveInfo,
  type LiveMessage,
  type LoadKey,
  type LoadSample,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
} from '../../api/dashboard/live.ts'
import type { LoadRange } from '../../api/dashboard/load-ranges.ts'

const EVENTS_MAX = 1_000
const HISTORY_MS = 3_600_000
const FAILED = new Set(['failed', 'rejected', 'orphaned'])
const ENDED = new Set([...FAILED, 'complete', 'shutdown', 'remove'])

/** The task states that the page tells apart, each with its own icon. */
export type Phase = 'running' | 'starting' | 'pending' | 'failed' | 'ended' | 'unknown'

export interface Task {
  readonly id: string
  readonly serviceId: string
  readonly slot: number
  readonly nodeId: string
  readonly state: string
  readonly phase: Phase
  readonly hasEnded: boolean
  /** The task is meant to run. */
  readonly isWanted: boolean
  /** The task has its service's current spec. */
  readonly isCurrent: boolean
  readonly isOutOfMemory: boolean
  readonly isOutOfRotation: boolean
  readonly createdMs: number
  /** When the task entered its state. */
  readonly sinceMs: number
  readonly error: string
  readonly reservedCpus: number
  readonly reservedBytes: number
}

/** The page's copy of the cluster state, built from the messages of `/shoal/live`. */
export class ClusterState {
  info: LiveInfo | undefined
  stale: NonNullable<LiveMessage['stale']> | undefined
  hasRows = false
  /** Counts changes of the rows: the nodes, services and tasks. */
  revision = 0
  readonly nodes = new Map<string, NodeRow>()
  readonly services = new Map<string, ServiceRow>()
  readonly tasks = new Map<string, Task>()
  /** Oldest first. */
  events: readonly EventRow[] = []
  readonly latest = new Map<LoadKey, LoadSample>()
  readonly history = new Map<LoadKey, readonly LoadSample[]>()
  /** The time range that `history` covers. */
  range: LoadRange = '1h'

  apply(message: LiveMessage): void {
    const { info, reset, nodes, services, tasks, removed, events, stale, load } = message
    this.info = info ?? this.info
    if (stale !== undefined || reset) this.stale = stale ?? undefined
    if (reset) {
      for (const rows of [this.nodes, this.services, this.tasks]) rows.clear()
      this.events = []
      this.hasRows = true
    }
    for (const node of nodes ?? []) this.nodes.set(node.id, node)
    for (const service of services ?? []) this.services.set(service.id, service)
    for (const row of tasks ?? []) this.tasks.set(row[0], taskOf(row))
    for (const id of removed ?? []) for (const rows of [this.nodes, this.services, this.tasks]) rows.delete(id)
    if ((reset ?? nodes ?? services ?? tasks ?? removed) !== undefined) this.revision++
    if (events !== undefined) this.events = [...this.events, ...events].slice(-EVENTS_MAX)
    // Ignore history that arrives late for a previously selected range.
    if ((load?.range ?? '1h') === this.range)
      for (const [key, samples] of Object.entries(load?.history ?? {})) this.history.set(key, samples)
    for (const [key, sample] of Object.entries(load?.latest ?? {})) this.#addSample(key, sample)
  }

  /** Drops all samples of resource usage, when the view that subscribed to them unsubscribes. */
  forgetLoad(): void {
    this.latest.clear()
    this.history.clear()
  }

  #addSample(key: LoadKey, sample: LoadSample): void {
    this.latest.set(key, sample)
    const samples = this.history.get(key)
    if (this.range === '1h' && samples !== undefined && sample[0] > (samples.at(-1)?.[0] ?? 0))
      this.history.set(key, [...samples.filter(([atMs]) => atMs > sample[0] - HISTORY_MS), sample])
  }
}

function taskOf(row: TaskRow): Task {
  const [id, serviceId, slot, nodeId, state, flags, createdMs, sinceMs, error, reservedCpus, reservedBytes] = row
  return {
    ...{ id, serviceId, slot, nodeId, state, createdMs, sinceMs, error, reservedCpus, reservedBytes },
    phase: (flags & TASK_EXITED_EARLY) !== 0 ? 'failed' : phaseOf(state),
    hasEnded: ENDED.has(state),
    isWanted: (flags & TASK_WANTED) !== 0,
    isCurrent: (flags & TASK_CURRENT) !== 0,
    isOutOfMemory: (flags & TASK_OUT_OF_MEMORY) !== 0,
    isOutOfRotation: (flags & TASK_OUT_OF_ROTATION) !== 0,
  }
}

function phaseOf(state: string): Phase {
  if (FAILED.has(state)) return 'failed'
  if (ENDED.has(state)) return 'ended'
  if (state === 'new' || state === 'pending') return 'pending'
  return state === 'running' ? 'running' : 'starting'
}

/** Collapses consecutive identical events into one, so that a crash loop does not hide all other events. */
export function foldRepeats<T extends Pick<EventRow, 'name' | 'text'>>(events: readonly T[]): readonly T[] {
  const runs: { readonly event: T; count: number }[] = []
  for (const event of events) {
    const run = runs.at(-1)
    if (run?.event.name === event.name && run.event.text === event.text) run.count++
    else runs.push({ event, count: 1 })
  }
  return runs.map(({ event, count }) => (count === 1 ? event : { ...event, text: `${event.text}, ${count} times` }))
}
