/** Selects the provider for a channel's address and sends messages through it. Loaded on first use. */
import type { AlertMessage } from '../../../api/generated/alerts.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import { connectionFailure, type RequestFailure } from '../../../daemon/outbound/connection-error.ts'
import { Network, type NetworkSettings } from '../../../daemon/outbound/network.ts'
import type { SendAlert, SendFailure } from '../manager/delivery.ts'
import type { ChannelKind } from '../model.ts'
import { badAddress, isHttp, redactAddressInMessage, splitAddress, type ParsedChannelUrl } from './address.ts'
import { withTitlesOnly } from './message-text.ts'
import type { Destination, Provider } from './provider.ts'
import { APPRISE } from './providers/apprise.ts'
import { DISCORD } from './providers/discord.ts'
import { HEARTBEAT } from './providers/heartbeat.ts'
import { MAIL } from './providers/mail.ts'
import { NTFY } from './providers/ntfy.ts'
import { SLACK } from './providers/slack.ts'
import { TELEGRAM } from './providers/telegram.ts'
import { WEBHOOK } from './providers/webhook.ts'

const SERVER_MESSAGE_LENGTH_MAX = 200
/** Providers in detection order: the first that matches an address handles it. */
const PROVIDERS: Readonly<Record<ChannelKind, Provider>> = {
  slack: SLACK,
  discord: DISCORD,
  telegram: TELEGRAM,
  ntfy: NTFY,
  mail: MAIL,
  heartbeat: HEARTBEAT,
  webhook: WEBHOOK,
  apprise: APPRISE,
}
const CHANNEL_KINDS = Object.keys(PROVIDERS) as readonly ChannelKind[]

export function createChannelSender(settings: NetworkSettings, clock: Clock): SendAlert {
  const shared = new Network(settings)
  return async ({ address: text, kind, signingKey }, message, signal, isOutdated) => {
    const network = isOutdated === undefined ? shared : new Network(settings, isOutdated)
    const done = new AbortController()
    const end = (): void => done.abort(signal.reason)
    signal.throwIfAborted()
    signal.addEventListener('abort', end)
    try {
      const { address, destination } = parseChannel(text, kind)
      const delivery = { signingKey, network, nowMs: clock.nowMs(), signal: done.signal }
      const send = (text: AlertMessage): Promise<RequestFailure | undefined> =>
        destination.send({ ...delivery, message: text }).catch((error: unknown) => connectionFailure(error))
      const first = await send(message)
      // Retry with titles only, so that a message rejected by a content filter does not block the queue.
      const brief = first?.isContentRejected === true ? withTitlesOnly(message) : undefined
      const failure = brief === undefined ? first : await send(brief)
      if (failure === undefined) return undefined
      signal.throwIfAborted()
      return toSendFailure(failure, address)
    } catch (error) {
      // The address does not parse, so a newer Shoal version must have stored it.
      if (hasCode(error, 'bad-channel')) return { error: messageOf(error), isRefusal: true }
      throw error
    } finally {
      signal.removeEventListener('abort', end)
      // Closes the connections.
      done.abort()
    }
  }
}

function toSendFailure(
  { error, serverMessage = '', remedy, retryAfterMs, isRefusal }: RequestFailure,
  address: ParsedChannelUrl,
): SendFailure {
  const quote = plainOutput(redactAddressInMessage(serverMessage, address))
    .slice(0, SERVER_MESSAGE_LENGTH_MAX)
    .replace(/\.$/, '')
  return {
    error: `${error}${quote === '' ? '' : `: ${quote}`}${remedy === undefined ? '' : `. ${remedy}`}`,
    ...(retryAfterMs !== undefined && { retryAfterMs: Math.min(retryAfterMs, 2 ** 32) }),
    isRefusal: isRefusal === true,
  }
}

interface ParsedChannel {
  readonly kind: ChannelKind
  readonly address: ParsedChannelUrl
  readonly destination: Destination
}

/**
 * Parses an address and selects its provider. Stored addresses are parsed again for each message, so a form that was
 * once accepted must stay valid.
 * @param given the channel kind; empty to detect it from the address
 * @throws ShoalError `bad-channel` (invalid-argument)
 */
export function parseChannel(text: string, given = ''): ParsedChannel {
  const address = splitAddress(text)
  const detected = CHANNEL_KINDS.find(kind => PROVIDERS[kind].matches(address))
  const kind = given === '' ? detected : CHANNEL_KINDS.find(each => each === given.toLowerCase())
  if (kind === undefined) throw badAddress(`the kind is one of ${CHANNEL_KINDS.join(', ')}`)
  // Only an HTTP URL can belong to a kind other than the detected one.
  const isWebKind = isHttp(address) && kind !== 'mail'
  if (kind !== detected && kind !== 'apprise' && !isWebKind)
    throw badAddress(`this is not an address of the kind ${kind}`)
  return { kind, address, destination: PROVIDERS[kind].open(address) }
}
