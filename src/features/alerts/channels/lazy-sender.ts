import type { Clock } from '../../../base/clock.ts'
import type { NetworkSettings } from '../../../daemon/outbound/network.ts'
import type { SendAlert } from '../manager/delivery.ts'

/** Returns a sender that imports the channel providers only when the first message is sent. */
export function lazySender(settings: NetworkSettings, clock: Clock): SendAlert {
  let sender: Promise<SendAlert> | undefined
  return async (...call) => {
    sender ??= import('./index.ts').then(({ createChannelSender }) => createChannelSender(settings, clock))
    return (await sender)(...call)
  }
}
