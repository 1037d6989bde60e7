import assert from 'node:assert/strict'
import type { LeaderService } from '../../../manager/feature/feature.ts'
import type { ObjectKind, ObjectStore, StoreChange, StoreView } from '../../../manager/store/object-store.ts'
import type { Commit } from './feature.ts'

const KINDS: readonly ObjectKind[] = [
  ...(['cluster', 'node', 'network', 'secret', 'config', 'service', 'task'] as const),
  ...(['stack', 'volume', 'clustervolume', 'resource'] as const),
]

/** Merges what all managers apply into one sequence of commits. */
export class CommitFeed {
  readonly #onCommit: (commit: Commit) => void
  #view: StoreView | undefined

  constructor(onCommit: (commit: Commit) => void) {
    this.#onCommit = onCommit
  }

  get view(): StoreView {
    assert(this.#view !== undefined, 'no manager has started')
    return this.#view
  }

  /** Follows one manager's store for as long as that manager runs. */
  follow(store: ObjectStore): LeaderService {
    const life = new AbortController()
    const commits = store.watch(life.signal)
    const follow = async (): Promise<void> => {
      this.#see(store.view())
      for await (const { view } of commits) this.#see(view)
    }
    follow().catch((error: unknown) => {
      if (!life.signal.aborted) throw error
    })
    return { start: () => {}, [Symbol.asyncDispose]: async () => life.abort() }
  }

  /** The changes come from a comparison of the views, because a restarted manager applies its log unobserved. */
  #see(view: StoreView): void {
    const before = this.#view
    if (before !== undefined && view.version <= before.version) return
    this.#view = view
    if (before === undefined) return
    const changes = KINDS.flatMap(kind => changesOf(kind, before, view))
    if (changes.length > 0) this.#onCommit({ before, view, changes })
  }
}

function changesOf(kind: ObjectKind, before: StoreView, view: StoreView): readonly StoreChange[] {
  const written = view.list(kind).filter(({ meta }) => (meta?.version ?? 0) > before.version)
  const removed = before.list(kind).filter(({ id }) => view.get(kind, id) === undefined)
  return [
    ...written.map(object => {
      const old = before.get(kind, object.id)
      return { kind, action: old === undefined ? 'create' : 'update', object, old } as StoreChange
    }),
    ...removed.map(object => ({ kind, action: 'remove', object }) as StoreChange),
  ]
}
