/** The stored records of alert channels and queued messages. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind } from '../../../../manager/store/resource-kind.ts'

const CHANNELS_MAX = 16
/** Capacity of the queue, which keeps each message until the slowest channel has received it. */
export const QUEUED_MESSAGES_MAX = 500
export const MESSAGE_BYTES_MAX = 64 * 1024

export const CHANNEL = resourceKind({
  type: 'alert-channel',
  message: 'AlertChannel',
  countMax: CHANNELS_MAX,
  bytesMax: 16 * 1024,
})
export const MESSAGE = resourceKind({
  type: 'alert-message',
  message: 'AlertMessage',
  countMax: QUEUED_MESSAGES_MAX,
  bytesMax: MESSAGE_BYTES_MAX,
})

export interface FailingChannel {
  readonly name: string
  readonly kind: string
  readonly sinceMs: number
  /** The last delivery error, with the channel's address redacted. */
  readonly error: string
  readonly waiting: number
}

/** The sequence numbers of the queued messages after `sequence`, in order. */
export function queuedSequencesAfter(view: StoreView, sequence: number): readonly number[] {
  return view
    .resourcesOfType(MESSAGE.type)
    .map(({ name }) => Number(name))
    .filter(each => each > sequence)
}

/** False for heartbeat channels, which are only pinged. */
export function receivesMessages({ kind }: { readonly kind: string }): boolean {
  return kind !== 'heartbeat'
}

/** The channels whose last attempt has failed. */
export function failingChannels(view: StoreView): readonly FailingChannel[] {
  return CHANNEL.list(view)
    .filter(({ value }) => value.failingSinceMs > 0)
    .map(({ name, value }) => ({
      name,
      kind: value.kind,
      sinceMs: value.failingSinceMs,
      error: value.error,
      waiting: receivesMessages(value) ? queuedSequencesAfter(view, value.delivered).length : 0,
    }))
}
