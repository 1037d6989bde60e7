import { percentDecode } from '../../../../base/text/parse-values.ts'
import {
  httpFailure,
  isInsecureUrl,
  sendRequest,
  withRetryAfter,
  type HttpResponse,
} from '../../../../daemon/outbound/http-request.ts'
import { badAddress, isHttp, parseHttpUrl, rejectUnknownOptions, type ParsedChannelUrl } from '../address.ts'
import { composeText, type MessageText } from '../message-text.ts'
import type { Provider } from '../provider.ts'

const TEXT_LENGTH_MAX = 4_096
/** Telegram ignores formatting entities beyond this number. */
const FORMAT_ENTITIES_MAX = 100
/** Words in which Telegram finds mentions, commands, hashtags and links by itself, except within code. */
const AUTO_LINKED_WORD = /[@/#]|\w\.[a-z]{2}/i
const URL_OPTIONS = ['chat_id', 'chats', 'channels', 'to', 'message_thread_id', 'topic', 'text']
const ADDRESS_HINT = 'use tgram://TOKEN/CHAT_ID, or https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT_ID'
const WRONG_TOKEN_REMEDY = "The bot's token is wrong or revoked"
const REMEDIES_BY_STATUS = {
  400: "Check the chat's id: that of a group begins with a minus, and the bot must be a member",
  401: WRONG_TOKEN_REMEDY,
  403: 'Send /start to the bot, or add it to the group again',
  404: WRONG_TOKEN_REMEDY,
}

interface Chat {
  readonly url: URL
  readonly id: string
  readonly thread: number | undefined
}

export const TELEGRAM: Provider = {
  matches: ({ scheme, text }) =>
    scheme === 'tgram' || scheme === 'telegram' || /^https:\/\/(api\.telegram\.org|t\.me)\//i.test(text),
  open: address => {
    const { url, id, thread } = chatOf(address)
    return {
      isInsecure: isInsecureUrl(url),
      send: async delivery => {
        const text = composeText(delivery.message, ({ title, body }) => title.length + body.length < TEXT_LENGTH_MAX)
        const fields = { ...withEntities(text), message_thread_id: thread, link_preview_options: { is_disabled: true } }
        const sendTo = (chat: unknown): Promise<HttpResponse> =>
          sendRequest(delivery, url, { body: JSON.stringify({ chat_id: chat, ...fields }) })
        const first = await sendTo(id)
        // A group gets a new id when it becomes a supergroup.
        const moved = responseParameter(first, 'migrate_to_chat_id')
        const response = moved === undefined ? first : await sendTo(moved)
        const failure = httpFailure(response, delivery.nowMs, {
          serverMessage: response.json['description'],
          remedies: REMEDIES_BY_STATUS,
        })
        return withRetryAfter(failure, responseParameter(response, 'retry_after'))
      },
    }
  },
}

function chatOf(address: ParsedChannelUrl): Chat {
  rejectUnknownOptions(address, URL_OPTIONS)
  const { options } = address
  const web = isHttp(address) ? parseHttpUrl(address.text) : undefined
  const path = percentDecode(web?.pathname.slice(1) ?? address.body)
  const [, token, rest = ''] = /^(?:bot)?(\d+:[\w-]+)(?:@telegram)?(?:\/(.*?))?\/?$/.exec(path) ?? []
  const named = ['chat_id', 'chats', 'channels', 'to'].flatMap(name => options.get(name) ?? [])
  const chats = [...named, ...(web === undefined && rest !== '' ? [rest] : [])].flatMap(each => each.split(/[,/]/))
  if (token === undefined) throw badAddress(`the address lacks the bot's token: ${ADDRESS_HINT}`)
  if (chats.length > 1) throw badAddress('a channel has one chat: add a channel for each')
  const [, id, inChat] = /^(-?\d+|@\w+)(?::(\d+))?$/.exec(chats[0] ?? '') ?? []
  if (id === undefined) throw badAddress(`the address lacks a chat, which is a number or @NAME: ${ADDRESS_HINT}`)
  const thread = inChat ?? options.get('message_thread_id') ?? options.get('topic')
  if (thread !== undefined && !/^\d+$/.test(thread)) throw badAddress("a chat's topic is a number")
  const url = web ?? new URL('https://api.telegram.org')
  url.pathname = `/bot${token}/sendMessage`
  url.search = ''
  return { url, id, thread: thread === undefined ? undefined : Number(thread) }
}

/**
 * Formats text with Telegram entities instead of markup, so nothing needs escaping. Entity offsets count UTF-16 units,
 * as JavaScript strings do.
 */
function withEntities({ title, body }: MessageText): { readonly text: string; readonly entities: readonly unknown[] } {
  const text = `${title}\n${body}`
  const code = [...text.matchAll(/\S+/g)]
    .filter(([word]) => AUTO_LINKED_WORD.test(word))
    .map(({ 0: word, index }) => ({ type: 'code', offset: index, length: word.length }))
  if (code.length >= FORMAT_ENTITIES_MAX) return { text, entities: [{ type: 'pre', offset: 0, length: text.length }] }
  // Bold text cannot contain code.
  const boldLength = Math.min(title.length, code[0]?.offset ?? Infinity)
  return { text, entities: [...(boldLength > 0 ? [{ type: 'bold', offset: 0, length: boldLength }] : []), ...code] }
}

function responseParameter({ json }: HttpResponse, name: string): unknown {
  return (json['parameters'] as Readonly<Record<string, unknown>> | null | undefined)?.[name]
}
