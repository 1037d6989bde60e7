import { allowOptions, badAddress, isWeb, webUrl, type Address } from '../address-text.ts'
import { composeText, type MessageText } from '../message-text.ts'
import type { Service } from '../service.ts'
import { httpFailure, isPlainUrl, sendRequest, withPause } from '../../../../daemon/outbound/http-request.ts'

const CONTENT_LENGTH_MAX = 2_000
const SUPPRESS_EMBEDS = 1 << 2
/** Markup anywhere, links, emoji and mentions; then headings and lists at the start of a line. */
const MARKUP = /[\\*_~`|<>[\]:@]|(?<=^\s*)[#+-]|(?<=^\s*\d+)\./gm
const GONE = 'The webhook was deleted, or its URL is not complete: copy it again'
const REMEDIES = { 401: GONE, 404: GONE }
const FORMS = "use the webhook's URL, discord://ID/TOKEN or discord://TOKEN@ID"

export const DISCORD: Service = {
  owns: ({ scheme, text }) => scheme === 'discord' || /^https:\/\/(\w+\.)?discord(app)?\.(com|gg)\//i.test(text),
  open: address => {
    const url = urlOf(address)
    return {
      isPlain: isPlainUrl(url),
      send: async delivery => {
        const content = contentOf(composeText(delivery.message, each => contentOf(each).length <= CONTENT_LENGTH_MAX))
        const body = JSON.stringify({ content, allowed_mentions: { parse: [] }, flags: SUPPRESS_EMBEDS })
        const answer = await sendRequest(delivery, url, { body })
        const failure = httpFailure(answer, delivery.nowMs, { said: answer.json['message'], remedies: REMEDIES })
        return withPause(failure, answer.json['retry_after'])
      },
    }
  },
}

function urlOf(address: Address): URL {
  allowOptions(address, ['thread_id', 'thread', 'wait'])
  const url = isWeb(address) ? webUrl(address.text) : fromShortForm(address)
  // The suffixes take the formats of other services.
  const path = /^\/api(?:\/v\d+)?\/webhooks\/\d+\/[\w-]+(?=(?:\/slack|\/github)?\/?$)/.exec(url.pathname)?.[0]
  if (path === undefined) throw badAddress(`this is no webhook of Discord: ${FORMS}`)
  const thread = address.options.get('thread_id') ?? address.options.get('thread')
  url.pathname = path
  // Without wait, Discord answers before it has stored the message, and hides a failure.
  url.search = new URLSearchParams({ wait: 'true', ...(thread !== undefined && { thread_id: thread }) }).toString()
  return url
}

function fromShortForm({ body }: Address): URL {
  const path = body.replace(/^([\w-]+)@(\d+)\/?$/, '$2/$1')
  return webUrl(`https://discord.com/api/webhooks/${path}`)
}

function contentOf({ title, body }: MessageText): string {
  return `**${title.trim().replace(MARKUP, '\\$&')}**\n${body.replace(MARKUP, '\\$&')}`
}
