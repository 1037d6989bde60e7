import {
  CHANNEL_NAME_RULE,
  isChannelName,
  type AddChannelRequest,
  type AddChannelResponse,
  type AlertsJson,
  type MuteJson,
  type MuteRequest,
  type TestChannelResponse,
} from '../model.ts'
import { ShoalError } from '../../../base/errors.ts'
import { admin, ruledRoute, VIEWER, type RouteRule, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object } from '../../../http/json/shape.ts'
import { empty, json } from '../../../http/server/reply.ts'

/** Longer than the id of any trouble. */
const MATCH_LENGTH_MAX = 400
const ADD_CHANNEL = object({ Name: 'string', Address: 'string', Kind: 'string', Logs: 'boolean', Replace: 'boolean' })
const MUTE = object({ Match: 'string', Seconds: 'integer' })

/** Shoal extension: alerts, their channels and mutes. */
export interface AlertsBackend {
  list(signal: AbortSignal): Promise<AlertsJson>
  add(request: AddChannelRequest, signal: AbortSignal): Promise<AddChannelResponse>
  remove(name: string, signal: AbortSignal): Promise<void>
  test(name: string, signal: AbortSignal): Promise<TestChannelResponse>
  /** @param durationMs 0 ends the mute */
  mute(match: string, durationMs: number, signal: AbortSignal): Promise<MuteJson>
}

/** An address in the place of the name stays out of the audit log. */
const ofChannel = (action: string): RouteRule => ({ ...admin(action), isName: isChannelName })

export function alertRoutes(backend: AlertsBackend): readonly RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/alerts', VIEWER, async ({ signal }) => json(await backend.list(signal))),
    ruledRoute('POST', '/shoal/alerts/channels', ofChannel('alert add'), async request => {
      const { Name = '', Address = '', ...rest } = await request.json<Partial<AddChannelRequest>>(ADD_CHANNEL)
      if (!isChannelName(Name)) throw new ShoalError('invalid-argument', 'bad-channel', CHANNEL_NAME_RULE)
      return json(await backend.add({ ...rest, Name, Address }, request.signal), 201)
    }),
    ruledRoute('DELETE', '/shoal/alerts/channels/{name}', ofChannel('alert remove'), async ({ params, signal }) => {
      await backend.remove(params.name ?? '', signal)
      return empty(204)
    }),
    ruledRoute('POST', '/shoal/alerts/channels/{name}/test', ofChannel('alert test'), async ({ params, signal }) =>
      json(await backend.test(params.name ?? '', signal)),
    ),
    ruledRoute('POST', '/shoal/alerts/mutes', admin('alert mute'), async request => {
      const { Match = '', Seconds = 0 } = await request.json<Partial<MuteRequest>>(MUTE)
      if (Seconds < 1 || Match.length > MATCH_LENGTH_MAX)
        throw new ShoalError('invalid-argument', 'bad-mute', 'a mute needs a time, and at most the id of one alert')
      return json(await backend.mute(Match.trim(), Math.min(Seconds, 2 ** 32) * 1000, request.signal))
    }),
    ruledRoute('DELETE', '/shoal/alerts/mutes', admin('alert unmute'), async ({ query, signal }) => {
      await backend.mute(query.text('match').trim(), 0, signal)
      return empty(204)
    }),
  ]
}
