import { EVENTS_MAX } from '../../api/dashboard/event-rows.ts'
import type { EventRow, LiveMessage, RowChanges } from '../../api/dashboard/live.ts'

type Kind = 'nodes' | 'services' | 'tasks'
const KINDS: readonly Kind[] = ['nodes', 'services', 'tasks']

/** The rows last sent to dashboard pages, kept as JSON so that they can be compared and joined without re-encoding. */
export class RowTable {
  readonly #rows = {
    nodes: new Map<string, string>(),
    services: new Map<string, string>(),
    tasks: new Map<string, string>(),
  }
  #events: readonly string[] = []
  #stale: NonNullable<LiveMessage['stale']> | null = null
  #whole: string | undefined

  /** All rows, as a LiveMessage with `reset`. */
  whole(): string {
    this.#whole ??= `{${[
      '"reset":true',
      ...KINDS.map(kind => `"${kind}":[${[...this.#rows[kind].values()].join(',')}]`),
      `"events":[${this.#events.join(',')}]`,
      `"stale":${JSON.stringify(this.#stale)}`,
    ].join(',')}}`
    return this.#whole
  }

  /**
   * Applies changes to the table.
   * @returns a LiveMessage with only the differences, even if `changes` is a full snapshot (`reset`); undefined if
   * there are none
   */
  apply(changes: RowChanges): string | undefined {
    const removed: string[] = []
    const fields = KINDS.map(kind => listField(kind, this.#put(kind, changes, removed)))
    fields.push(listField('removed', removed), listField('events', this.#addEvents(changes.events ?? [])))
    const { stale = this.#stale } = changes
    if (stale?.reason !== this.#stale?.reason) {
      this.#stale = stale && { ...stale, sinceMs: this.#stale?.sinceMs ?? stale.sinceMs }
      fields.push(`"stale":${JSON.stringify(this.#stale)}`)
    }
    const text = fields.filter(field => field !== '').join(',')
    if (text === '') return undefined
    this.#whole = undefined
    return `{${text}}`
  }

  #put(kind: Kind, changes: RowChanges, removed: string[]): readonly string[] {
    const known = this.#rows[kind]
    const gone = new Set(changes.reset === true ? known.keys() : changes.removed)
    const changed: string[] = []
    for (const row of changes[kind] ?? []) {
      const id = 'id' in row ? row.id : row[0]
      const text = JSON.stringify(row)
      gone.delete(id)
      if (known.get(id) === text) continue
      known.set(id, text)
      changed.push(text)
    }
    for (const id of gone) if (known.delete(id)) removed.push(JSON.stringify(id))
    return changed
  }

  /** Adds the new events. Skips duplicates, because a restarted source repeats its recent events. */
  #addEvents(events: readonly EventRow[]): readonly string[] {
    if (events.length === 0) return []
    const known = new Set(this.#events)
    const oldest = this.#events.length < EVENTS_MAX ? undefined : (JSON.parse(this.#events[0] ?? '') as EventRow)
    const added = events
      .filter(({ atMs }) => oldest === undefined || atMs > oldest.atMs)
      .map(event => JSON.stringify(event))
      .filter(text => !known.has(text))
    this.#events = [...this.#events, ...added].slice(-EVENTS_MAX)
    return added
  }
}

function listField(name: string, texts: readonly string[]): string {
  return texts.length === 0 ? '' : `"${name}":[${texts.join(',')}]`
}
