import type { StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type {
  RepositoryAnswer,
  RepositoryCall,
  RepositoryCalls,
  RepositoryVerb,
} from '../../../api/generated/cluster-backups.ts'
import {
  CLUSTER_BACKUP_SECRET,
  decodeSettings,
  parseVariables,
  settingsForNodes,
  STATE_KEY_VARIABLE,
} from '../../../api/swarm/volume/backup-settings.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { backupError, backupPlanOf } from './records.ts'

/** How long calls wait for a daemon that is not running. A running one has its own limits for stalls. */
const UNSERVED_MS = 10 * 60_000

/** A repository, as the leader uses it. */
export interface BackupRepository {
  /** Without the key of the state. */
  readonly settings: string
  /** @throws ShoalError `cluster-backup-failed` with the daemon's error */
  ask(verb: RepositoryVerb, fields?: Partial<RepositoryCall>): Promise<RepositoryAnswer>
}

/**
 * Hands calls to this manager's own daemon, which runs restic and holds the images. A daemon that restarts repeats
 * them.
 */
export class RepositoryLink {
  readonly #pending = new Map<
    string,
    { readonly call: RepositoryCall; readonly settle: (answer: RepositoryAnswer) => void }
  >()
  #changed = createLatch()
  #count = 0
  #watchers = 0
  #unservedSinceMs: number | undefined

  /** @param file the text of a settings file; empty for the cluster's own repository */
  open(view: StoreView, file: string, signal: AbortSignal): BackupRepository {
    const access = file === '' ? ownAccess(view) : { settings: settingsForNodes(file), key: stateKeyIn(file) }
    return {
      settings: access.settings,
      ask: (verb, fields) =>
        this.#ask({ ...make('RepositoryCall', { id: String(++this.#count), verb, ...access }), ...fields }, signal),
    }
  }

  async *watch(signal: AbortSignal): AsyncIterable<RepositoryCalls> {
    this.#watchers++
    try {
      for (;;) {
        const { opened } = this.#changed
        yield { calls: [...this.#pending.values()].map(({ call }) => call) }
        await abortable(opened, signal)
      }
    } finally {
      this.#watchers--
    }
  }

  /** Fails the calls that no daemon has fetched for too long. Call it regularly. */
  failIfUnserved(monotonicMs: number): void {
    const isUnserved = this.#watchers === 0 && this.#pending.size > 0
    this.#unservedSinceMs = isUnserved ? (this.#unservedSinceMs ?? monotonicMs) : undefined
    if (monotonicMs - (this.#unservedSinceMs ?? monotonicMs) < UNSERVED_MS) return
    const error = "the leader's daemon, which uses the repository, is not running"
    for (const [id, { settle }] of this.#pending) settle(make('RepositoryAnswer', { id, error }))
  }

  answer(answer: RepositoryAnswer): void {
    this.#pending.get(answer.id)?.settle(answer)
  }

  async #ask(call: RepositoryCall, signal: AbortSignal): Promise<RepositoryAnswer> {
    const answered = new Promise<RepositoryAnswer>(settle => void this.#pending.set(call.id, { call, settle }))
    this.#notify()
    try {
      const answer = await abortable(answered, signal)
      if (answer.error !== '') throw backupError(answer.error)
      return answer
    } finally {
      this.#pending.delete(call.id)
      this.#notify()
    }
  }

  #notify(): void {
    this.#changed.open()
    this.#changed = createLatch()
  }
}

export function stateKeyIn(file: string): string {
  return parseVariables(file)[STATE_KEY_VARIABLE]?.trim() ?? ''
}

/** @throws ShoalError `cluster-backup-failed` while backups are off */
export function ownAccess(view: StoreView): Pick<RepositoryCall, 'settings' | 'key'> {
  const plan = backupPlanOf(view)
  const spec = view.findByName('secret', CLUSTER_BACKUP_SECRET)?.spec
  if (plan === undefined)
    throw backupError(
      'backups are off: "shoal backup enable FILE" turns them on, and "ls" and "restore" take such a file too',
    )
  if (spec === undefined)
    throw backupError(`the secret ${CLUSTER_BACKUP_SECRET} was removed: run "shoal backup enable FILE" again`)
  return { settings: decodeSettings(spec.data), key: plan.key }
}
