import { toPcre, type Pcre } from '../../../base/go-regexp/go-regexp-pcre.ts'
import { templateParts } from '../../../base/go-regexp/go-regexp.ts'
import { parseGoBoolean } from '../../../base/text/parse-values.ts'
import type { HttpStep, Rewrite } from './http-step.ts'
import { badLabelText, badValue, listOf, readHeaderName, readHeaderValue, readUrl, type Label } from './http-values.ts'
import type { LabelReport } from './label-report.ts'
import { addedHeaderBytes } from './route-parts.ts'

const WORDS_MAX = 200
const PATTERNS_MAX = 20
/** HAProxy's replacements know `\0` to `\9`. */
const GROUP_MAX = 9
const TEMPLATE_LENGTH_MAX = 2_000
/**
 * Limit for the headers that one route adds, because all of the proxy's buffers are enlarged to fit the route that adds
 * the most.
 */
const ADDED_HEADER_BYTES_MAX = 32_768

/** Text and other formats that gzip makes much smaller. Streams of events are left out: proxies may hold them back. */
export const COMPRESSED_TYPES: readonly string[] = [
  ...'html plain css csv javascript xml markdown calendar vcard vtt'.split(' ').map(name => `text/${name}`),
  ...'json javascript x-javascript xml wasm yaml x-ndjson graphql-response+json'
    .concat(' ld+json geo+json hal+json manifest+json problem+json vnd.api+json activity+json')
    .concat(' atom+xml rss+xml xhtml+xml soap+xml vnd.ms-fontobject')
    .split(' ')
    .map(name => `application/${name}`),
  ...['image/svg+xml', 'image/x-icon', 'image/vnd.microsoft.icon', 'image/bmp', 'font/ttf', 'font/otf'],
]

/** Go's strconv.ParseBool. */
export function readFlag(label: Label): boolean {
  const parsed = parseGoBoolean(label.value.trim())
  if (parsed !== undefined) return parsed
  throw badValue(label, 'true or false')
}

export function readCount(label: Label): number {
  const text = label.value.trim()
  if (!/^\d{1,15}$/.test(text)) throw badValue(label, 'a whole number')
  return Number(text)
}

/** A list whose items have no spaces, and which fits into a header. */
export function readWords(label: Label): readonly string[] {
  const words = listOf(readHeaderValue(label, label.value.replaceAll(/\s/g, ' ')))
  if (words.length > WORDS_MAX) throw badLabelText(label, `it has more than ${WORDS_MAX} items`)
  const wrong = words.find(word => !/^[\x21-\x7e]+$/.test(word))
  if (wrong !== undefined) throw badValue(label, 'a word of ASCII; separate the items by commas', wrong)
  return words
}

export function readHeaderNames(label: Label): readonly string[] {
  return readWords(label).map(name => readHeaderName(label, name))
}

/** Reads a header name with a restricted character set, because it becomes an argument of HAProxy's sample fetches. */
export function readPlainHeaderName(label: Label, name = label.value.trim()): string {
  if (!/^\w[\w.-]{0,199}$/.test(name)) throw badValue(label, 'the name of a header such as X-Api-Key', name)
  return name
}

export function readMediaTypes(label: Label): readonly string[] {
  const types = readWords({ ...label, value: label.value.replaceAll(/;[^,]*/g, '').toLowerCase() })
  const wrong = types.find(type => !/^[a-z0-9][\w.+-]*\/[a-z0-9][\w.+-]*$/.test(type))
  if (wrong !== undefined) throw badValue(label, 'a media type such as text/html', wrong)
  return types
}

export function readForwardAuthUrl(label: Label, report: LabelReport): string {
  const address = readUrl(label)
  const { port, username, password } = new URL(address)
  if (port === '0') report.unsupported(label, 'nothing listens on port 0; write the port of that service')
  if (username + password !== '')
    report.unsupported(label, 'the ingress sends no name and password of its own; leave them out of the URL')
  return address
}

export function checkAddedHeaders(label: Label, steps: readonly HttpStep[], report: LabelReport): void {
  if (addedHeaderBytes(steps) > ADDED_HEADER_BYTES_MAX)
    report.unsupported(label, `a route adds at most ${ADDED_HEADER_BYTES_MAX} bytes of headers; leave some out`)
}

export function readPattern(label: Label, text = label.value.trim()): Pcre {
  const pattern = toPcre(text)
  if (pattern !== undefined) return pattern
  throw badValue(
    label,
    String.raw`a regular expression of Go in ASCII, without \p, \Q, (?m), (?U), (a*)*, (ab){2} or a{100}`,
    text,
  )
}

export function readPatterns(label: Label): readonly Pcre[] {
  const texts = listOf(label.value)
  if (texts.length > PATTERNS_MAX) throw badLabelText(label, `it has more than ${PATTERNS_MAX} expressions`)
  return texts.map(text => readPattern(label, text))
}

/** @param escaped characters to percent-encode in the replacement, in addition to those that are invalid in URLs */
export function readRewrite(regex: Label, replacement: Label, escaped = ''): Rewrite {
  const pattern = readPattern(regex)
  if (pattern.lengthMin === 0 && !pattern.isSingle)
    throw badLabelText(regex, 'it matches between any two characters; begin it with ^')
  const names = new Map(pattern.groups.map((name, at) => [name, at + 1]))
  const template = templateParts(replacementOf(replacement), names)
    .filter(part => (typeof part === 'string' ? part !== '' : part >= 0 && part <= pattern.groups.length))
    .map(part => (typeof part === 'string' ? percentEncoded(part, escaped) : part))
  if (template.some(part => typeof part === 'number' && part > GROUP_MAX))
    throw badLabelText(replacement, `only groups up to $${GROUP_MAX} can be used; write others as (?:…)`)
  if (template.join('').length > TEMPLATE_LENGTH_MAX)
    throw badLabelText(replacement, `it has more than ${TEMPLATE_LENGTH_MAX} characters`)
  return { pattern, template }
}

/**
 * A label's regex replacement, with a stack file's leftover `$$` escaping undone: `$${1}` becomes `${1}`. That is safe
 * because no URL has a literal dollar sign before a brace.
 */
export function replacementOf(label: Label): string {
  return label.value.trim().replaceAll('$$', () => '$')
}

function percentEncoded(text: string, extraCharacters: string): string {
  return text
    .replaceAll(/\p{Cs}/gu, '\ufffd')
    .replaceAll(/[^\w]/gu, found =>
      /[\x21-\x7e]/.test(found) && !extraCharacters.includes(found) ? found : encodeURIComponent(found),
    )
}
