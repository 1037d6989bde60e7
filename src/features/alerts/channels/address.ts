/** Parses, validates and redacts channel addresses. An address is a secret, so no error quotes it. */
import { ShoalError } from '../../../base/errors.ts'
import { percentDecode } from '../../../base/text/parse-values.ts'

const ADDRESS_LENGTH_MAX = 2_000
/** Shorter parts of an address are not redacted: they reveal nothing, and occur in many ordinary words. */
const REDACTED_PART_LENGTH_MIN = 4
const INVISIBLE_CHARACTERS = /[\u00ad\u200b-\u200f\u2060\ufeff]/g
const QUOTED_TEXT = /^["'`<“‘](.*)["'`>”’]$/s

/** The parts of "scheme://login@host/path?query". Parsed by hand, because tokens and passwords break URL syntax. */
export interface ParsedChannelUrl {
  readonly text: string
  /** The scheme, in lower case. */
  readonly scheme: string
  /** Everything between "://" and the query. */
  readonly body: string
  /** The query parameters, keyed by lower-case name. */
  readonly options: ReadonlyMap<string, string>
}

export function badAddress(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-channel', message)
}

/** Strips copy-and-paste artefacts from an address: whitespace, quotes, shell or HTML escapes, a curl command. */
export function cleanAddress(pasted: string): string {
  if (pasted.length > ADDRESS_LENGTH_MAX) throw badAddress(`an address has at most ${ADDRESS_LENGTH_MAX} characters`)
  let text = pasted.replace(INVISIBLE_CHARACTERS, '').trim()
  if (/^(\$ )?curl\s/.test(text)) text = /https?:\/\/[^\s"']+/.exec(text)?.[0] ?? text
  text = (QUOTED_TEXT.exec(text)?.[1] ?? text).trim()
  text = text.replace(/\\([?&=])/g, '$1').replaceAll('&amp;', '&')
  if (text === '') throw badAddress('the address is empty')
  if (/\p{Cc}/u.test(text)) throw badAddress('the address has several lines or a control character: give one address')
  if (/^(ntfy\.[\w.-]+|hooks\.slack\.com|discord\.com|api\.telegram\.org|hc-ping\.com)\//i.test(text))
    return `https://${text}`
  return text
}

/** @throws ShoalError `bad-channel` */
export function splitAddress(text: string): ParsedChannelUrl {
  const [, scheme, body = '', query = ''] = /^([a-z][a-z0-9+.-]*):\/\/(.*?)(?:\?([\w+:@$-]+=.*))?$/i.exec(text) ?? []
  if (scheme === undefined) throw badAddress(missingSchemeHint(text))
  const pairs = query.split('&').filter(pair => pair !== '')
  const options = pairs.map(pair => {
    const [name = '', ...value] = pair.split('=')
    return [name.toLowerCase(), percentDecode(value.join('='))] as const
  })
  return { text, scheme: scheme.toLowerCase(), body, options: new Map(options) }
}

function missingSchemeHint(text: string): string {
  if (/^\d+:[\w-]{20,}$/.test(text)) return "a bot's token needs its chat too: tgram://TOKEN/CHAT_ID"
  if (/^(mailto:)?[^\s@/]+@[^\s@/]+$/i.test(text))
    return 'mail needs a server to send it: smtp://USER:PASSWORD@SERVER?to=RECIPIENT'
  return 'an address begins with a scheme, such as https://, ntfy://, tgram:// or smtp://'
}

/** @throws ShoalError `bad-channel` for an option that would have no effect */
export function rejectUnknownOptions({ options }: ParsedChannelUrl, allowed: readonly string[]): void {
  const other = [...options.keys()].find(name => !allowed.includes(name))
  if (other === undefined) return
  const known = allowed.length === 0 ? 'this kind has none' : `there are ${allowed.join(', ')}`
  throw badAddress(`the option ${/^[a-z_]{1,20}$/.test(other) ? `"${other}" ` : ''}is not supported; ${known}`)
}

/** @throws ShoalError `bad-channel` */
export function parseHttpUrl(text: string): URL {
  if (/\s/.test(text)) throw badAddress('the address has a blank in it: give one address, and write a blank as %20')
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw badAddress('the address is not an http:// or https:// URL; in a password, write # as %23 and / as %2F')
  return url
}

export function isHttp({ scheme }: ParsedChannelUrl): boolean {
  return scheme === 'http' || scheme === 'https'
}

/** Masks every part of the address in an error text, since servers and programs often quote the request. */
export function redactAddressInMessage(serverMessage: string, { body, options }: ParsedChannelUrl): string {
  const whole = [body, ...options.values()].flatMap(part => [part, percentDecode(part)])
  const pieces = whole
    .flatMap(part => [part, ...part.split(/[/@,#]/), ...part.split(/[/:@,#?]/)])
    .flatMap(piece => [piece, encodeURIComponent(piece.replace(/\p{Cs}/gu, ''))])
    .filter(piece => piece.length >= REDACTED_PART_LENGTH_MIN)
  const withoutLogin = serverMessage.replace(/\b(Basic|Bearer) [\w+/=-]{8,}/g, '$1 ***')
  return pieces.sort((a, b) => b.length - a.length).reduce((rest, piece) => rest.replaceAll(piece, '***'), withoutLogin)
}
