/** A volume is never silently empty or older: only a failover loses rows, those after its copy, and it is reported. */
import assert from 'node:assert/strict'
import { PostgresWriter } from '../../../../support/postgres.ts'
import { untilPasses, type Cluster } from './cluster.ts'
import type { Outage } from './faults.ts'
import type { Journal } from './journal.ts'
import { DATABASE_PORT, VOLUME } from './stack-file.ts'

const WRITE_PAUSE_MS = 200
/** The leader tells the time of a copy, and hears of the copy a moment later. */
const REPORT_DELAY_MS = 1_000

const timeOf = (atMs: number): string => new Date(atMs).toISOString()

/** Writes numbered rows for as long as it lives. */
export class RowCheck implements AsyncDisposable {
  readonly writer: PostgresWriter
  readonly #cluster: Cluster
  readonly #journal: Journal
  #counted = 0
  #lastFailover: string | undefined

  constructor(cluster: Cluster, journal: Journal) {
    this.#cluster = cluster
    this.#journal = journal
    this.writer = new PostgresWriter(cluster.lab, DATABASE_PORT, WRITE_PAUSE_MS)
  }

  async untilWritten(): Promise<void> {
    const { acknowledged } = this.writer
    const before = acknowledged.size
    await untilPasses('the database takes a row', async () => assert(acknowledged.size > before))
  }

  /** A database that was empty or older for a while shows too, since it lacks the rows that it took meanwhile. */
  async check(outage: Outage | undefined): Promise<void> {
    await this.untilWritten()
    const lost = await this.writer.lost()
    const { acknowledged } = this.writer
    this.#journal.count('rows acknowledged', acknowledged.size - this.#counted)
    this.#journal.count('rows lost', lost.length)
    for (const atMs of lost) this.writer.forget(atMs, atMs)
    this.#counted = acknowledged.size

    const { Failover } = await untilPasses('the volume is known', async () => this.#cluster.volume())
    const failover = Failover?.Time === this.#lastFailover ? undefined : Failover
    this.#lastFailover = Failover?.Time
    const [fromMs, toMs] = [Date.parse(failover?.CopyTime ?? '') - REPORT_DELAY_MS, Date.parse(failover?.Time ?? '')]
    const forbidden = lost.filter(atMs => !(atMs >= fromMs && atMs <= toMs))
    this.#journal.count('rows lost, not by a failover', forbidden.length)
    if (forbidden.length > 0) {
      const span = `${timeOf(Math.min(...forbidden))} to ${timeOf(Math.max(...forbidden))}`
      this.#journal.violate('rows', `the database lacks ${forbidden.length} rows that it acknowledged from ${span}`)
    }
    if (failover === undefined) return
    this.#journal.count('failovers')
    this.#journal.note(`failover from ${failover.From} to the copy of ${failover.CopyTime}: ${lost.length} rows lost`)
    assert(outage !== undefined && failover.From === `h${outage.host}`, 'a volume left a host that had no fault')
    await untilPasses('the status reports the failover', async () => {
      const { Troubles } = await this.#cluster.status()
      const reports = Troubles.filter(({ Kind, Subject }) => Kind === 'volume-failover' && Subject.Name === VOLUME)
      const copyTime = (failover.CopyTime ?? '').slice(11, 19)
      assert.match(JSON.stringify(reports), new RegExp(copyTime))
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.writer[Symbol.asyncDispose]()
  }
}
