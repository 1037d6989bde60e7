import type { StateRecords } from '../src/api/generated/recovery.ts'

/** Size at which a message is closed. A larger object gets a message of its own. */
const MESSAGE_BYTES = 1024 * 1024

/** Gathers records of a state into messages. Created on demand: one is held in memory. */
export async function* saveState(records: AsyncIterable<Uint8Array>): AsyncGenerator<StateRecords, void, undefined> {
  let batch: Uint8Array[] = []
  let bytes = 0
  for await (const record of records) {
    if (bytes + record.length > MESSAGE_BYTES && batch.length > 0) {
      yield { records: batch }
      batch = []
      bytes = 0
    }
    batch.push(record)
    bytes += record.length
  }
  if (batch.length > 0) yield { records: batch }
}
