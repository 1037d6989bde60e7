import { parseDurationNs } from '../../../base/duration.ts'
import { parseBinarySize } from '../../../base/human-size.ts'
import { NS_PER_MS } from '../defaults.ts'
import { normalPath, type HttpRoute, type HttpTls } from './http-route.ts'
import type { ForwardAuth, HeaderValues, Maintenance, PathRedirect, Rate } from './http-step.ts'
import {
  badLabelText,
  badValue,
  listOf,
  readAddresses,
  readCookieName,
  readHeaderName,
  readHeaderValue,
  readPath,
  readSecretName,
  ROUTES_MAX,
  switchOf,
  type Label,
  type StickyOptions,
} from './http-values.ts'
import type { LabelReport } from './label-report.ts'
import { readOwnCors } from './own-cors.ts'
import type { HeaderGroup, OwnLabelSet } from './own-names.ts'
import type { OwnSettings } from './own-steps.ts'
import { checkAddedHeaders, COMPRESSED_TYPES, readForwardAuthUrl, readMediaTypes } from './step-values.ts'

const BODY_TIB_MAX = 1_024
const SIZE_LENGTH_MAX = 30
const RATE = /^(\d{1,9})\/(\S{1,20})$/
const PERIODS_MS: ReadonlyMap<string, number> = new Map([
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
])

/** The page must fit into the proxy's smallest buffer. */
const PAGE_BYTES_MAX = 15_000
const REDIRECTS_MAX = 50
const DEFAULT_TEXT = 'This service is down for maintenance. Try again later.'
/** A redirect target. A URL must include a path, or else an appended request path could extend its host name. */
const REDIRECT_TARGET = /^(?:https?:\/\/[\w.:[\]-]{1,260})?\/[\x21-\x7e]{0,2000}$/

/** Reads a label set's middleware settings, except `www` and `sticky`, which depend on the route. */
export function readOwnSettings(set: OwnLabelSet, report: LabelReport): OwnSettings {
  const { read } = set
  return {
    strip: read('strip', readPaths),
    weight: read('weight', readWeight),
    auth: read('auth', label => ({ secret: readSecretName(label, 'secret:NAME with lines of htpasswd') })),
    forwardAuth: readForwardAuth(set, report),
    rate: read('rate', readRate),
    bodyMax: read('body', label => readBodySize(label, report)),
    allow: read('allow', readAddresses),
    requestHeaders: readHeaders(set, 'request-headers', report),
    responseHeaders: readHeaders(set, 'headers', report),
    cors: readOwnCors(set),
    compress: read('compress', readCompress),
    redirects: read('redirect-paths', readPathRedirects),
    maintenance: readMaintenance(set),
  }
}

function readForwardAuth(set: OwnLabelSet, report: LabelReport): ForwardAuth | undefined {
  const address = set.parentLabel('forward-auth', ['forward-auth-headers'])
  if (address === undefined) return undefined
  const passed = set.read('forward-auth-headers', label => listOf(label.value).map(name => readHeaderName(label, name)))
  return { address: readForwardAuthUrl(address, report), responseHeaders: passed ?? [] }
}

function readHeaders(set: OwnLabelSet, group: HeaderGroup, report: LabelReport): HeaderValues | undefined {
  const labels = set.headers(group)
  const [, last] = labels.at(-1) ?? []
  if (last === undefined) return undefined
  const headers = Object.fromEntries(
    labels.map(([name, label]) => [readHeaderName(label, name), readHeaderValue(label)]),
  )
  checkAddedHeaders(last, [{ kind: 'requestHeaders', headers }], report)
  return headers
}

function readCompress(label: Label): readonly string[] | undefined {
  const isOn = switchOf(label)
  if (isOn !== undefined) return isOn ? COMPRESSED_TYPES : undefined
  if (!label.value.includes('/'))
    throw badValue(label, 'true, false, or media types such as text/html,application/json')
  return readMediaTypes(label)
}

export function readPaths(label: Label): readonly string[] {
  const paths = [...new Set(listOf(label.value).map(text => readPath(label, text)))]
  if (paths.length === 0 || paths.length > ROUTES_MAX) throw badValue(label, `1 to ${ROUTES_MAX} paths such as /api`)
  return paths
}

export function readChoice<Choice extends string>(label: Label, choices: readonly Choice[]): Choice {
  const choice = choices.find(each => each === label.value.trim().toLowerCase())
  if (choice === undefined) throw badValue(label, choices.join(' or '))
  return choice
}

export function readHttpsRedirect(label: Label): boolean {
  return switchOf(label) ?? readChoice(label, ['https', 'off']) === 'https'
}

export function readProtocol(label: Label): HttpRoute['protocol'] {
  return readChoice(label, ['http', 'h2c', 'https'])
}

export function readTls(label: Label): HttpTls {
  const isOn = label.value.trim() === 'auto' || switchOf(label)
  if (isOn !== undefined) return isOn ? 'auto' : 'off'
  return { secret: readSecretName(label, 'auto, off, or secret:NAME with a certificate and its key in PEM') }
}

export function readSticky(label: Label, secure: boolean): StickyOptions | undefined {
  const isOn = switchOf(label)
  if (isOn === false) return undefined
  return { secure, httpOnly: true, ...(isOn === true ? {} : { name: readCookieName(label) }) }
}

function readWeight(label: Label): number {
  const text = label.value.trim()
  if (!/^\d{1,6}$/.test(text)) throw badValue(label, 'a whole number such as 90')
  return Number(text)
}

function readRate(label: Label): Rate {
  const [, count = '', period = ''] = RATE.exec(label.value.trim()) ?? []
  const requests = Number(count)
  const periodMs = PERIODS_MS.get(period) ?? Math.ceil((parseDurationNs(period) ?? 0) / NS_PER_MS)
  if (requests < 1 || periodMs < 1) throw badValue(label, 'a number of requests in a time, such as 100/s or 20/10m')
  return { requests, periodMs, burst: requests }
}

function readBodySize(label: Label, report: LabelReport): number {
  const size = label.value.length > SIZE_LENGTH_MAX ? undefined : parseBinarySize(label.value)
  if (size === undefined || size < 1) throw badValue(label, 'a size such as 10m')
  const max = BODY_TIB_MAX * 2 ** 40
  if (size > max) report.unsupported(label, `the largest limit is ${BODY_TIB_MAX}t; for none, leave the label out`)
  return Math.min(size, max)
}

export function readMaintenance(set: OwnLabelSet): Maintenance | undefined {
  // `maintenance-allow` may stay set while maintenance is off.
  const except = set.read('maintenance-allow', readAddresses) ?? []
  const text = set.read('maintenance', readMaintenancePage)
  return text === undefined ? undefined : { text, except }
}

function readMaintenancePage(label: Label): string | undefined {
  const text = label.value.trim()
  if (text === '' || switchOf(label) === false) return undefined
  if (new TextEncoder().encode(text).length > PAGE_BYTES_MAX || /[^\P{Cc}\t\r\n]/u.test(text))
    throw badValue(label, `true, false, or a text or HTML page of at most ${PAGE_BYTES_MAX} bytes`)
  return switchOf(label) === true ? DEFAULT_TEXT : text
}

/** `FROM TO`, or `FROM TO permanent`, separated by commas. */
function readPathRedirects(label: Label): readonly PathRedirect[] {
  const entries = listOf(label.value)
  if (entries.length === 0 || entries.length > REDIRECTS_MAX)
    throw badValue(label, `1 to ${REDIRECTS_MAX} redirects such as "/old /new"`)
  return entries.map(entry => {
    const [source = '', target = '', ...rest] = entry.split(/\s+/)
    const permanent = rest.join(' ') === 'permanent'
    if (!REDIRECT_TARGET.test(target) || (rest.length > 0 && !permanent))
      throw badValue(label, 'a redirect such as "/old /new" or "/docs/* https://docs.example.com/* permanent"', entry)
    const [isPrefix, keepsRest] = [source.endsWith('*'), target.endsWith('*')]
    const from = normalPath(readPath(label, source.replace(/\*$/, '')))
    const to = target.replace(/\*$/, '')
    if (keepsRest && !isPrefix) throw badValue(label, 'a redirect with * at the end of both paths', entry)
    const [path = ''] = to.split(/[?#]/, 1)
    if (isPrefix ? path.startsWith(from) : path === from) throw badLabelText(label, `${from} is redirected to itself`)
    return { from, isPrefix, to, keepsRest, permanent }
  })
}
