import { parseDurationNs } from '../../../base/duration.ts'
import { parseBinarySize } from '../../../base/human-size.ts'
import { NS_PER_MS } from '../defaults.ts'
import type { Labels } from '../label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'
import type { HttpMiddlewares, HttpRoute, HttpTls } from './http-route.ts'
import {
  badValue,
  listOf,
  readAddresses,
  readCookieName,
  readHeaderName,
  readHeaderValue,
  readPath,
  readUrl,
  ROUTES_MAX,
  type Label,
  type StickyOptions,
} from './http-values.ts'
import { HEADER_GROUPS, PREFIX, type Read } from './own-names.ts'

const SIZE_LENGTH_MAX = 30
const RATE = /^(\d{1,9})\/(\S{1,20})$/
const PERIODS_MS: ReadonlyMap<string, number> = new Map([
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
])

/** What the labels do to requests, but for those that depend on the route. */
export function readOwnMiddlewares(labels: Labels, read: Read): HttpMiddlewares {
  const address = read('forward-auth', readUrl)
  const passed = read('forward-auth-headers', label => listOf(label.value).map(name => readHeaderName(label, name)))
  if (passed !== undefined && address === undefined)
    throw invalidSpec(`label ${PREFIX}forward-auth-headers needs the label ${PREFIX}forward-auth beside it`)
  const all: HttpMiddlewares = {
    strip: read('strip', readPaths),
    weight: read('weight', readWeight),
    auth: read('auth', label => ({ secret: readSecret(label, 'secret:NAME with lines of htpasswd') })),
    forwardAuth: address === undefined ? undefined : { address, responseHeaders: passed ?? [] },
    rate: read('rate', readRate),
    bodyMax: read('body', readSize),
    allow: read('allow', readAddresses),
    requestHeaders: readHeaders(labels, 'request-headers'),
    responseHeaders: readHeaders(labels, 'headers'),
  }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined))
}

function readHeaders(
  labels: Labels,
  group: (typeof HEADER_GROUPS)[number],
): Readonly<Record<string, string>> | undefined {
  const prefix = `${PREFIX}${group}.`
  const headers = Object.entries(labels)
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, value]) => {
      const label = { name, value }
      return [readHeaderName(label, name.slice(prefix.length)), readHeaderValue(label)] as const
    })
  return headers.length === 0 ? undefined : Object.fromEntries(headers)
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

export function readProtocol(label: Label): HttpRoute['protocol'] {
  return readChoice(label, ['http', 'h2c', 'https'])
}

export function readTls(label: Label): HttpTls {
  const text = label.value.trim()
  if (text === 'auto' || text === 'off') return text
  return { secret: readSecret(label, 'auto, off, or secret:NAME with a certificate and its key in PEM') }
}

function readSecret(label: Label, expected: string): string {
  const name = /^secret:([A-Za-z0-9][\w.-]{0,63})$/.exec(label.value.trim())?.[1]
  if (name === undefined) throw badValue(label, expected)
  return name
}

export function readSticky(label: Label, secure: boolean): StickyOptions | undefined {
  const text = label.value.trim().toLowerCase()
  if (text === 'false') return undefined
  return { secure, httpOnly: true, ...(text === 'true' ? {} : { name: readCookieName(label) }) }
}

function readWeight(label: Label): number {
  const text = label.value.trim()
  if (!/^\d{1,6}$/.test(text)) throw badValue(label, 'a whole number such as 90')
  return Number(text)
}

function readRate(label: Label): HttpMiddlewares['rate'] {
  const [, count = '', period = ''] = RATE.exec(label.value.trim()) ?? []
  const requests = Number(count)
  const periodMs = PERIODS_MS.get(period) ?? Math.ceil((parseDurationNs(period) ?? 0) / NS_PER_MS)
  if (requests < 1 || periodMs < 1) throw badValue(label, 'a number of requests in a time, such as 100/s or 20/10m')
  return { requests, periodMs, burst: requests }
}

function readSize(label: Label): number {
  const size = label.value.length > SIZE_LENGTH_MAX ? undefined : parseBinarySize(label.value)
  if (size === undefined || size < 1) throw badValue(label, 'a size such as 10m')
  return size
}
