import { httpFailure, isInsecureUrl, sendRequest, withRetryAfter } from '../../../../daemon/outbound/http-request.ts'
import { badAddress, isHttp, parseHttpUrl, rejectUnknownOptions, type ParsedChannelUrl } from '../address.ts'
import { composeText, type MessageText } from '../message-text.ts'
import type { Provider } from '../provider.ts'

const CONTENT_LENGTH_MAX = 2_000
const SUPPRESS_EMBEDS = 1 << 2
/** Markdown to escape: inline markup, links, emoji and mentions, and headings and lists at the start of a line. */
const MARKDOWN_TO_ESCAPE = /[\\*_~`|<>[\]:@]|(?<=^\s*)[#+-]|(?<=^\s*\d+)\./gm
const WEBHOOK_GONE_REMEDY = 'The webhook was deleted, or its URL is not complete: copy it again'
const REMEDIES_BY_STATUS = { 401: WEBHOOK_GONE_REMEDY, 404: WEBHOOK_GONE_REMEDY }
const ADDRESS_HINT = "use the webhook's URL, discord://ID/TOKEN or discord://TOKEN@ID"

export const DISCORD: Provider = {
  matches: ({ scheme, text }) => scheme === 'discord' || /^https:\/\/(\w+\.)?discord(app)?\.(com|gg)\//i.test(text),
  open: address => {
    const url = webhookUrlOf(address)
    return {
      isInsecure: isInsecureUrl(url),
      send: async delivery => {
        const content = formatMarkdown(
          composeText(delivery.message, each => formatMarkdown(each).length <= CONTENT_LENGTH_MAX),
        )
        const body = JSON.stringify({ content, allowed_mentions: { parse: [] }, flags: SUPPRESS_EMBEDS })
        const response = await sendRequest(delivery, url, { body })
        const failure = httpFailure(response, delivery.nowMs, {
          serverMessage: response.json['message'],
          remedies: REMEDIES_BY_STATUS,
        })
        return withRetryAfter(failure, response.json['retry_after'])
      },
    }
  },
}

function webhookUrlOf(address: ParsedChannelUrl): URL {
  rejectUnknownOptions(address, ['thread_id', 'thread', 'wait'])
  const url = isHttp(address) ? parseHttpUrl(address.text) : fromShortForm(address)
  // Strip a /slack or /github suffix: those endpoints expect other payload formats.
  const path = /^\/api(?:\/v\d+)?\/webhooks\/\d+\/[\w-]+(?=(?:\/slack|\/github)?\/?$)/.exec(url.pathname)?.[0]
  if (path === undefined) throw badAddress(`this is not a Discord webhook: ${ADDRESS_HINT}`)
  const thread = address.options.get('thread_id') ?? address.options.get('thread')
  url.pathname = path
  // Without wait, Discord answers before it has stored the message, and hides a failure.
  url.search = new URLSearchParams({ wait: 'true', ...(thread !== undefined && { thread_id: thread }) }).toString()
  return url
}

function fromShortForm({ body }: ParsedChannelUrl): URL {
  const path = body.replace(/^([\w-]+)@(\d+)\/?$/, '$2/$1')
  return parseHttpUrl(`https://discord.com/api/webhooks/${path}`)
}

function formatMarkdown({ title, body }: MessageText): string {
  return `**${title.trim().replace(MARKDOWN_TO_ESCAPE, '\\$&')}**\n${body.replace(MARKDOWN_TO_ESCAPE, '\\$&')}`
}
