import { webUrl } from '../address-text.ts'
import type { Service } from '../service.ts'
import { httpFailure, isPlainUrl, sendRequest } from '../../../../daemon/outbound/http-request.ts'

/** healthchecks.io, a server of one's own with that program, and a push monitor of Uptime Kuma. */
const KNOWN = /^https?:\/\/(hc-ping\.com\/|.*\/ping\/[\da-f-]{36}\/?$|.*\/api\/push\/\w+\/?(\?|$))/i
const REMEDY = 'The check is deleted or paused, or its URL is not complete'

export const HEARTBEAT: Service = {
  owns: ({ text }) => KNOWN.test(text),
  open: ({ text }) => {
    const url = webUrl(text)
    return {
      isPlain: isPlainUrl(url),
      send: async delivery => {
        const answer = await sendRequest(delivery, url)
        const failure = httpFailure(answer, delivery.nowMs, { said: answer.json['msg'], remedies: { 404: REMEDY } })
        // healthchecks.io says this with status 200.
        const isUnknown = answer.text.startsWith('OK (not found)') || answer.json['ok'] === false
        return failure ?? (isUnknown ? { error: 'the server does not know this check', remedy: REMEDY } : undefined)
      },
    }
  },
}
