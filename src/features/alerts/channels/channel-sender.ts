import type { SendAlert, SendFailure } from '../manager/send-alert.ts'
import type { AlertMessage } from '../../../api/generated/alerts.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import { withoutAddress, type Address } from './address-text.ts'
import { briefly } from './message-text.ts'
import { openChannel } from './open-channel.ts'
import { connectionFailure, type Failure } from '../../../daemon/outbound/connection-error.ts'
import { Network, type NetworkSettings } from '../../../daemon/outbound/network.ts'

const QUOTE_LENGTH_MAX = 200

export function createChannelSender(settings: NetworkSettings, clock: Clock): SendAlert {
  const shared = new Network(settings)
  return async ({ address: text, kind, signingKey }, message, signal, isOutdated) => {
    const network = isOutdated === undefined ? shared : new Network(settings, isOutdated)
    const done = new AbortController()
    const end = (): void => done.abort(signal.reason)
    signal.throwIfAborted()
    signal.addEventListener('abort', end)
    try {
      const { address, destination } = openChannel(text, kind)
      const delivery = { signingKey, network, nowMs: clock.nowMs(), signal: done.signal }
      const send = (text: AlertMessage): Promise<Failure | undefined> =>
        destination.send({ ...delivery, message: text }).catch((error: unknown) => connectionFailure(error))
      const first = await send(message)
      // A text that a filter dislikes must not keep back all messages after it.
      const brief = first?.isAboutContent === true ? briefly(message) : undefined
      const failure = brief === undefined ? first : await send(brief)
      if (failure === undefined) return undefined
      signal.throwIfAborted()
      return explained(failure, address)
    } catch (error) {
      // A later version has stored it.
      if (hasCode(error, 'bad-channel')) return { error: messageOf(error), isRefusal: true }
      throw error
    } finally {
      signal.removeEventListener('abort', end)
      // Closes the connections.
      done.abort()
    }
  }
}

function explained({ error, said = '', remedy, retryAfterMs, isRefusal }: Failure, address: Address): SendFailure {
  const quote = plainOutput(withoutAddress(said, address)).slice(0, QUOTE_LENGTH_MAX).replace(/\.$/, '')
  return {
    error: `${error}${quote === '' ? '' : `: ${quote}`}${remedy === undefined ? '' : `. ${remedy}`}`,
    ...(retryAfterMs !== undefined && { retryAfterMs: Math.min(retryAfterMs, 2 ** 32) }),
    isRefusal: isRefusal === true,
  }
}
