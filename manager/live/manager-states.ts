import type { EventRow } from '../../src/api/dashboard/live.ts'
import { managerState, nodeName } from '../../src/api/dashboard/rows.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { ManagerStatuses } from './changed-rows.ts'

/** Interval at which the leader is polled. */
const POLL_MS = 1_000
const TEXTS = {
  leader: ['is the leader now', 'change'],
  reachable: ['is reachable again as a manager', 'good'],
  unreachable: ['is unreachable as a manager', 'failure'],
} as const

/** Leadership and reachability of the managers. They are not in the store: only the leader knows them. */
export class ManagerStates {
  readonly #clock: Clock
  readonly #list: () => Promise<readonly Node[]>
  #current: ManagerStatuses
  #changed: string[] = []
  #events: EventRow[] = []
  #askedAtMs = -Infinity
  #isAsking = false
  #hasAnswer = false

  /**
   * @param localStatuses the managers as this one sees them, used until the leader answers
   * @param list the nodes of the managers, with their status at the leader
   */
  constructor(clock: Clock, localStatuses: ManagerStatuses, list: () => Promise<readonly Node[]>) {
    this.#clock = clock
    this.#current = localStatuses
    this.#list = list
  }

  get current(): ManagerStatuses {
    return this.#current
  }

  /** Polls the leader if a poll is due. Never rejects. @param isUrgent the leader has changed */
  async refresh(isUrgent: boolean): Promise<void> {
    if (isUrgent) this.#askedAtMs = -Infinity
    if (this.#isAsking || this.#clock.monotonicMs() - this.#askedAtMs < POLL_MS) return
    this.#isAsking = true
    this.#askedAtMs = this.#clock.monotonicMs()
    // On failure, keep the last response. The feed reports a missing leader separately.
    const nodes = await this.#list().catch(() => undefined)
    this.#isAsking = false
    if (nodes !== undefined) this.#note(nodes)
  }

  /** The changes since the last call. */
  take(): { readonly nodeIds: readonly string[]; readonly events: readonly EventRow[] } {
    const taken = { nodeIds: this.#changed, events: this.#events }
    this.#changed = []
    this.#events = []
    return taken
  }

  #note(nodes: readonly Node[]): void {
    const old = this.#current
    this.#current = new Map(nodes.flatMap(({ id, managerStatus: status }) => (status ? [[id, status] as const] : [])))
    this.#changed.push(...[...old.keys()].filter(id => !this.#current.has(id)))
    for (const node of nodes) {
      const [before, now] = [old.get(node.id), node.managerStatus].map(status => status && managerState(status))
      if (now === undefined || now === before) continue
      this.#changed.push(node.id)
      if (!this.#hasAnswer || (now === 'reachable' && before !== 'unreachable')) continue
      const [text, tone] = TEXTS[now]
      this.#events.push({ atMs: this.#clock.nowMs(), kind: 'node', id: node.id, name: nodeName(node), text, tone })
    }
    this.#hasAnswer = true
  }
}
