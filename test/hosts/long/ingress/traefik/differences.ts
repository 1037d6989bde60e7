/** The accepted differences. Each says what both proxies do, and when, so that no other fault passes for it. */
import { execFileSync } from 'node:child_process'
import type { Case } from './cases.ts'
import type { Difference, Equivalence, Outcome, Rule } from './compare.ts'
import { TASK_DATE } from './recorder.ts'

const IS_HAPROXY_2 = / version 2\./.test(execFileSync('haproxy', ['-v'], { encoding: 'utf8' }))

const SET_BY_LABELS = /^(access-control-|strict-transport|vary$|x-(content-type|frame|mark|robots|xss))/

const sentHeader = ({ headers }: Case, name: string): string | undefined =>
  headers.find(([each]) => each.toLowerCase() === name)?.[1]
const statuses = ({ traefik, shoal }: Outcome): string =>
  `${traefik.get('client.status')} ${shoal.get('client.status')}`
const isPlain = ({ protocol }: Case): boolean => protocol === 'http' || protocol === 'ws'
const hasLabel = ({ stack }: Case, pattern: RegExp): boolean =>
  Object.values(stack.services).some(labels => Object.entries(labels).some(label => pattern.test(label.join('='))))
/** The name of a header that a task or the decider got. */
const requestHeader = ({ aspect }: Difference): string => /^(?:task|decider)\.header\.(.*)/.exec(aspect)?.[1] ?? ''
const answerHeader = ({ aspect }: Difference): string => /^client\.header\.(.*)/.exec(aspect)?.[1] ?? ''
const isOneOf = (name: string, names: string): boolean => names.split(' ').includes(name)

/** Both proxies have answered themselves, with one status. */
function isOwnAnswer({ sent, traefik, shoal }: Outcome): boolean {
  if (traefik.get('client.status') !== shoal.get('client.status')) return false
  if (traefik.has('task.service')) return sent.answer === 'closes at once'
  return !shoal.has('task.service') && traefik.get('client.header.date') !== TASK_DATE
}

const isPartOfOwnAnswer = (difference: Difference): boolean =>
  difference.aspect === 'client.body' ||
  isOneOf(answerHeader(difference), 'content-length content-type x-content-type-options cache-control connection')

const decoded = (path: string): string =>
  path.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)))
const cleaned = (path: string): string => decoded(path).replace(/\/+/g, '/')

const hasUrl = ({ aspect }: Difference): boolean =>
  isOneOf(aspect, 'task.path decider.header.x-forwarded-uri client.header.location')
const queryOf = (url = ''): string => url.replace(/^[^?]*/, '').replaceAll(';', '&')
const sameQuery = ({ theirs, ours }: Difference): boolean => queryOf(theirs) === queryOf(ours)

/** The whole path; where a label changes its beginning, the last segment. */
function isAsSent(url: string, sent: Case): boolean {
  if (!hasLabel(sent, /\.(stripprefix|addprefix|redirectregex)\./))
    return url.replace(/^https:\/\/[^/]*/, '') === sent.path
  return url.includes(sent.path.slice(sent.path.lastIndexOf('/')))
}

/** Whether a reader that decodes, takes backslashes for slashes and drops parameters finds dots or another route. */
function isAmbiguous(sent: Case): boolean {
  const other = decoded(sent.path)
    .replaceAll('\\', '/')
    .replace(/;[^/]*/g, '')
    .replace(/\/+/g, '/')
  if (!/%2f|%5c|%3b|[\\;]/i.test(sent.path)) return false
  const rules = Object.values(sent.stack.services).flatMap(labels => Object.values(labels))
  const routed = [...rules.join().matchAll(/Path(Prefix)?\(`(.*?)`/g)]
  const routeOf = (path: string): string =>
    routed.map(([, isPrefix, own = '']) => (isPrefix === undefined ? path === own : path.startsWith(own))).join()
  return /\/\.\.?(\/|$)/.test(other) || routeOf(other) !== routeOf(sent.path.replace(/\/+/g, '/'))
}

/** Differences in status, after which nothing else can be compared. */
const OUTCOMES: readonly Rule[] = [
  {
    name: 'Plain HTTP without a router',
    explains: (_, outcome) =>
      isPlain(outcome.sent) &&
      statuses(outcome) === '404 308' &&
      !hasLabel(outcome.sent, /entrypoints=(web|http)$/i) &&
      outcome.shoal.get('client.header.location')?.startsWith('https://') === true,
  },
  {
    name: 'HTTPS without a router',
    explains: (_, outcome) =>
      outcome.sent.stack.isPlain === true && !isPlain(outcome.sent) && statuses(outcome) === '404 none',
  },
  {
    name: 'Ambiguous paths',
    explains: (_, { sent, shoal }) =>
      shoal.get('client.status') === '400' && !shoal.has('task.service') && isAmbiguous(sent),
  },
  {
    name: 'Refused uploads',
    explains: ({ aspect }, { sent, traefik, shoal }) =>
      aspect.startsWith('client.') &&
      (sent.body?.bytes ?? 0) > 0 &&
      (sent.protocol === 'h2' || sent.body?.isSlow === true || (sent.body?.bytes ?? 0) >= 70_000) &&
      [traefik, shoal].every(seen => !seen.has('task.service')) &&
      [traefik, shoal].some(seen => /^[34]/.test(seen.get('client.status') ?? '')) &&
      [traefik, shoal].some(seen => seen.get('client.status') === 'none' || seen.get('client.body') === 'cut'),
  },
  {
    name: 'Long URLs in redirects',
    explains: (_, outcome) =>
      outcome.shoal.get('client.status') === '414' &&
      outcome.sent.query.length > 8_000 &&
      hasLabel(outcome.sent, /\.redirectregex\./),
  },
]

const LABELS: readonly Rule[] = [
  {
    name: 'Redirect of another service',
    explains: (difference, outcome) =>
      outcome.sent.stack.name === 'Portainer' &&
      statuses(outcome) === '301 308' &&
      (difference.aspect === 'client.status' || isPartOfOwnAnswer(difference)),
  },
  {
    name: 'Host in a redirect',
    explains: ({ aspect, theirs, ours }, { sent }) =>
      aspect === 'client.header.location' &&
      ours === theirs?.replace(sent.host, sent.host.toLowerCase().replace(/\.$/, '')),
  },
  {
    name: 'Headers of a WebSocket handshake',
    explains: (difference, outcome) =>
      statuses(outcome) === '101 101' &&
      difference.theirs === undefined &&
      hasLabel(outcome.sent, /\.headers\./) &&
      SET_BY_LABELS.test(answerHeader(difference)),
  },
  {
    name: 'Request to forward-auth',
    explains: ({ aspect, theirs, ours }, { sent }) => {
      const [, name = ''] = /^decider\.header\.(.*)/.exec(aspect) ?? []
      if (isOneOf(name, 'expect proxy-connection keep-alive te trailer x-hop')) return ours === undefined
      if (name === 'connection') return ours === 'close'
      return (
        sentHeader(sent, name) === undefined &&
        (name === 'accept' ? theirs === undefined && ours === '*/*' : name === 'user-agent')
      )
    },
  },
  {
    name: 'A prefix added to nothing',
    explains: ({ aspect, theirs, ours }, { sent }) =>
      aspect === 'task.path' && sent.stack.name === 'ask strip add' && theirs === '/v1' && ours === '/v1/',
  },
  {
    name: 'CORS preflights',
    explains: (difference, outcome) =>
      isOwnAnswer(outcome) &&
      sentHeader(outcome.sent, 'access-control-request-method') !== undefined &&
      isOneOf(
        `${answerHeader(difference)}:${difference.theirs}:${difference.ours}`,
        'access-control-max-age:0:undefined access-control-expose-headers:undefined:X-Auth-Info',
      ),
  },
  {
    name: 'Compression',
    explains: (difference, outcome) => hasLabel(outcome.sent, /\.compress=/) && isOfCompression(difference, outcome),
  },
  {
    name: 'Buffering',
    explains: (difference, outcome) => hasLabel(outcome.sent, /\.buffering\./) && isOfBuffering(difference, outcome),
  },
]

/** The bodies are compared after decoding. Shoal must use gzip where Traefik compresses text with status 200. */
function isOfCompression(difference: Difference, { sent, traefik, shoal }: Outcome): boolean {
  const { theirs, ours } = difference
  const encoding = shoal.get('client.header.content-encoding')
  const isOurs = encoding !== undefined && sent.answer !== 'gzipped'
  const isTheirs = traefik.has('client.header.content-encoding') && sent.answer !== 'gzipped'
  const takesGzip = /^(gzip(,|$)|\*)/.test(sentHeader(sent, 'accept-encoding') ?? '')
  const isDue =
    isTheirs &&
    takesGzip &&
    sent.method !== 'HEAD' &&
    shoal.get('client.status') === '200' &&
    /^(text\/html|application\/json)/.test(shoal.get('client.header.content-type') ?? '') &&
    !isOneOf(sent.answer.replaceAll(' ', '-'), 'no-transform ends-by-closing') &&
    sentHeader(sent, 'cache-control') !== 'no-transform'
  const others = (vary = ''): string =>
    vary
      .split('\n')
      .filter(line => line !== '' && line !== 'Accept-Encoding')
      .join()
  switch (answerHeader(difference)) {
    case 'content-encoding':
      return isOurs ? encoding === 'gzip' && takesGzip : isTheirs && !isDue
    case 'content-length':
    case 'transfer-encoding':
      return isOurs || isTheirs
    case 'accept-ranges':
      return isTheirs && theirs === undefined
    case 'etag':
      return isOurs && ours === `W/${theirs}`
    case 'vary':
      return others(theirs) === others(ours) && (!isOurs || ours?.includes('Accept-Encoding') === true)
    default:
      return false
  }
}

/** Traefik reads whole requests and answers before it passes them on. */
function isOfBuffering({ aspect, theirs, ours }: Difference, outcome: Outcome): boolean {
  const { sent, traefik, shoal } = outcome
  const isUnsized = sent.body !== undefined && sent.body.framing !== 'sized'
  if (/^413 (413|none)$/.test(statuses(outcome)) && isUnsized && shoal.get('task.body') === 'incomplete')
    return (
      aspect.startsWith('task.') ||
      isOneOf(aspect, 'client.header.x-mark client.header.x-frame-options') ||
      isPartOfOwnAnswer({ aspect, theirs, ours }) ||
      shoal.get('client.status') === 'none' ||
      aspect === 'client.interim.100'
    )
  if (sent.answer.startsWith('cut') && traefik.get('client.status') === '500') return statuses(outcome) === '500 200'
  if (aspect === 'client.beginning') return ours === 'passed on'
  if (aspect === 'client.interim.103') return theirs === undefined
  if (aspect === 'client.header.x-sum') return sent.answer === 'trailers' && ours === undefined
  return isUnsized && /^task\.header\.(content-length|transfer-encoding|trailer)$/.test(aspect)
}

const REQUESTS: readonly Rule[] = [
  {
    name: 'Spelling of the path',
    explains: (difference, { sent }) => {
      const [theirs = '', ours = ''] = [difference.theirs, difference.ours].map(url => url?.split('?')[0])
      const isNormalized =
        hasLabel(sent, /\.forwardauth\.|middlewares=.*strip,.*moved/i) || /\/(\.|%2e){1,2}(\/|$)/i.test(sent.path)
      const isSame = hasUrl(difference) && cleaned(theirs) === cleaned(ours) && sameQuery(difference)
      return isSame && (isNormalized || isAsSent(ours, sent))
    },
  },
  {
    name: 'Semicolons in the query',
    explains: (difference, { sent }) => {
      const { aspect, theirs, ours = '' } = difference
      const asTheirs = ours.replace(sent.query, () => sent.query.replaceAll(';', '&'))
      return (aspect === 'task.query' || hasUrl(difference)) && ours.endsWith(sent.query) && theirs === asTheirs
    },
  },
  {
    name: 'Added request headers',
    explains: (difference, { sent }) => {
      const [name, { theirs, ours }] = [requestHeader(difference), difference]
      if (ours !== undefined || sentHeader(sent, name) !== undefined) return false
      if (name === 'cache-control') return theirs === 'no-cache' && sentHeader(sent, 'pragma') === 'no-cache'
      return name === 'x-forwarded-server' || (name === 'accept-encoding' && theirs === 'gzip')
    },
  },
  {
    name: 'Forwarding headers of clients',
    explains: (difference, { sent }) =>
      /^(forwarded|x[-_]forwarded[-_](user|for))$/.test(requestHeader(difference)) &&
      difference.theirs === sentHeader(sent, requestHeader(difference)) &&
      difference.ours === undefined,
  },
  {
    name: 'Scheme of a WebSocket',
    explains: (difference, { sent }) =>
      requestHeader(difference) === 'x-forwarded-proto' &&
      difference.theirs === sent.protocol &&
      difference.ours === sent.protocol.replace('ws', 'http'),
  },
  {
    name: 'Default port',
    explains: (difference, { sent }) =>
      (isOneOf(requestHeader(difference), 'host x-forwarded-host') || answerHeader(difference) === 'location') &&
      sent.protocol === 'h2' &&
      difference.theirs?.replace('.test:443', '.test') === difference.ours,
  },
  {
    name: 'Hop-by-hop headers',
    explains: (difference, { sent }) =>
      isOneOf(requestHeader(difference), 'proxy-authorization x-hop http2-settings')
        ? difference.theirs === undefined && difference.ours === sentHeader(sent, requestHeader(difference))
        : sent.answer === 'hop-by-hop' && isOneOf(answerHeader(difference), 'connection x-hop proxy-authenticate'),
  },
  {
    name: 'Request trailers',
    explains: ({ aspect, theirs, ours }) =>
      (aspect === 'task.trailer.x-checksum' && theirs === undefined && ours === 'abc') ||
      (aspect === 'task.header.trailer' && theirs === 'X-Checksum' && ours === 'x-checksum'),
  },
  {
    name: 'Expect',
    explains: ({ aspect, theirs, ours }, { sent }) =>
      (aspect === 'task.header.expect' && theirs === undefined && ours === sentHeader(sent, 'expect')) ||
      (aspect === 'client.interim.100' && theirs === '()()' && ours === '()') ||
      (aspect === 'client.header.content-type' &&
        ours === undefined &&
        sent.answer === 'untyped' &&
        sentHeader(sent, 'expect') !== undefined),
  },
  {
    name: 'Empty request bodies',
    explains: ({ aspect, theirs, ours }, { sent }) =>
      (sent.body?.bytes ?? 0) === 0 &&
      theirs === undefined &&
      isOneOf(
        `${aspect}:${ours}`,
        'task.header.content-length:0 task.header.transfer-encoding:chunked task.header.trailer:x-checksum',
      ),
  },
]

const ANSWERS: readonly Rule[] = [
  {
    name: "The proxy's own answers",
    explains: (difference, outcome) => isOwnAnswer(outcome) && isPartOfOwnAnswer(difference),
  },
  {
    name: 'Compressed answers that nobody asked for',
    explains: (difference, { sent, traefik, shoal }) =>
      sent.answer === 'gzipped' &&
      sentHeader(sent, 'accept-encoding') === undefined &&
      !traefik.has('client.header.content-encoding') &&
      shoal.get('client.header.content-encoding') === 'gzip' &&
      isOneOf(answerHeader(difference), 'content-encoding content-length transfer-encoding'),
  },
  {
    name: 'A task that closes without an answer',
    explains: (difference, outcome) => {
      const { sent } = outcome
      const { aspect, ours } = difference
      if (sent.answer !== 'closes at once') return false
      if (aspect === 'task.requests') return ours === '1' || (ours === '2' && isOneOf(sent.method, 'GET HEAD'))
      if (sentHeader(sent, 'expect') === undefined || !aspect.startsWith('client.')) return false
      return statuses(outcome) === '500 502' || (sent.protocol === 'h2' && /^50[02] none$/.test(statuses(outcome)))
    },
  },
  {
    name: 'A stream that breaks off',
    explains: ({ aspect, theirs }, { sent }) =>
      aspect === 'client.body' &&
      theirs === 'cut' &&
      sent.protocol === 'h2' &&
      sent.answer === 'cut chunked' &&
      IS_HAPROXY_2,
  },
  {
    name: 'Framing',
    explains: (difference, { traefik, shoal }) =>
      // A refusal of the decider, which has no length.
      !traefik.has('task.service') &&
      traefik.get('client.header.date') === TASK_DATE &&
      traefik.get('client.body') === shoal.get('client.body') &&
      isOneOf(answerHeader(difference), 'content-length transfer-encoding connection'),
  },
  {
    name: 'Date',
    explains: ({ aspect, theirs, ours }) =>
      aspect === 'client.header.date' && theirs !== TASK_DATE && ours === undefined,
  },
  {
    name: 'Framing',
    explains: (difference, { sent }) =>
      sent.answer === 'ends by closing' &&
      isOneOf(
        `${answerHeader(difference)}:${difference.theirs}:${difference.ours}`,
        'connection:undefined:close transfer-encoding:chunked:undefined',
      ),
  },
]

export const RULES: readonly Rule[] = [...OUTCOMES, ...REQUESTS, ...ANSWERS, ...LABELS]

export const EQUIVALENCES: readonly Equivalence[] = [
  {
    name: 'Dot segment at the end',
    forTraefik: sent => (/\/(\.|%2e){1,2}$/i.test(sent.path) ? { ...sent, path: `${sent.path}/` } : undefined),
  },
  {
    name: 'Invalid escapes',
    forTraefik: sent => {
      const path = sent.path.replace(/%(?![\da-f]{2})/gi, '%25')
      return path === sent.path ? undefined : { ...sent, path }
    },
  },
  {
    name: 'Upgrade to h2c',
    forTraefik: sent =>
      sentHeader(sent, 'upgrade') === 'h2c'
        ? { ...sent, headers: sent.headers.filter(([name]) => !isOneOf(name, 'Connection Upgrade HTTP2-Settings')) }
        : undefined,
  },
]

export const NAMES: readonly string[] = [...new Set([...RULES, ...EQUIVALENCES].map(({ name }) => name))]
