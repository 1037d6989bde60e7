import { percentDecode } from '../../../../base/text/parse-values.ts'
import { httpFailure, isInsecureUrl, sendRequest } from '../../../../daemon/outbound/http-request.ts'
import { badAddress, isHttp, parseHttpUrl, rejectUnknownOptions, type ParsedChannelUrl } from '../address.ts'
import { composeText, type MessageText } from '../message-text.ts'
import type { Destination, Provider } from '../provider.ts'

/** Slack splits longer texts. */
const TEXT_LENGTH_MAX = 4_000
/** Options that stop Slack from parsing markup and from creating and fetching links. @names are off by default. */
const PLAIN_TEXT_OPTIONS = { mrkdwn: false, parse: 'none', unfurl_links: false, unfurl_media: false }
const WEBHOOK_GONE_REMEDY = 'The webhook is disabled or removed, or its channel is: make a new one'
const REMEDIES_BY_STATUS = { 403: WEBHOOK_GONE_REMEDY, 404: WEBHOOK_GONE_REMEDY, 410: WEBHOOK_GONE_REMEDY }
const ADDRESS_HINT = 'use the URL of an incoming webhook, slack://T…/B…/TOKEN, or slack://xoxb-TOKEN/CHANNEL'

export const SLACK: Provider = {
  matches: address => address.scheme === 'slack' || /^https:\/\/hooks\.slack(-gov)?\.com\//i.test(address.text),
  open: address => (isHttp(address) ? webhookDestination(address.text) : fromShortForm(address)),
}

function webhookDestination(text: string): Destination {
  const url = parseHttpUrl(text)
  if (url.hostname.startsWith('hooks.slack') && !/^\/services(\/\w+){3}\/?$/.test(url.pathname))
    throw badAddress(
      `this is not the whole URL of an incoming webhook of Slack (workflows take other data): ${ADDRESS_HINT}`,
    )
  return slackDestination(url)
}

function fromShortForm(address: ParsedChannelUrl): Destination {
  rejectUnknownOptions(address, [])
  const body = percentDecode(address.body).replace(/\/$/, '')
  const [, ...parts] = /^(?:hook:)?(T\w+)[/-](B\w+)[/-](\w+)(?:@webhook)?$/.exec(body) ?? []
  if (parts.length > 0) return webhookDestination(`https://hooks.slack.com/services/${parts.join('/')}`)
  const [, type, token, channel] = /^(xox[bp])[:-]([\w-]+)[/@](#?[\w.-]+)$/.exec(body) ?? []
  if (channel === undefined) throw badAddress(`this is not the address of one Slack channel: ${ADDRESS_HINT}`)
  return slackDestination(new URL('https://slack.com/api/chat.postMessage'), { token: `${type}-${token}`, channel })
}

function slackDestination(url: URL, bot?: { readonly token: string; readonly channel: string }): Destination {
  return {
    isInsecure: isInsecureUrl(url),
    send: async delivery => {
      const text = escapedText(composeText(delivery.message, each => escapedText(each).length <= TEXT_LENGTH_MAX))
      const response = await sendRequest(delivery, url, {
        body: JSON.stringify({ text, ...PLAIN_TEXT_OPTIONS, channel: bot?.channel }),
        ...(bot && { headers: { authorization: `Bearer ${bot.token}` } }),
      })
      const failure = httpFailure(response, delivery.nowMs, {
        serverMessage: response.json['error'],
        remedies: REMEDIES_BY_STATUS,
      })
      // Slack's Web API reports errors with status 200.
      if (failure !== undefined || response.json['ok'] !== false) return failure
      const remedy = 'The app needs a valid token with the scope chat:write, and must be in the channel'
      return {
        error: 'Slack refuses the message',
        serverMessage: String(response.json['error']),
        remedy,
        isRefusal: true,
      }
    },
  }
}

/** Joins title and body, and escapes &, < and >, which form mentions and links even with markup off. */
function escapedText({ title, body }: MessageText): string {
  return `${title}\n${body}`.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
