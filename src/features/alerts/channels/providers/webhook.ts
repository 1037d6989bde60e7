/** The generic webhook: posts JSON, signed according to the Standard Webhooks specification. */
import type { AlertMessage } from '../../../../api/generated/alerts.ts'
import { httpFailure, isInsecureUrl, sendRequest } from '../../../../daemon/outbound/http-request.ts'
import { hmacSha256 } from '../../../../system/sha256.ts'
import type { Notification } from '../../model.ts'
import { isHttp, parseHttpUrl, rejectUnknownOptions, type ParsedChannelUrl } from '../address.ts'
import { composeText, levelOf } from '../message-text.ts'
import type { Provider } from '../provider.ts'

/** Maps the webhook schemes of apprise and shoutrrr to HTTP schemes. */
const HTTP_SCHEME_BY_ALIAS: Readonly<Record<string, string>> = {
  json: 'http',
  jsons: 'https',
  generic: 'https',
  'generic+http': 'http',
  'generic+https': 'https',
}

export const WEBHOOK: Provider = {
  matches: address => isHttp(address) || Object.hasOwn(HTTP_SCHEME_BY_ALIAS, address.scheme),
  open: address => {
    const url = webhookUrlOf(address)
    return {
      isInsecure: isInsecureUrl(url),
      send: async delivery => {
        const { message, signingKey, nowMs } = delivery
        const body = JSON.stringify(payloadOf(message))
        const headers = signedHeaders(signingKey, message.id, Math.floor(nowMs / 1000), body)
        return httpFailure(await sendRequest(delivery, url, { body, headers }), nowMs)
      },
    }
  },
}

export function signedHeaders(key: Uint8Array, id: string, seconds: number, body: string): Record<string, string> {
  const signature = hmacSha256(key, `${id}.${seconds}.${body}`).toString('base64')
  return { 'webhook-id': id, 'webhook-timestamp': String(seconds), 'webhook-signature': `v1,${signature}` }
}

function webhookUrlOf(address: ParsedChannelUrl): URL {
  const { scheme, body, text } = address
  if (!Object.hasOwn(HTTP_SCHEME_BY_ALIAS, scheme)) return parseHttpUrl(text)
  if (scheme.startsWith('generic+')) return parseHttpUrl(text.slice('generic+'.length))
  // With these schemes the query holds options of apprise or shoutrrr, not parameters for the server.
  rejectUnknownOptions(address, [])
  return parseHttpUrl(`${HTTP_SCHEME_BY_ALIAS[scheme]}://${body}`)
}

function payloadOf(message: AlertMessage): unknown {
  const { id, atMs, origin, news, dropped } = message
  const { title, body } = composeText(message)
  const level = levelOf(message)
  return {
    type: `alert.${level === 'test' || level === 'resolved' ? level : 'firing'}`,
    timestamp: new Date(atMs).toISOString(),
    data: { id, node: origin, title, text: body, dropped, alerts: news.map(alertToJson) },
  }
}

function alertToJson({ change, trouble, endedMs, logLines }: Notification): unknown {
  const { id, kind, severity, subject, sinceMs = 0, title, cause, remedy, isEvent } = trouble ?? {}
  return {
    ...{ id, status: change === 'resolved' ? 'resolved' : 'firing', kind, severity, event: isEvent, subject },
    ...{ title, cause, remedy, since: new Date(sinceMs).toISOString() },
    ...(change === 'resolved' && { ended: new Date(endedMs).toISOString() }),
    ...(logLines.length > 0 && { log: logLines }),
  }
}
