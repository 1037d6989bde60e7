/**
 * The message queue that all channels share, each with its own cursor, and the history of sent alerts. Both are in the
 * Raft store, so they survive a change of leader.
 */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind, type Stored } from '../../../../manager/store/resource-kind.ts'
import { encode, make } from '../../../api/codec/codec.ts'
import type { AlertChannel, AlertDelivery, AlertMessage, SentAlert } from '../../../api/generated/alerts.ts'
import type { Notification } from '../model.ts'
import {
  CHANNEL,
  MESSAGE,
  MESSAGE_BYTES_MAX,
  QUEUED_MESSAGES_MAX,
  receivesMessages,
  queuedSequencesAfter,
} from './records.ts'

/** More simultaneous notifications than this are grouped into a digest. */
const UNGROUPED_NOTIFICATIONS_MAX = 3
/** Number of notifications in a digest that keep their cause and remedy. The rest have only a title. */
const DIGEST_DETAILED_ENTRIES_MAX = 10
/** Size limit for the notifications of one message; leaves room for the message's other fields. */
const NOTIFICATIONS_BYTES_MAX = MESSAGE_BYTES_MAX - 4096
/** Messages are named by zero-padded sequence numbers, so that they sort in queue order. */
const SEQUENCE_DIGITS = 12
export const HISTORY_MAX = 200
/** History records are named by zero-padded counters, so that they sort by age. */
const HISTORY_COUNTER_DIGITS = 12

interface QueuedMessage {
  readonly sequence: number
  /** The message as filtered for the channel; undefined if nothing in it is for that channel. */
  readonly message: AlertMessage | undefined
}

export function nonHeartbeatChannels(view: StoreView): readonly Stored<AlertChannel>[] {
  return CHANNEL.list(view).filter(({ value }) => receivesMessages(value))
}

/** Splits notifications into groups, each of which becomes one message. */
export function groupNotifications(
  news: readonly Notification[],
  isStorm: boolean,
): readonly (readonly Notification[])[] {
  if (news.length <= (isStorm ? 1 : UNGROUPED_NOTIFICATIONS_MAX)) return news.map(notification => [notification])
  const groups: Notification[][] = []
  let bytes = Infinity
  for (const [at, whole] of news.entries()) {
    const trouble =
      whole.trouble && (at < DIGEST_DETAILED_ENTRIES_MAX ? whole.trouble : { ...whole.trouble, cause: '', remedy: '' })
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

/** The sequence number of the newest message, even if the queue has been emptied since. */
export function lastSequence(view: StoreView): number {
  return Math.max(0, ...queuedSequencesAfter(view, 0), ...CHANNEL.list(view).map(({ value }) => value.delivered))
}

/**
 * Queues a message. A full queue drops its oldest message, and the channels that missed it count the loss.
 * @param skipped channels that must not receive the message
 */
export function enqueue(tx: StoreTx, message: AlertMessage, skipped: readonly string[] = []): void {
  const channels = nonHeartbeatChannels(tx)
  if (channels.length === 0) return
  addToHistory(
    tx,
    message,
    channels.filter(({ name }) => !skipped.includes(name)),
  )
  const sequences = queuedSequencesAfter(tx, 0)
  const [oldest = 0] = sequences
  if (sequences.length >= QUEUED_MESSAGES_MAX) {
    MESSAGE.remove(tx, messageName(oldest))
    for (const { name, value } of channels)
      if (value.delivered < oldest) CHANNEL.put(tx, name, { ...value, delivered: oldest, dropped: value.dropped + 1 })
  }
  MESSAGE.put(tx, messageName(lastSequence(tx) + 1), { ...message, deliveredTo: [...message.deliveredTo, ...skipped] })
  dropResolvedAlertsFromQueue(tx, message)
}

/** Removes queued notifications of alerts that are now resolved, so that a lagging channel gets no stale alarm. */
function dropResolvedAlertsFromQueue(tx: StoreTx, { news }: AlertMessage): void {
  const resolvedIds = new Set(news.flatMap(({ change, trouble }) => (change === 'resolved' ? trouble?.id : [])))
  for (const { name, value } of resolvedIds.size === 0 ? [] : MESSAGE.list(tx)) {
    const rest = value.news.filter(({ change, trouble }) => change === 'resolved' || !resolvedIds.has(trouble?.id))
    if (rest.length === 0) MESSAGE.remove(tx, name)
    else if (rest.length < value.news.length) MESSAGE.put(tx, name, { ...value, news: rest })
  }
}

/** Removes the messages that every channel has received. */
export function trimOutbox(tx: StoreTx): void {
  const slowest = Math.min(...nonHeartbeatChannels(tx).map(({ value }) => value.delivered))
  for (const sequence of queuedSequencesAfter(tx, 0)) if (sequence <= slowest) MESSAGE.remove(tx, messageName(sequence))
}

/** The next queued message for a channel. @param after the sender's cursor, if it is ahead of the stored one */
export function nextMessageFor(view: StoreView, channel: Stored<AlertChannel>, after = 0): QueuedMessage | undefined {
  const [sequence] = queuedSequencesAfter(view, Math.max(channel.value.delivered, after))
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

/** The host name that identifies the sending manager in messages; falls back to the node id. */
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

/** Adds a message's alerts to the history, and removes the oldest entries beyond the limit. */
function addToHistory(tx: StoreTx, message: AlertMessage, channels: readonly Stored<AlertChannel>[]): void {
  const added = message.news.slice(0, HISTORY_MAX)
  const names = tx.resourcesOfType(HISTORY.type).map(({ name }) => name)
  for (const name of names.slice(0, Math.max(0, names.length + added.length - HISTORY_MAX))) HISTORY.remove(tx, name)
  let counter = Number(names.at(-1) ?? 0)
  // Insert in reverse, so that the newest-first listing shows the alerts in the order of the message.
  for (const news of added.toReversed())
    HISTORY.put(tx, String(++counter).padStart(HISTORY_COUNTER_DIGITS, '0'), {
      messageId: message.id,
      atMs: message.atMs,
      news: { ...news, trouble: { ...news.trouble, remedy: '' }, logLines: [] },
      deliveries: channels
        .filter(({ name }) => isForChannel(news, name))
        .map(({ name }) => ({ channel: name, state: message.deliveredTo.includes(name) ? 'delivered' : 'waiting' })),
    })
}

export function markDeliveredInHistory(tx: StoreTx, message: AlertMessage, channel: string): void {
  for (const { name, value } of HISTORY.list(tx)) {
    if (!messageContainsAlert(message, value)) continue
    const deliveries = value.deliveries.map((each): AlertDelivery =>
      each.channel === channel ? { channel, state: 'delivered' } : each,
    )
    HISTORY.put(tx, name, { ...value, deliveries })
  }
}

/** The alert history with each channel's delivery state, newest first. */
export function listHistory(view: StoreView): readonly SentAlert[] {
  const queue = MESSAGE.list(view)
  const cursors = new Map(CHANNEL.list(view).map(({ name, value }) => [name, value.delivered]))
  return HISTORY.list(view)
    .map(({ value: sent }) => {
      const sequence = Number(queue.find(({ value }) => messageContainsAlert(value, sent))?.name ?? 0)
      const deliveries = sent.deliveries.map(({ channel, state }): AlertDelivery => {
        const isQueued = sequence > (cursors.get(channel) ?? Infinity)
        return { channel, state: state === 'waiting' && !isQueued ? 'dropped' : state }
      })
      return { ...sent, deliveries }
    })
    .reverse()
}

function messageContainsAlert({ id, news }: AlertMessage, sent: SentAlert): boolean {
  return id === sent.messageId && news.some(({ trouble }) => trouble?.id === sent.news?.trouble?.id)
}
