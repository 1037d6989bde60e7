import type { StoreTx, StoreWrite } from './object-store.ts'

export function applyWrites(tx: StoreTx, writes: readonly StoreWrite[]): void {
  for (const write of writes) {
    if (write.action === 'remove') tx.remove(write.kind, write.id)
    else if (write.action === 'create') tx.create(write.kind, write.object)
    else tx.update(write.kind, write.object)
  }
}
