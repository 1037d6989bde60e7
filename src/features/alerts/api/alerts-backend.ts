import { ALERTS_RPC } from '../../../api/generated/methods.ts'
import type { AlertJson, ChannelJson, ChannelKind, MuteJson, SentAlertJson } from '../model.ts'
import type { AlertMute, AlertState, ChannelState, SentAlert } from '../../../api/generated/alerts.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import type { CallManager } from '../../../daemon/api/call-manager.ts'
import { badAddress, cleanAddress } from '../channels/address-text.ts'
import type { AlertsBackend } from './routes.ts'

export function createAlertsBackend(call: CallManager): AlertsBackend {
  return {
    list: async signal => {
      const { alerts, channels, mutes, history } = await call(ALERTS_RPC.list, {}, signal)
      return {
        Alerts: alerts.map(alertJson),
        Channels: channels.map(channelJson),
        Mutes: mutes.map(muteJson),
        History: history.map(sentAlertJson),
      }
    },
    add: async ({ Name, Address, Kind, Logs = false, Replace = false }, signal) => {
      const { openChannel } = await import('../channels/open-channel.ts')
      const { kind, address, destination } = openChannel(cleanAddress(Address), Kind)
      if (kind === 'heartbeat' && Logs) throw badAddress('a heartbeat gets no messages, and so no log lines')
      if (kind === 'apprise') await (await import('../channels/services/apprise.ts')).checkWithApprise(address, signal)
      const request = { name: Name, kind, address: address.text, wantsLogs: Logs, replace: Replace }
      const { signingKey } = await call(ALERTS_RPC.putChannel, request, signal)
      return {
        Kind: kind,
        ...(signingKey.length > 0 && { SigningKey: `whsec_${Buffer.from(signingKey).toString('base64')}` }),
        Warnings: destination.isPlain === true ? ['This address has no TLS: others on the way can read it.'] : [],
      }
    },
    remove: async (name, signal) => {
      await call(ALERTS_RPC.removeChannel, { name }, signal)
    },
    test: async (name, signal) => {
      const { origin, error } = await call(ALERTS_RPC.tryChannel, { name }, signal)
      return { Node: origin, ...(error !== '' && { Error: error }) }
    },
    mute: async (match, durationMs, signal) =>
      muteJson({ match, ...(await call(ALERTS_RPC.mute, { match, durationMs }, signal)) }),
  }
}

function troubleFields(trouble: Trouble | undefined): Omit<AlertJson, 'Remedy' | 'State'> {
  const { id = '', kind = '', subject, title = '', cause = '', sinceMs = 0 } = trouble ?? {}
  return { ID: id, Kind: kind, Subject: subject?.name ?? '', Title: title, Cause: cause, Since: timeOf(sinceMs) }
}

function alertJson({ trouble, isMuted, isClearing }: AlertState): AlertJson {
  return {
    ...troubleFields(trouble),
    Remedy: trouble?.remedy ?? '',
    State: isClearing ? 'clearing' : isMuted ? 'muted' : 'open',
  }
}

function sentAlertJson({ messageId, atMs, news, deliveries }: SentAlert): SentAlertJson {
  return {
    ...troubleFields(news?.trouble),
    MessageID: messageId,
    Time: timeOf(atMs),
    Severity: news?.trouble?.severity ?? 'warning',
    Status: news?.change ?? 'firing',
    IsEvent: news?.trouble?.isEvent ?? false,
    Channels: deliveries.map(({ channel, state }) => ({ Name: channel, State: state })),
  }
}

function channelJson({ name, kind, wantsLogs, waiting, sentAtMs, failingSinceMs, error }: ChannelState): ChannelJson {
  return {
    ...{ Name: name, Kind: kind as ChannelKind, Logs: wantsLogs, Waiting: waiting },
    ...(sentAtMs > 0 && { SentAt: timeOf(sentAtMs) }),
    ...(failingSinceMs > 0 && { FailingSince: timeOf(failingSinceMs), Error: error }),
  }
}

function muteJson({ match, untilMs }: AlertMute): MuteJson {
  return { Match: match, Until: timeOf(untilMs) }
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString()
}
