import type { ChannelKind } from '../model.ts'
import { badAddress, isWeb, splitAddress, type Address } from './address-text.ts'
import type { Destination, Service } from './service.ts'
import { APPRISE } from './services/apprise.ts'
import { DISCORD } from './services/discord.ts'
import { HEARTBEAT } from './services/heartbeat.ts'
import { MAIL } from './services/mail.ts'
import { NTFY } from './services/ntfy.ts'
import { SLACK } from './services/slack.ts'
import { TELEGRAM } from './services/telegram.ts'
import { WEBHOOK } from './services/webhook.ts'

/** The first that owns an address gets it. */
const SERVICES: Readonly<Record<ChannelKind, Service>> = {
  slack: SLACK,
  discord: DISCORD,
  telegram: TELEGRAM,
  ntfy: NTFY,
  mail: MAIL,
  heartbeat: HEARTBEAT,
  webhook: WEBHOOK,
  apprise: APPRISE,
}
const KINDS = Object.keys(SERVICES) as readonly ChannelKind[]

export interface OpenChannel {
  readonly kind: ChannelKind
  readonly address: Address
  readonly destination: Destination
}

/**
 * Stored addresses are read again for each message, so a form that was accepted once must stay so.
 * @param given empty: the address decides
 * @throws ShoalError `bad-channel` (invalid-argument)
 */
export function openChannel(text: string, given = ''): OpenChannel {
  const address = splitAddress(text)
  const owner = KINDS.find(kind => SERVICES[kind].owns(address))
  const kind = given === '' ? owner : KINDS.find(each => each === given.toLowerCase())
  if (kind === undefined) throw badAddress(`the kind is one of ${KINDS.join(', ')}`)
  // Only a URL can be of several kinds.
  const isWebKind = isWeb(address) && kind !== 'mail'
  if (kind !== owner && kind !== 'apprise' && !isWebKind) throw badAddress(`this is no address of the kind ${kind}`)
  return { kind, address, destination: SERVICES[kind].open(address) }
}
