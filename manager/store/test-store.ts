import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import type { AdmissionHooks } from './admission-hooks.ts'
import { MemoryProposer } from './memory-proposer.ts'
import type { ObjectKind, ObjectTypes, StoreTx } from './object-store.ts'
import { ReplicatedStore } from './replicated-store.ts'
import { fromStoreObject } from './store-object.ts'

/** Default start time of tests. */
const TEST_START_MS = 1_700_000_000_000

/** A store with its proposer. */
export interface TestStore {
  readonly store: ReplicatedStore
  readonly proposer: MemoryProposer
}

/**
 * A store for tests, which commits at once and stores nothing on disk.
 * @param options.objects initial objects as drafts: `[{ node: { id: 'n1' } }, { service: … }]`
 * @param options.nowMs the leader's clock; a constant by default
 */
export async function createTestStore(
  options: {
    readonly objects?: readonly Draft<StoreObject>[]
    readonly nowMs?: () => number
    readonly hooks?: readonly AdmissionHooks[]
  } = {},
): Promise<TestStore> {
  const store = ReplicatedStore.inMemory(options.hooks)
  const proposer = new MemoryProposer(store, options.nowMs ?? (() => TEST_START_MS))
  store.attach(proposer)
  await store.update(tx => {
    for (const draft of options.objects ?? []) {
      const { kind, object } = fromStoreObject(make('StoreObject', draft))
      tx.create(kind, object)
    }
  })
  return { store, proposer }
}

/** Replaces an object with one that no valid update leads to, to set up a test. */
export function overwrite<K extends ObjectKind>(tx: StoreTx, kind: K, object: ObjectTypes[K]): void {
  tx.remove(kind, object.id)
  tx.create(kind, object)
}
