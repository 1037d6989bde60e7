import { httpFailure, isInsecureUrl, sendRequest } from '../../../../daemon/outbound/http-request.ts'
import { parseHttpUrl } from '../address.ts'
import type { Provider } from '../provider.ts'

/** Matches ping URLs of healthchecks.io, of self-hosted Healthchecks, and of Uptime Kuma push monitors. */
const KNOWN_PING_URL = /^https?:\/\/(hc-ping\.com\/|.*\/ping\/[\da-f-]{36}\/?$|.*\/api\/push\/\w+\/?(\?|$))/i
const UNKNOWN_CHECK_REMEDY = 'The check is deleted or paused, or its URL is not complete'

export const HEARTBEAT: Provider = {
  matches: ({ text }) => KNOWN_PING_URL.test(text),
  open: ({ text }) => {
    const url = parseHttpUrl(text)
    return {
      isInsecure: isInsecureUrl(url),
      send: async delivery => {
        const response = await sendRequest(delivery, url)
        const failure = httpFailure(response, delivery.nowMs, {
          serverMessage: response.json['msg'],
          remedies: { 404: UNKNOWN_CHECK_REMEDY },
        })
        // healthchecks.io reports an unknown check with status 200.
        const isUnknown = response.text.startsWith('OK (not found)') || response.json['ok'] === false
        return (
          failure ??
          (isUnknown ? { error: 'the server does not know this check', remedy: UNKNOWN_CHECK_REMEDY } : undefined)
        )
      },
    }
  },
}
