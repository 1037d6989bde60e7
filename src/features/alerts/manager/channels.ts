/** Adds and removes alert channels, and reports failing ones. Addresses are secret, so no error contains one. */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { MINUTE_MS, SECOND_MS, type Finding, type DetectionContext } from '../../../../manager/troubles/finding.ts'
import type { AlertChannel, PutChannelRequest } from '../../../api/generated/alerts.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import { lastSequence, nonHeartbeatChannels, trimOutbox } from './outbox.ts'
import { CHANNEL, failingChannels } from './records.ts'
import { ALERT, OUTAGE_ALERT_RECORD_NAME } from './transitions.ts'

/** @throws ShoalError `no-such-channel` (not-found). Omits the name, which may be a misplaced secret address. */
export function getChannel(view: StoreView, name: string): AlertChannel {
  const found = CHANNEL.get(view, name)
  if (found !== undefined) return found.value
  const names = CHANNEL.list(view).map(channel => channel.name)
  const rest = names.length === 0 ? 'there is none yet' : `there are only ${names.join(', ')}`
  throw new ShoalError('not-found', 'no-such-channel', `no such channel: ${rest}`)
}

/**
 * Creates or replaces a channel. A new channel receives only messages that are queued from now on.
 * @throws ShoalError `channel-exists` (already-exists)
 */
export function putChannel(tx: StoreTx, request: PutChannelRequest, signingKey: Uint8Array): void {
  const { name, kind, address, wantsLogs, replace } = request
  const old = CHANNEL.get(tx, name)?.value
  if (old !== undefined && !replace)
    throw new ShoalError('already-exists', 'channel-exists', `the channel ${name} exists: --replace changes it`)
  const duplicate = CHANNEL.list(tx).find(other => other.name !== name && other.value.address === address)
  if (duplicate !== undefined)
    throw new ShoalError('already-exists', 'channel-exists', `the channel ${duplicate.name} has this address already`)
  const isContinued = old !== undefined && old.kind !== 'heartbeat'
  const cursor = isContinued ? { delivered: old.delivered, dropped: old.dropped } : { delivered: lastSequence(tx) }
  CHANNEL.put(tx, name, { kind, address, wantsLogs, signingKey, ...cursor })
  pruneAfterChannelChange(tx)
}

export function removeChannel(tx: StoreTx, name: string): void {
  getChannel(tx, name)
  CHANNEL.remove(tx, name)
  pruneAfterChannelChange(tx)
}

/**
 * Trims the queue. If no channel is left, also deletes the stored alerts, so that they fire again for the next channel.
 */
function pruneAfterChannelChange(tx: StoreTx): void {
  trimOutbox(tx)
  if (nonHeartbeatChannels(tx).length > 0) return
  for (const { name } of ALERT.list(tx)) if (name !== OUTAGE_ALERT_RECORD_NAME) ALERT.remove(tx, name)
}

/** Reports each failing alert channel as a trouble, so that the other channels are notified. */
export function channelFindings({ view }: DetectionContext): readonly Finding[] {
  return failingChannels(view).map(({ name, sinceMs, error }) => ({
    kind: 'channel-failing',
    key: name,
    subject: { type: 'channel', id: '', name },
    sinceMs,
    graceMs: 30 * SECOND_MS,
    holdMs: 0,
    tellAfterMs: 5 * MINUTE_MS,
    title: `The alert channel ${name} is failing`,
    cause: safeError(error),
    remedy: `Try it with "shoal alert test ${name}". To correct its address: "shoal alert add --replace ${name}".`,
  }))
}
