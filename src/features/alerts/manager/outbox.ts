/** One queue of messages for all channels. Each channel has its place in it, and goes at its own pace. */
import { encode, make } from '../../../api/codec/codec.ts'
import type { AlertChannel, AlertMessage, AlertNews } from '../../../api/generated/alerts.ts'
import { CHANNEL, MESSAGE, MESSAGE_BYTES_MAX, MESSAGES_MAX, sequencesAfter, takesMessages } from './records.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import type { Stored } from '../../../../manager/store/resource-kind.ts'
import { isForChannel, recordQueued } from './history.ts'

/** More news than this at once become a digest. */
const SINGLES_MAX = 3
/** A digest has only the titles of further news. */
const DETAILS_MAX = 10
/** Leaves room for the message's own fields. */
const NEWS_BYTES_MAX = MESSAGE_BYTES_MAX - 4096
/** Names sort as their numbers do. */
const SEQUENCE_DIGITS = 12

export interface Waiting {
  readonly sequence: number
  /** As this channel gets it; undefined if nothing in it is for this channel. */
  readonly message: AlertMessage | undefined
}

export function messageChannels(view: StoreView): readonly Stored<AlertChannel>[] {
  return CHANNEL.list(view).filter(({ value }) => takesMessages(value))
}

/** Splits news into the contents of messages. */
export function bundleNews(news: readonly AlertNews[], isStorm: boolean): readonly (readonly AlertNews[])[] {
  if (news.length <= (isStorm ? 1 : SINGLES_MAX)) return news.map(one => [one])
  const bundles: AlertNews[][] = []
  let bytes = Infinity
  for (const [at, whole] of news.entries()) {
    const trouble = whole.trouble && (at < DETAILS_MAX ? whole.trouble : { ...whole.trouble, cause: '', remedy: '' })
    const one = { ...whole, ...(trouble && { trouble }), logLines: [] }
    const size = encode('AlertNews', one).length + 4
    if (bytes + size > NEWS_BYTES_MAX) {
      bundles.push([])
      bytes = 0
    }
    bundles.at(-1)?.push(one)
    bytes += size
  }
  return bundles
}

export function createMessage(id: string, atMs: number, origin: string, news: readonly AlertNews[]): AlertMessage {
  return make('AlertMessage', { id, atMs, origin, news })
}

/** The number of the newest message, also after all have been delivered. */
export function lastSequence(view: StoreView): number {
  return Math.max(0, ...sequencesAfter(view, 0), ...CHANNEL.list(view).map(({ value }) => value.delivered))
}

/**
 * At the limit the oldest message goes, and the channels that lacked it count the loss.
 * @param skipped channels that are not to get it
 */
export function enqueue(tx: StoreTx, message: AlertMessage, skipped: readonly string[] = []): void {
  const channels = messageChannels(tx)
  if (channels.length === 0) return
  recordQueued(
    tx,
    message,
    channels.filter(({ name }) => !skipped.includes(name)),
  )
  const sequences = sequencesAfter(tx, 0)
  const [oldest = 0] = sequences
  if (sequences.length >= MESSAGES_MAX) {
    MESSAGE.remove(tx, nameOf(oldest))
    for (const { name, value } of channels)
      if (value.delivered < oldest) CHANNEL.put(tx, name, { ...value, delivered: oldest, dropped: value.dropped + 1 })
  }
  MESSAGE.put(tx, nameOf(lastSequence(tx) + 1), { ...message, deliveredTo: [...message.deliveredTo, ...skipped] })
  withdrawResolved(tx, message)
}

/** A channel that is behind gets only the end of a trouble that is over, and not its outdated start. */
function withdrawResolved(tx: StoreTx, { news }: AlertMessage): void {
  const over = new Set(news.flatMap(({ change, trouble }) => (change === 'resolved' ? trouble?.id : [])))
  for (const { name, value } of over.size === 0 ? [] : MESSAGE.list(tx)) {
    const rest = value.news.filter(({ change, trouble }) => change === 'resolved' || !over.has(trouble?.id))
    if (rest.length === 0) MESSAGE.remove(tx, name)
    else if (rest.length < value.news.length) MESSAGE.put(tx, name, { ...value, news: rest })
  }
}

/** Removes the messages that every channel has. */
export function trimOutbox(tx: StoreTx): void {
  const slowest = Math.min(...messageChannels(tx).map(({ value }) => value.delivered))
  for (const sequence of sequencesAfter(tx, 0)) if (sequence <= slowest) MESSAGE.remove(tx, nameOf(sequence))
}

/** @param after for a sender that is ahead of the store */
export function nextFor(view: StoreView, channel: Stored<AlertChannel>, after = 0): Waiting | undefined {
  const [sequence] = sequencesAfter(view, Math.max(channel.value.delivered, after))
  const stored = sequence === undefined ? undefined : MESSAGE.get(view, nameOf(sequence))?.value
  return sequence === undefined || stored === undefined ? undefined : { sequence, message: shareOf(stored, channel) }
}

function shareOf(message: AlertMessage, { name, value }: Stored<AlertChannel>): AlertMessage | undefined {
  const news = message.news
    .filter(one => isForChannel(one, name))
    .map(one => (value.wantsLogs ? one : { ...one, logLines: [] }))
  if (news.length === 0 || message.deliveredTo.includes(name)) return undefined
  return { ...message, news, deliveredTo: [], dropped: value.dropped }
}

function nameOf(sequence: number): string {
  return String(sequence).padStart(SEQUENCE_DIGITS, '0')
}

/** The name by which messages call a manager. */
export function originOf(view: StoreView, nodeId: string): string {
  return view.get('node', nodeId)?.description?.hostname || nodeId
}
