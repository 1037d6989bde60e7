/** The alerts that were sent, and the channels that got them. It is stored, so it survives a change of leader. */
import type { AlertChannel, AlertDelivery, AlertMessage, AlertNews, SentAlert } from '../../../api/generated/alerts.ts'
import { CHANNEL, MESSAGE } from './records.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind, type Stored } from '../../../../manager/store/resource-kind.ts'

export const HISTORY_MAX = 200
/** Names are zero-padded counters, so that they sort by age. */
const NAME_DIGITS = 12

export const HISTORY = resourceKind({
  type: 'alert-history',
  message: 'SentAlert',
  countMax: HISTORY_MAX,
  bytesMax: 16 * 1024,
})

/** A channel is not notified of its own failure, since the message would arrive only after the recovery. */
export function isForChannel({ trouble }: AlertNews, channel: string): boolean {
  return trouble?.subject?.type !== 'channel' || trouble.subject.name !== channel
}

/** Adds the alerts of a message, and removes the oldest ones beyond the limit. */
export function recordQueued(tx: StoreTx, message: AlertMessage, channels: readonly Stored<AlertChannel>[]): void {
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
  const places = new Map(CHANNEL.list(view).map(({ name, value }) => [name, value.delivered]))
  return HISTORY.list(view)
    .map(({ value: sent }) => {
      const sequence = Number(queue.find(({ value }) => contains(value, sent))?.name ?? 0)
      const deliveries = sent.deliveries.map(({ channel, state }): AlertDelivery => {
        const isQueued = sequence > (places.get(channel) ?? Infinity)
        return { channel, state: state === 'waiting' && !isQueued ? 'dropped' : state }
      })
      return { ...sent, deliveries }
    })
    .reverse()
}

function contains({ id, news }: AlertMessage, sent: SentAlert): boolean {
  return id === sent.messageId && news.some(({ trouble }) => trouble?.id === sent.news?.trouble?.id)
}
