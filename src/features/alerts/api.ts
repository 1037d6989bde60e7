import type { AlertMute, AlertState, ChannelState, SentAlert } from '../../api/generated/alerts.ts'
import { ALERTS_RPC } from '../../api/generated/methods.ts'
import type { Trouble } from '../../api/generated/troubles.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { ShoalError } from '../../base/errors.ts'
import { managerCaller, type CallManager } from '../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../daemon/feature.ts'
import { admin, ruledRoute, VIEWER, type RouteRule, type RuledRoute } from '../../http/access/route-rules.ts'
import { object } from '../../http/json/shape.ts'
import { empty, json } from '../../http/server/reply.ts'
import { badAddress, cleanAddress } from './channels/address.ts'
import {
  INVALID_CHANNEL_NAME_MESSAGE,
  isChannelName,
  type AddChannelRequest,
  type AddChannelResponse,
  type AlertJson,
  type AlertsOverviewJson,
  type ChannelJson,
  type ChannelKind,
  type MuteJson,
  type MuteRequest,
  type SentAlertJson,
  type TestChannelResponse,
} from './model.ts'

/** Maximum length of a mute's matcher; longer than any alert id. */
const MUTE_MATCH_LENGTH_MAX = 400
const ADD_CHANNEL_BODY = object({
  Name: 'string',
  Address: 'string',
  Kind: 'string',
  Logs: 'boolean',
  Replace: 'boolean',
})
const MUTE_BODY = object({ Match: 'string', Seconds: 'integer' })

/** API routes for channels, open alerts and mutes. The manager process sends the messages. */
export function alertsApi({ swarm }: FeatureDeps): FeatureApi {
  const outdated = (): Error =>
    new ShoalError(
      'failed-precondition',
      'managers-outdated',
      `alerts need ${versionNeeded('resources')} on all managers`,
    )
  return { routes: alertRoutes(createAlertsBackend(managerCaller(swarm, outdated))) }
}

/** Shoal extension: alerts, their channels and mutes. */
interface AlertsBackend {
  list(signal: AbortSignal): Promise<AlertsOverviewJson>
  add(request: AddChannelRequest, signal: AbortSignal): Promise<AddChannelResponse>
  remove(name: string, signal: AbortSignal): Promise<void>
  test(name: string, signal: AbortSignal): Promise<TestChannelResponse>
  /** @param durationMs 0 ends the mute */
  mute(match: string, durationMs: number, signal: AbortSignal): Promise<MuteJson>
}

/** Admin-only rule for channel routes. Keeps a secret address, passed as the name by mistake, out of the audit log. */
const channelAdminRule = (action: string): RouteRule => ({ ...admin(action), isName: isChannelName })

function alertRoutes(backend: AlertsBackend): readonly RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/alerts', VIEWER, async ({ signal }) => json(await backend.list(signal))),
    ruledRoute('POST', '/shoal/alerts/channels', channelAdminRule('alert add'), async request => {
      const { Name = '', Address = '', ...rest } = await request.json<Partial<AddChannelRequest>>(ADD_CHANNEL_BODY)
      if (!isChannelName(Name)) throw new ShoalError('invalid-argument', 'bad-channel', INVALID_CHANNEL_NAME_MESSAGE)
      return json(await backend.add({ ...rest, Name, Address }, request.signal), 201)
    }),
    ruledRoute(
      'DELETE',
      '/shoal/alerts/channels/{name}',
      channelAdminRule('alert remove'),
      async ({ params, signal }) => {
        await backend.remove(params.name ?? '', signal)
        return empty(204)
      },
    ),
    ruledRoute(
      'POST',
      '/shoal/alerts/channels/{name}/test',
      channelAdminRule('alert test'),
      async ({ params, signal }) => json(await backend.test(params.name ?? '', signal)),
    ),
    ruledRoute('POST', '/shoal/alerts/mutes', admin('alert mute'), async request => {
      const { Match = '', Seconds = 0 } = await request.json<Partial<MuteRequest>>(MUTE_BODY)
      if (Seconds < 1 || Match.length > MUTE_MATCH_LENGTH_MAX)
        throw new ShoalError('invalid-argument', 'bad-mute', 'a mute needs a duration, and at most the id of one alert')
      return json(await backend.mute(Match.trim(), Math.min(Seconds, 2 ** 32) * 1000, request.signal))
    }),
    ruledRoute('DELETE', '/shoal/alerts/mutes', admin('alert unmute'), async ({ query, signal }) => {
      await backend.mute(query.text('match').trim(), 0, signal)
      return empty(204)
    }),
  ]
}

function createAlertsBackend(call: CallManager): AlertsBackend {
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
      const { parseChannel } = await import('./channels/index.ts')
      const { kind, address, destination } = parseChannel(cleanAddress(Address), Kind)
      if (kind === 'heartbeat' && Logs) throw badAddress('a heartbeat gets no messages, and so no log lines')
      if (kind === 'apprise') await (await import('./channels/providers/apprise.ts')).checkWithApprise(address, signal)
      const request = { name: Name, kind, address: address.text, wantsLogs: Logs, replace: Replace }
      const { signingKey } = await call(ALERTS_RPC.putChannel, request, signal)
      return {
        Kind: kind,
        ...(signingKey.length > 0 && { SigningKey: `whsec_${Buffer.from(signingKey).toString('base64')}` }),
        Warnings: destination.isInsecure === true ? ['This address has no TLS: messages can be read in transit.'] : [],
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
  return { ID: id, Kind: kind, Subject: subject?.name ?? '', Title: title, Cause: cause, Since: toIsoTime(sinceMs) }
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
    Time: toIsoTime(atMs),
    Severity: news?.trouble?.severity ?? 'warning',
    Status: news?.change ?? 'firing',
    IsEvent: news?.trouble?.isEvent ?? false,
    Channels: deliveries.map(({ channel, state }) => ({ Name: channel, State: state })),
  }
}

function channelJson({ name, kind, wantsLogs, waiting, sentAtMs, failingSinceMs, error }: ChannelState): ChannelJson {
  return {
    ...{ Name: name, Kind: kind as ChannelKind, Logs: wantsLogs, Waiting: waiting },
    ...(sentAtMs > 0 && { SentAt: toIsoTime(sentAtMs) }),
    ...(failingSinceMs > 0 && { FailingSince: toIsoTime(failingSinceMs), Error: error }),
  }
}

function muteJson({ match, untilMs }: AlertMute): MuteJson {
  return { Match: match, Until: toIsoTime(untilMs) }
}

function toIsoTime(ms: number): string {
  return new Date(ms).toISOString()
}
