/** One queue of messages for all channels. Each channel has its place in it, and goes at its own pace. */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind, type Stored } from '../../../../manager/store/resource-kind.ts'
import { encode, make } from '../../../api/codec/codec.ts'
import type { AlertChannel, AlertDelivery, AlertMessage, SentAlert } from '../../../api/generated/alerts.ts'
import type { Notification } from '../model.ts'
import { CHANNEL, MESSAGE, MESSAGE_BYTES_MAX, MESSAGES_MAX, receivesMessages, sequencesAfter } from './records.ts'

/** More news than this at once become a digest. */
const SEPARATE_MESSAGES_MAX = 3
/** A digest has only the titles of further news. */
const DETAILS_MAX = 10
/** Leaves room for the message's own fields. */
const NOTIFICATIONS_BYTES_MAX = MESSAGE_BYTES_MAX - 4096
/** Names sort as their numbers do. */
const SEQUENCE_DIGITS = 12
export const HISTORY_MAX = 200
/** Names are zero-padded counters, so that they sort by age. */
const NAME_DIGITS = 12

interface QueuedMessage {
  readonly sequence: number
  /** As this channel gets it; undefined if nothing in it is for this channel. */
  readonly message: AlertMessage | undefined
}

export function messageChannels(view: StoreView): readonly Stored<AlertChannel>[] {
  return CHANNEL.list(view).filter(({ value }) => receivesMessages(value))
}

/** Splits news into the contents of messages. */
export function groupNotifications(
  news: readonly Notification[],
  isStorm: boolean,
): readonly (readonly Notification[])[] {
  if (news.length <= (isStorm ? 1 : SEPARATE_MESSAGES_MAX)) return news.map(notification => [notification])
  const groups: Notification[][] = []
  let bytes = Infinity
  for (const [at, whole] of news.entries()) {
    const trouble = whole.trouble && (at < DETAILS_MAX ? whole.trouble : { ...whole.trouble, cause: '', remedy: '' })
    const notification = { ...whole, ...(trouble && { trouble }), logLines: [] }
    const size = encode('AlertNews', notification).length + 4
    if (bytes + size > NOTIFICATIONS_BYTES_MAX) {
      groups.push([])
      bytes = 0
    }
    groups.at(-1)?.push(notification)
    bytes += size
  }
  return groups
}

export function createMessage(id: string, atMs: number, origin: string, news: readonly Notification[]): AlertMessage {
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
    MESSAGE.remove(tx, messageName(oldest))
    for (const { name, value } of channels)
      if (value.delivered < oldest) CHANNEL.put(tx, name, { ...value, delivered: oldest, dropped: value.dropped + 1 })
  }
  MESSAGE.put(tx, messageName(lastSequence(tx) + 1), { ...message, deliveredTo: [...message.deliveredTo, ...skipped] })
  withdrawResolved(tx, message)
}

/** A channel that is behind gets only the end of a trouble that is over, and not its outdated start. */
function withdrawResolved(tx: StoreTx, { news }: AlertMessage): void {
  const resolvedIds = new Set(news.flatMap(({ change, trouble }) => (change === 'resolved' ? trouble?.id : [])))
  for (const { name, value } of resolvedIds.size === 0 ? [] : MESSAGE.list(tx)) {
    const rest = value.news.filter(({ change, trouble }) => change === 'resolved' || !resolvedIds.has(trouble?.id))
    if (rest.length === 0) MESSAGE.remove(tx, name)
    else if (rest.length < value.news.length) MESSAGE.put(tx, name, { ...value, news: rest })
  }
}

/** Removes the messages that every channel has. */
export function trimOutbox(tx: StoreTx): void {
  const slowest = Math.min(...messageChannels(tx).map(({ value }) => value.delivered))
  for (const sequence of sequencesAfter(tx, 0)) if (sequence <= slowest) MESSAGE.remove(tx, messageName(sequence))
}

/** @param after for a sender that is ahead of the store */
export function nextMessageFor(view: StoreView, channel: Stored<AlertChannel>, after = 0): QueuedMessage | undefined {
  const [sequence] = sequencesAfter(view, Math.max(channel.value.delivered, after))
  const stored = sequence === undefined ? undefined : MESSAGE.get(view, messageName(sequence))?.value
  return sequence === undefined || stored === undefined
    ? undefined
    : { sequence, message: filterForChannel(stored, channel) }
}

function filterForChannel(message: AlertMessage, { name, value }: Stored<AlertChannel>): AlertMessage | undefined {
  const news = message.news
    .filter(notification => isForChannel(notification, name))
    .map(notification => (value.wantsLogs ? notification : { ...notification, logLines: [] }))
  if (news.length === 0 || message.deliveredTo.includes(name)) return undefined
  return { ...message, news, deliveredTo: [], dropped: value.dropped }
}

function messageName(sequence: number): string {
  return String(sequence).padStart(SEQUENCE_DIGITS, '0')
}

/** The name by which messages call a manager. */
export function hostnameOf(view: StoreView, nodeId: string): string {
  return view.get('node', nodeId)?.description?.hostname || nodeId
}

export const HISTORY = resourceKind({
  type: 'alert-history',
  message: 'SentAlert',
  countMax: HISTORY_MAX,
  bytesMax: 16 * 1024,
})

/** A channel is not notified of its own failure, since the message would arrive only after the recovery. */
function isForChannel({ trouble }: Notification, channel: string): boolean {
  return trouble?.subject?.type !== 'channel' || trouble.subject.name !== channel
}

/** Adds the alerts of a message, and removes the oldest ones beyond the limit. */
function recordQueued(tx: StoreTx, message: AlertMessage, channels: readonly Stored<AlertChannel>[]): void {
  const added = message.news.slice(0, HISTORY_MAX)
  const names = tx.resourcesOfType(HISTORY.type).map(({ name }) => name)
  for (const name of names.slice(0, Math.max(0, names.length + added.length - HISTORY_MAX))) HISTORY.remove(tx, name)
  let counter = Number(names.at(-1) ?? 0)
  // In reverse, so that a list with the newest first has them in the order of the message.
  for (const news of added.toReversed())
    HISTORY.put(tx, String(++counter).padStart(NAME_DIGITS, '0'), {
      messageId: message.id,
      atMs: message.atMs,
      news: { ...news, trouble: { ...news.trouble, remedy: '' }, logLines: [] },
      deliveries: channels
        .filter(({ name }) => isForChannel(news, name))
        .map(({ name }) => ({ channel: name, state: message.deliveredTo.includes(name) ? 'delivered' : 'waiting' })),
    })
}

export function recordDelivered(tx: StoreTx, message: AlertMessage, channel: string): void {
  for (const { name, value } of HISTORY.list(tx)) {
    if (!contains(message, value)) continue
    const deliveries = value.deliveries.map((each): AlertDelivery =>
      each.channel === channel ? { channel, state: 'delivered' } : each,
    )
    HISTORY.put(tx, name, { ...value, deliveries })
  }
}

/** Newest first. */
export function listHistory(view: StoreView): readonly SentAlert[] {
  const queue = MESSAGE.list(view)
  const cursors = new Map(CHANNEL.list(view).map(({ name, value }) => [name, value.delivered]))
  return HISTORY.list(view)
    .map(({ value: sent }) => {
      const sequence = Number(queue.find(({ value }) => contains(value, sent))?.name ?? 0)
      const deliveries = sent.deliveries.map(({ channel, state }): AlertDelivery => {
        const isQueued = sequence > (cursors.get(channel) ?? Infinity)
        return { channel, state: state === 'waiting' && !isQueued ? 'dropped' : state }
      })
      return { ...sent, deliveries }
    })
    .reverse()
}

function contains({ id, news }: AlertMessage, sent: SentAlert): boolean {
  return id === sent.messageId && news.some(({ trouble }) => trouble?.id === sent.news?.trouble?.id)
}
