import type { Clock } from '../../../base/clock.ts'
import type { NetworkSettings } from '../../../daemon/outbound/network.ts'
import type { SendAlert } from '../manager/delivery.ts'

/** Loads the code of the channels with the first message. */
export function lazySender(settings: NetworkSettings, clock: Clock): SendAlert {
  let sender: Promise<SendAlert> | undefined
  return async (...call) => {
    sender ??= import('./index.ts').then(({ createChannelSender }) => createChannelSender(settings, clock))
    return (await sender)(...call)
  }
}
