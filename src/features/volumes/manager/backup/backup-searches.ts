import type { AnswerSearchRequest, Backup, BackupSearch } from '../../../../api/generated/backups.ts'
import { supports, versionNeeded } from '../../../../api/swarm/capability.ts'
import type { Node } from '../../../../api/generated/objects.ts'
import { abortable } from '../../../../base/async/abort.ts'
import type { Clock } from '../../../../base/clock.ts'
import { ERROR_KINDS, ShoalError } from '../../../../base/errors.ts'
import { createLatch } from '../../../../base/async/latch.ts'
import { hostOf } from '../../../../../manager/scheduler/found-data.ts'

const SEARCHES_MAX = 16
/** Longer than a node waits for a silent repository. */
const ANSWER_LIMIT_MS = 150_000

interface Pending {
  readonly nodeId: string
  readonly search: BackupSearch
  readonly settle: (answer: AnswerSearchRequest) => void
}

/** Lets nodes list repositories for users who wait: a folder, a network path or restic may exist only there. */
export class BackupSearches {
  readonly #clock: Clock
  readonly #pending = new Map<string, Pending>()
  readonly #watchers = new Set<{ readonly nodeId: string; wake: () => void }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @throws the node's error, or ShoalError `backup-refused` */
  async ask(node: Node, search: BackupSearch, signal: AbortSignal): Promise<readonly Backup[]> {
    const refused = (why: string): ShoalError =>
      new ShoalError('failed-precondition', 'backup-refused', `node ${hostOf(node)} cannot read the repository: ${why}`)
    if (node.status?.state === 'down') throw refused('it is down; name another one with --node')
    if (!supports(node, 'sticky-volumes')) throw refused(`it needs ${versionNeeded('sticky-volumes')} for backups`)
    if (this.#pending.size >= SEARCHES_MAX) throw refused('too many listings are under way; try again')
    let settle = (_: AnswerSearchRequest | undefined): void => {}
    const settled = new Promise<AnswerSearchRequest | undefined>(resolve => {
      settle = resolve
    })
    const timer = this.#clock.after(ANSWER_LIMIT_MS, () => settle(undefined))
    this.#pending.set(search.id, { nodeId: node.id, search, settle })
    for (const watcher of this.#watchers) if (watcher.nodeId === node.id) watcher.wake()
    try {
      const answer = await abortable(settled, signal)
      if (answer === undefined) throw refused(`no answer within ${ANSWER_LIMIT_MS / 1000} s`)
      const { error, backups } = answer
      if (error === undefined) return backups
      const kind = ERROR_KINDS.find(each => each === error.kind) ?? 'unknown'
      throw new ShoalError(kind, error.code, `${error.message} (on node ${hostOf(node)})`)
    } finally {
      timer.cancel()
      this.#pending.delete(search.id)
    }
  }

  /** Yields each search for the node once. */
  async *watch(nodeId: string, signal: AbortSignal): AsyncIterable<BackupSearch> {
    const watcher = { nodeId, wake: (): void => {} }
    const sent = new WeakSet<Pending>()
    this.#watchers.add(watcher)
    try {
      for (;;) {
        const changed = createLatch()
        watcher.wake = changed.open
        for (const pending of this.#pending.values()) {
          if (pending.nodeId !== nodeId || sent.has(pending)) continue
          sent.add(pending)
          yield pending.search
        }
        await abortable(changed.opened, signal)
      }
    } finally {
      this.#watchers.delete(watcher)
    }
  }

  answer(nodeId: string, answer: AnswerSearchRequest): void {
    const pending = this.#pending.get(answer.id)
    if (pending?.nodeId === nodeId) pending.settle(answer)
  }
}
