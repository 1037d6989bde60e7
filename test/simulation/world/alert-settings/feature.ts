/** Further channels of alerts, and mutes. AlertObserver checks that none of this costs the first channel an alert. */
import { make } from '../../../../src/api/codec/codec.ts'
import { ALERTS_RPC } from '../../../../src/api/generated/methods.ts'
import type { PutChannelRequest } from '../../../../src/api/generated/alerts.ts'
import { oneOf } from '../commands.ts'
import type { WorldFeature } from '../feature.ts'
import { ALERTS } from '../status/feature.ts'
import type { World } from '../world.ts'

/** Over before the alert of a problem at the story's end is due. */
const MUTE_MS = 45_000

function addChannel(world: World, request: Partial<PutChannelRequest>): Promise<unknown> {
  return world.call(ALERTS_RPC.putChannel, make('PutChannelRequest', { name: 'team', kind: 'webhook', ...request }))
}

function mute(world: World, match: string, durationMs: number): Promise<unknown> {
  return world.call(ALERTS_RPC.mute, { match, durationMs })
}

export const ALERT_SETTINGS: WorldFeature = {
  name: 'alert settings',
  share: 0.1,
  actions: [
    oneOf('alert setting', 12, {
      'shoal alert channel add --logs team URL': world =>
        addChannel(world, { address: 'https://team.test/token', wantsLogs: true }),
      'shoal alert channel add --replace team, with an address that refuses': world => {
        world.observerOf(ALERTS).noteCause()
        return addChannel(world, { address: 'https://refuses.test/token', replace: true })
      },
      'shoal alert channel add --replace team, with an address that asks for a pause': world => {
        world.observerOf(ALERTS).noteCause()
        return addChannel(world, { address: 'https://busy.test/token', replace: true })
      },
      'shoal alert channel add --heartbeat pulse URL': world =>
        addChannel(world, { name: 'pulse', kind: 'heartbeat', address: 'https://pulse.test/token' }),
      'shoal alert channel test team': world => world.call(ALERTS_RPC.tryChannel, { name: 'team' }),
      'shoal alert channel rm team': world => world.call(ALERTS_RPC.removeChannel, { name: 'team' }),
      'shoal alert mute SERVICE': (world, { service }) => mute(world, service, MUTE_MS),
      'shoal alert mute': world => mute(world, '', MUTE_MS),
      'shoal alert unmute SERVICE': (world, { service }) => mute(world, service, 0),
      'shoal alert ls': async world => {
        if (JSON.stringify(await world.call(ALERTS_RPC.list, {})).includes('.test/'))
          world.violate('SecretsStayPrivate', 'the list of alerts shows the address of a channel')
      },
    }),
  ],
}
