import { percentDecode } from '../../../../base/text/parse-values.ts'
import { httpFailure, isInsecureUrl, sendRequest } from '../../../../daemon/outbound/http-request.ts'
import { badAddress, isHttp, parseHttpUrl, rejectUnknownOptions, type ParsedChannelUrl } from '../address.ts'
import { composeText, levelOf, type MessageText } from '../message-text.ts'
import type { Provider } from '../provider.ts'

/** ntfy turns a longer message into an attachment. It allows the JSON request to be twice as long. */
const MESSAGE_BYTES_MAX = 4_096
const TOPIC_PATTERN = /^[\w-]{1,64}$/
/** Tags that ntfy shows as emoji. Priority 3 is the default, and 2 makes no sound. */
const LEVEL_STYLES = {
  critical: { priority: 4, tags: ['rotating_light'] },
  warning: { priority: 3, tags: ['warning'] },
  resolved: { priority: 2, tags: ['white_check_mark'] },
  test: { priority: 3, tags: [] },
}
const LOGIN_REMEDY =
  'The topic needs a login with the right to write: ntfy://USER:PASSWORD@HOST/TOPIC or ntfy://TOKEN@HOST/TOPIC'
const REMEDIES_BY_STATUS = { 401: LOGIN_REMEDY, 403: LOGIN_REMEDY }

export const NTFY: Provider = {
  matches: ({ scheme, text }) => /^ntfys?$/.test(scheme) || /^https?:\/\/([^/]*@)?ntfy[.:/]/i.test(text),
  open: address => {
    rejectUnknownOptions(address, ['token', 'auth', 'scheme'])
    const { url, topic } = splitServerAndTopic(isHttp(address) ? parseHttpUrl(address.text) : fromShortForm(address))
    const headers = authHeaders(address, url)
    return {
      isInsecure: isInsecureUrl(url),
      send: async delivery => {
        // Publish as JSON, so that the title needs no header encoding. Markdown is off by default.
        const json = ({ title, body }: MessageText): string =>
          JSON.stringify({ topic, title, message: body, ...LEVEL_STYLES[levelOf(delivery.message)] })
        const text = composeText(delivery.message, each => Buffer.byteLength(json(each)) <= MESSAGE_BYTES_MAX)
        const response = await sendRequest(delivery, url, { body: json(text), headers })
        const failure = httpFailure(response, delivery.nowMs, {
          serverMessage: response.json['error'],
          remedies: REMEDIES_BY_STATUS,
        })
        // A success without a message id did not come from ntfy; it may be a proxy's login page.
        return failure ?? (response.json['id'] === undefined ? { error: 'the answer is not from ntfy' } : undefined)
      },
    }
  },
}

/**
 * Expands an ntfy:// address to a URL. The scheme means HTTP in apprise and HTTPS in shoutrrr; here it means HTTP only
 * for hosts that cannot have a public certificate.
 */
function fromShortForm({ scheme, body, options }: ParsedChannelUrl): URL {
  const [, login = '', hostAndPath = ''] = /^(.*@)?(.*?)\/?$/.exec(body) ?? []
  if (!hostAndPath.includes('/') && !/[.:]/.test(hostAndPath))
    return parseHttpUrl(`https://${login}ntfy.sh/${hostAndPath}`)
  const isLocal = /^([^./]+|[\d.]+(:\d+)?|[^/]+:80)\//.test(hostAndPath) && !/^[^/]+:443\//.test(hostAndPath)
  return parseHttpUrl(
    `${options.get('scheme') ?? (scheme === 'ntfy' && isLocal ? 'http' : 'https')}://${login}${hostAndPath}`,
  )
}

function splitServerAndTopic(url: URL): { readonly url: URL; readonly topic: string } {
  const [topic = '', ...others] = url.pathname.split('/').filter(part => part !== '')
  if (others.length > 0) throw badAddress('a channel has one topic: add a channel for each')
  if (!TOPIC_PATTERN.test(topic))
    throw badAddress('the address must end in a topic of at most 64 letters, digits, - and _')
  return { url: new URL('/', url), topic }
}

/** The Authorization header for a token or the `auth` option. A user and password stay in the URL instead. */
function authHeaders({ options }: ParsedChannelUrl, { username, password }: URL): Readonly<Record<string, string>> {
  const auth = options.get('auth') ?? ''
  const token = options.get('token') ?? (password === '' ? percentDecode(username) : '')
  // In ntfy's URLs `auth` is the whole header in base64; in apprise's it only names the method.
  const header = /^(token|basic|)$/.test(auth) ? token && `Bearer ${token}` : Buffer.from(auth, 'base64').toString()
  if (header === '') return {}
  if (!/^(Bearer|Basic) [!-~]+$/.test(header)) throw badAddress('the token or the option auth is not valid')
  return { authorization: header }
}
