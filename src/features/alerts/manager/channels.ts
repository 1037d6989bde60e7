/** The changes that admins make to channels. No error has an address. */
import type { AlertChannel, PutChannelRequest } from '../../../api/generated/alerts.ts'
import { ShoalError } from '../../../base/errors.ts'
import { CHANNEL } from './records.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { lastSequence, messageChannels, trimOutbox } from './outbox.ts'
import { ALERT, OUTAGE_ALERT } from './review-alerts.ts'

/** @throws ShoalError `no-such-channel` (not-found), without the name: it may be an address in the wrong place */
export function channelNamed(view: StoreView, name: string): AlertChannel {
  const found = CHANNEL.get(view, name)
  if (found !== undefined) return found.value
  const names = CHANNEL.list(view).map(channel => channel.name)
  const rest = names.length === 0 ? 'there is none yet' : `there are only ${names.join(', ')}`
  throw new ShoalError('not-found', 'no-such-channel', `no such channel: ${rest}`)
}

/** A new channel gets the messages from now on. @throws ShoalError `channel-exists` (already-exists) */
export function putChannel(tx: StoreTx, request: PutChannelRequest, signingKey: Uint8Array): void {
  const { name, kind, address, wantsLogs, replace } = request
  const old = CHANNEL.get(tx, name)?.value
  if (old !== undefined && !replace)
    throw new ShoalError('already-exists', 'channel-exists', `the channel ${name} exists: --replace changes it`)
  const twin = CHANNEL.list(tx).find(other => other.name !== name && other.value.address === address)
  if (twin !== undefined)
    throw new ShoalError('already-exists', 'channel-exists', `the channel ${twin.name} has this address already`)
  const isContinued = old !== undefined && old.kind !== 'heartbeat'
  const place = isContinued ? { delivered: old.delivered, dropped: old.dropped } : { delivered: lastSequence(tx) }
  CHANNEL.put(tx, name, { kind, address, wantsLogs, signingKey, ...place })
  tidy(tx)
}

export function removeChannel(tx: StoreTx, name: string): void {
  channelNamed(tx, name)
  CHANNEL.remove(tx, name)
  tidy(tx)
}

/** Without a channel nobody has heard of the alerts, so the next one is told all that are open. */
function tidy(tx: StoreTx): void {
  trimOutbox(tx)
  if (messageChannels(tx).length > 0) return
  for (const { name } of ALERT.list(tx)) if (name !== OUTAGE_ALERT) ALERT.remove(tx, name)
}
