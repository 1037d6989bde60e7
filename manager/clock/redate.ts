/**
 * Moves the times that a wrong clock has left in the future to just before now, in their order. Otherwise a task would
 * wait months for its restart, a backup for its turn, and a slot would take an old task for its youngest.
 */
import type { Meta } from '../../src/api/generated/objects.ts'
import type { ObjectKind, ObjectTypes, StoreTx, StoreView } from '../store/object-store.ts'
import type { ResourceKind } from '../store/resource-kind.ts'

/** Matches the fields that say when something is due, such as `nextAtMs` and `retryAtMs`. */
const DUE_FIELD = /^(?:next|retry)\w+Ms$/
/** Matches these and the fields for events, such as `startedAtMs`. */
export const TIME_FIELD =
  /(?:At|Since|Until)Ms$|^(?:at|since|until|closed|ended|timestamp|notBefore|nextTry|nextInfo|lastExecution)Ms$/
/** Fields that stay: dates that a user or a certificate has set, and parts that see to a wrong clock themselves. */
const KEPT_FIELDS: ReadonlySet<string> = new Set([
  ...['expiresAtMs', 'expectedUntilMs', 'removedAtMs', 'renewAtMs', 'certificate.notBeforeMs', 'updatedAtMs'],
  ...['schedule', 'routeTimes', 'spec', 'previousSpec'],
])

/** Their times keep services running. */
const RUNNING_KINDS: readonly ObjectKind[] = ['task', 'service', 'node']
/** Their times are also history, such as when data was last saved. So are those of the features' kinds. */
const HISTORY_KINDS: readonly ObjectKind[] = ['volume', 'stack', 'secret', 'cluster']

type Move = (atMs: number) => number

export interface Search {
  readonly nowMs: number
  readonly featureKinds: readonly ResourceKind<unknown>[]
  /** Leaves history as it is, apart from what is due. */
  readonly sparesHistory: boolean
  /** Looks only at objects that were last written after this time. */
  readonly writtenAfterMs?: number
}

/** A stored object with times in the future. */
export interface Misdated {
  readonly times: readonly number[]
  readonly rewrite: (tx: StoreTx, move: Move) => void
}

export function findMisdated(view: StoreView, search: Search): readonly Misdated[] {
  const { nowMs, featureKinds, sparesHistory, writtenAfterMs = -Infinity } = search
  const history = sparesHistory ? DUE_FIELD : TIME_FIELD
  const isChosen = ({ meta }: { readonly meta?: Meta | undefined }): boolean =>
    (meta?.updatedAtMs ?? 0) > writtenAfterMs
  const timesOf = (walk: (move: Move) => unknown): readonly number[] => {
    const times: number[] = []
    walk(atMs => {
      if (atMs > nowMs) times.push(atMs)
      return atMs
    })
    return times
  }
  const objects = [...RUNNING_KINDS, ...HISTORY_KINDS].flatMap(kind => {
    const fields = RUNNING_KINDS.includes(kind) ? TIME_FIELD : history
    return view
      .list(kind)
      .filter(isChosen)
      .map(object => ({
        times: timesOf(move => redated(kind, object, fields, move)),
        rewrite: (tx: StoreTx, move: Move): void => {
          const stored = tx.get(kind, object.id)
          if (stored !== undefined) tx.update(kind, redated(kind, stored, fields, move))
        },
      }))
  })
  const resources = featureKinds.flatMap(kind =>
    kind
      .list(view)
      .filter(isChosen)
      .map(({ name, value }) => ({
        times: timesOf(move => withTimes(value, history, move)),
        rewrite: (tx: StoreTx, move: Move): void => {
          const stored = kind.get(tx, name)
          if (stored !== undefined) kind.put(tx, name, withTimes(stored.value, history, move))
        },
      })),
  )
  return [...objects, ...resources].filter(({ times }) => times.length > 0)
}

/** Gives each of the times its own millisecond, up to `lastMs`. Other times stay. */
export function movingBack(misdated: readonly Misdated[], lastMs: number): Move {
  const times = [...new Set(misdated.flatMap(each => each.times))].sort((a, b) => b - a)
  const moved = new Map(times.map((atMs, rank) => [atMs, Math.floor(lastMs) - rank]))
  return atMs => moved.get(atMs) ?? atMs
}

/** Only a task's creation is moved, because that orders its slot. */
function redated<T extends ObjectTypes[ObjectKind]>(kind: ObjectKind, object: T, fields: RegExp, move: Move): T {
  if (kind === 'task') return withTimes(object, fields, move)
  return { ...withTimes({ ...object, meta: undefined }, fields, move), meta: object.meta }
}

/** Copies only the parts in which a time changes. */
function withTimes<T>(value: T, fields: RegExp, move: Move, parent = ''): T {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  const changes = Object.entries(value).flatMap(([key, part]: [string, unknown]) => {
    if (KEPT_FIELDS.has(key) || KEPT_FIELDS.has(`${parent}.${key}`)) return []
    const changed = typeof part === 'number' && fields.test(key) ? move(part) : withTimes(part, fields, move, key)
    return Object.is(changed, part) ? [] : [[key, changed] as const]
  })
  if (changes.length === 0) return value
  return Object.assign(Array.isArray(value) ? value.slice() : { ...value }, Object.fromEntries(changes)) as T
}
