import {
  differingParts,
  tableChanges,
  withChanges,
  type ChangedTable,
} from '../../../src/api/engine/overlay-changes.ts'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { hasCode } from '../../../src/base/errors.ts'
import type { OverlayRecord } from '../network-records.ts'
import type { RecordFiles } from '../../disk/record-files.ts'

/**
 * Overlay tables on disk: a complete table with appended changes. The table is rewritten when the changes would exceed
 * its size (D-957).
 */
export class OverlayRecords {
  readonly #files: RecordFiles<OverlayRecord>
  /** Bytes that may still be appended, by network id. Without an entry, the next write rewrites the whole table. */
  readonly #appendableBytes = new Map<string, number>()
  /** Networks whose newest table is not on disk. */
  readonly #unsaved = new Set<string>()

  constructor(files: RecordFiles<OverlayRecord>) {
    this.#files = files
  }

  load(): Map<string, OverlayRecord> {
    const records = this.#files.load()
    for (const [id, record] of records) records.set(id, this.#newest(id, record))
    return records
  }

  /**
   * Stores a table. A full disk is not an error: the older record stays, because the kernel must still get the table.
   * @param previous the previous table, whose entries the kernel has until the new one is programmed
   */
  write(table: OverlayTable, previous: OverlayTable | undefined): void {
    try {
      this.#write(table, previous)
      this.#unsaved.delete(table.networkId)
    } catch (error) {
      if (!hasCode(error, 'disk-full')) throw error
      this.#unsaved.add(table.networkId)
    }
  }

  #write(table: OverlayTable, previous: OverlayTable | undefined): void {
    const id = table.networkId
    const room = this.#appendableBytes.get(id)
    // If this write fails, the next one must rewrite the whole table.
    this.#appendableBytes.delete(id)
    if (previous !== undefined && room !== undefined) {
      const line = JSON.stringify(tableChanges(differingParts(previous, table)))
      if (line.length < room) {
        this.#files.append(id, line)
        this.#appendableBytes.set(id, room - line.length)
        return
      }
    }
    this.#appendableBytes.set(id, this.#files.write(id, { table, ...(previous === undefined ? {} : { previous }) }))
  }

  /** Merges each table and its appended changes into one file, which earlier versions of Shoal can read. */
  join(tables: Iterable<OverlayTable>): void {
    for (const table of tables)
      if (this.#unsaved.has(table.networkId) || this.#files.appended(table.networkId).length > 0)
        this.write(table, undefined)
    this.#appendableBytes.clear()
  }

  remove(id: string): void {
    this.#appendableBytes.delete(id)
    this.#unsaved.delete(id)
    this.#files.remove(id)
  }

  /** Applies the appended changes. After a crash during a rewrite, the table may already contain them. */
  #newest(id: string, record: OverlayRecord): OverlayRecord {
    let newest = record
    for (const line of this.#files.appended(id)) {
      const changed = line as ChangedTable
      if (changed.changes.since !== newest.table.revision) continue
      newest = { table: withChanges(newest.table, changed), previous: newest.table }
    }
    return newest
  }
}
