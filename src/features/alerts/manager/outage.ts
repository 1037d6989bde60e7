/** The record of a time without a leader: on a manager's own disk while it lasts, then in the store. */
import { decodeStored, encode } from '../../../api/codec/codec.ts'
import type { AlertMessage, OutageNote } from '../../../api/generated/alerts.ts'
import type { KvStore } from '../../../base/storage.ts'
import { CHANNEL } from './records.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { enqueue, messageChannels, trimOutbox } from './outbox.ts'
import { ALERT, endOf, OUTAGE_ALERT } from './review-alerts.ts'

const NOTE_KEY = 'alerts/outage'

export async function readNote(kv: KvStore): Promise<OutageNote | undefined> {
  const bytes = await kv.get(NOTE_KEY)
  return bytes === undefined ? undefined : decodeStored('OutageNote', bytes)
}

export async function writeNote(kv: KvStore, note: OutageNote | undefined): Promise<void> {
  await kv.batch([
    note === undefined
      ? { kind: 'delete', key: NOTE_KEY }
      : { kind: 'put', key: NOTE_KEY, value: encode('OutageNote', note) },
  ])
}

/** Whether the end of this outage was told already, after the report of another manager. */
export function isOver(view: StoreView, { message }: OutageNote): boolean {
  return (ALERT.get(view, OUTAGE_ALERT)?.value.closedMs ?? 0) >= (message?.atMs ?? 0)
}

/** The newest of the notes, with all that the managers have sent of it. */
export function mergeNotes(notes: readonly OutageNote[]): OutageNote | undefined {
  const [newest] = notes
    .flatMap(({ message }) => message ?? [])
    .sort((a, b) => b.atMs - a.atMs || (a.id < b.id ? -1 : 1))
  if (newest === undefined) return undefined
  const same = notes.filter(({ message }) => message?.id === newest.id)
  const deliveredTo = [...new Set(same.flatMap(({ message }) => message?.deliveredTo ?? []))].sort()
  const places = same.flatMap(({ delivered }) => Object.entries(delivered)).sort(([, a], [, b]) => a - b)
  return { message: { ...newest, deliveredTo }, delivered: Object.fromEntries(places) }
}

/**
 * Takes a manager's report, and sends the end of the outage. If the cluster had a leader all the time, only the
 * channels that got the false alarm are sent its correction.
 * @param ending the message for that, without its news
 * @param quorumSinceMs since when the leader knows that the cluster has had a quorum
 */
export function endOutage(tx: StoreTx, note: OutageNote, ending: AlertMessage, quorumSinceMs: number): void {
  const { message } = note
  const trouble = message?.news[0]?.trouble
  if (message === undefined || trouble === undefined || isOver(tx, note)) return
  const places = new Map(Object.entries(note.delivered))
  for (const { name, value } of messageChannels(tx)) {
    const delivered = places.get(name) ?? 0
    if (delivered > value.delivered) CHANNEL.put(tx, name, { ...value, delivered, dropped: 0 })
  }
  trimOutbox(tx)
  const isFalseAlarm = quorumSinceMs < trouble.sinceMs
  const unaware = messageChannels(tx).flatMap(({ name }) => (message.deliveredTo.includes(name) ? [] : name))
  const correction = `The cluster had a leader all the time. Only ${message.origin} was cut off from it.`
  // For the history: the end withdraws it from the queue.
  if (message.deliveredTo.length > 0) enqueue(tx, message)
  if (!isFalseAlarm) enqueue(tx, { ...ending, news: [endOf(trouble, ending.atMs)] })
  else if (message.deliveredTo.length > 0)
    enqueue(tx, { ...ending, news: [endOf(trouble, ending.atMs, correction)] }, unaware)
  // The reporter's clock may be ahead of the leader's.
  ALERT.put(tx, OUTAGE_ALERT, { trouble, isTold: true, closedMs: Math.max(ending.atMs, message.atMs) })
}
