/** The changes that admins make to channels. No error has an address. */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { MINUTE_MS, SECOND_MS, type Finding, type Scene } from '../../../../manager/troubles/finding.ts'
import type { AlertChannel, PutChannelRequest } from '../../../api/generated/alerts.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import { lastSequence, messageChannels, trimOutbox } from './outbox.ts'
import { CHANNEL, failingChannels } from './records.ts'
import { ALERT, OUTAGE_ALERT } from './transitions.ts'

/** @throws ShoalError `no-such-channel` (not-found), without the name: it may be an address in the wrong place */
export function getChannel(view: StoreView, name: string): AlertChannel {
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

/** Without a channel nobody has heard of the alerts, so the next one is told all that are open. */
function pruneAfterChannelChange(tx: StoreTx): void {
  trimOutbox(tx)
  if (messageChannels(tx).length > 0) return
  for (const { name } of ALERT.list(tx)) if (name !== OUTAGE_ALERT) ALERT.remove(tx, name)
}

/** Channels of alerts that do not take their messages. The other channels tell of it. */
export function findChannelProblems({ view }: Scene): readonly Finding[] {
  return failingChannels(view).map(({ name, sinceMs, error }) => ({
    kind: 'channel-failing',
    key: name,
    subject: { type: 'channel', id: '', name },
    sinceMs,
    graceMs: 30 * SECOND_MS,
    holdMs: 0,
    tellAfterMs: 5 * MINUTE_MS,
    title: `The alert channel ${name} takes no messages`,
    cause: safeError(error),
    remedy: `Try it with "shoal alert test ${name}". To correct its address: "shoal alert add --replace ${name}".`,
  }))
}
