import type { PathRedirect, Rewrite, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { normalPath } from '../../../../api/swarm/http/http-route.ts'
import type { Pcre } from '../../../../base/go-regexp/go-regexp-pcre.ts'
import { escapeLogFormat, quoted, quoteLogFormat } from './quote.ts'
import { varFoundCondition, QUERY_STRING_FORMAT, directResponseRules, type StepContext } from './rule-helpers.ts'

const HAS_REWRITE_RESULT = varFoundCondition('txn.result')
/** Rules that apply a rewritten path and reject dot segments: stripping `/api` from `/api../x` is a path traversal. */
const SET_PATH: readonly string[] = [
  `http-request set-path '/%[var(txn.result),regsub(^/,)]' if ${HAS_REWRITE_RESULT}`,
  String.raw`http-request deny status 400 if ${HAS_REWRITE_RESULT} { path -m reg -i '/(\.|%2e){1,2}(/|$)' }`,
]
const ADD_PREFIX_HEADER = `http-request add-header X-Forwarded-Prefix %[var(txn.prefix)] if ${HAS_REWRITE_RESULT}`
const ADD_REPLACED_PATH_HEADER = 'http-request add-header X-Replaced-Path %[path]'
/** Sets `txn.result` to the path without the prefix in `txn.prefix`. A path has no space. */
const CUT_PREFIX: readonly string[] = [
  `http-request set-var-fmt(txn.result) '%[var(txn.prefix)] %[path]' if ${HAS_REWRITE_RESULT}`,
  String.raw`http-request set-var(txn.result) 'var(txn.result),regsub("^(\S*)\x20\1",)' if ${HAS_REWRITE_RESULT}`,
  ADD_PREFIX_HEADER,
  ...SET_PATH,
]

const URL_ORIGIN = '%[var(txn.scheme)]://%[req.hdr(host)]'

/**
 * Regex prefix that makes PCRE give up after a few milliseconds. Unlike Go, PCRE backtracks, so a long URL could block
 * a thread. The limit applies per start position, hence the anchor, and counts only backtracked characters.
 */
const MATCH_LIMIT_REGEX_PREFIX = String.raw`(*LIMIT_MATCH=1000000)(*NO_AUTO_POSSESS)\A`

/** Rules that strip a path prefix. The rest of the path keeps its original encoding. */
export function stripPrefixRules({ prefixes }: StepOf<'strip'>, { path, shared }: StepContext): readonly string[] {
  // The first matching prefix must win, but a map finds the longest. So drop prefixes that an earlier one shadows.
  const reachable: string[] = []
  for (const prefix of prefixes.map(normalPath))
    if (!reachable.some(shorter => prefix.startsWith(shorter))) reachable.push(prefix)
  const find = `map_beg(${shared.list(
    'strip',
    reachable.map(prefix => `${prefix} ${prefix}`),
  )})`
  const has = (fetch: string): string => `{ ${fetch},${find} -m found }`
  return [
    ...(path === 'path' ? [] : [`http-request set-path %[${path}] if ${has(path)} !${has('path')}`]),
    'http-request unset-var(txn.result)',
    `http-request set-var(txn.result) path,${find}`,
    `http-request set-var(txn.prefix) var(txn.result) if ${HAS_REWRITE_RESULT}`,
    ...CUT_PREFIX,
  ]
}

export function stripRegexRules({ patterns }: StepOf<'stripRegex'>, { bufferBytes }: StepContext): readonly string[] {
  return [
    'http-request unset-var(txn.prefix)',
    'http-request set-var(txn.subject) path',
    ...patterns.flatMap(({ source }) => {
      const pattern = { source: `(${source}).*`, isAnchored: true, isSingle: true, lengthMin: 0, groups: [] }
      return [
        ...rewriteRules({ pattern, template: [1] }, bufferBytes),
        'http-request set-var(txn.prefix) var(txn.result) ' +
          `if !${varFoundCondition('txn.prefix')} { var(txn.result) -m len gt 0 }`,
      ]
    }),
    'http-request unset-var(txn.result)',
    'http-request set-var(txn.result) var(txn.prefix)',
    ...CUT_PREFIX,
  ]
}

export function addPrefixRules({ prefix }: StepOf<'add'>): readonly string[] {
  return [`http-request set-path ${quoted(`${escapeLogFormat(prefix.replace(/\/+$/, ''))}%[path]`)}`]
}

export function replacePathRules({ path }: StepOf<'replacePath'>): readonly string[] {
  return [ADD_REPLACED_PATH_HEADER, `http-request set-path ${quoteLogFormat(path)}`]
}

export function replaceRegexRules({ rewrite }: StepOf<'replacePathRegex'>, context: StepContext): readonly string[] {
  return [
    'http-request set-var(txn.subject) path',
    ...rewriteRules(rewrite, context.bufferBytes),
    `${ADD_REPLACED_PATH_HEADER} if ${HAS_REWRITE_RESULT}`,
    ...SET_PATH,
  ]
}

/**
 * Redirect rules. As in Traefik, GET gets 301 or 302, and other methods get 308 or 307, which preserve the method.
 * @param location an HAProxy log-format string
 */
function redirectRules(location: string, permanent: boolean, condition: string): readonly string[] {
  const rule = (code: number): string =>
    `http-request redirect code ${code} location ${quoted(location)} if ${condition}`
  return [`${rule(permanent ? 301 : 302)} { method GET }`, rule(permanent ? 308 : 307)]
}

export function redirectToHttps(permanent: boolean, condition: string): readonly string[] {
  return redirectRules('https://%[var(txn.host)]%[pathq]', permanent, condition)
}

export function wwwRules({ change }: StepOf<'www'>): readonly string[] {
  const host = change === 'add' ? 'www.%[var(txn.host)]' : String.raw`%[var(txn.host),regsub(^www\.,)]`
  return [`http-request redirect code 308 location '%[var(txn.scheme)]://${host}%[pathq]'`]
}

export function regexRedirectRules(
  { rewrite, permanent }: StepOf<'redirectRegex'>,
  { path, bufferBytes }: StepContext,
): readonly string[] {
  const isChanged = `${varFoundCondition('txn.result')} !{ var(txn.result),strcmp(txn.subject) eq 0 }`
  return [
    `http-request set-var-fmt(txn.subject) ${quoted(`${URL_ORIGIN}%[${path}]${QUERY_STRING_FORMAT}`)}`,
    ...rewriteRules(rewrite, bufferBytes),
    ...redirectRules('%[var(txn.result)]', permanent, isChanged),
  ]
}

export function pathRedirectRules({ redirects }: StepOf<'redirectPaths'>, { path }: StepContext): readonly string[] {
  return redirects.flatMap(each =>
    redirectRules(
      redirectLocation(each, path),
      each.permanent,
      `{ ${path} -m ${each.isPrefix ? 'beg' : 'str'} ${quoted(each.from)} }`,
    ),
  )
}

/** The Location of a path redirect. Includes the host, so that a crafted path cannot yield `//another.host`. */
function redirectLocation({ from, to, keepsRest }: PathRedirect, path: string): string {
  const rest = keepsRest ? `%[${path},bytes(${from.length})]` : ''
  const query = /[?#]/.test(to) ? '' : QUERY_STRING_FORMAT
  return `${to.startsWith('/') ? URL_ORIGIN : ''}${escapeLogFormat(to)}${rest}${query}`
}

function unanchoredPattern({ source, isAnchored }: Pcre, start = ''): string {
  return `${isAnchored ? '' : `(?:.*?)${start}`}(?:${source})`
}

/** A regular expression for HAProxy that finds the pattern, unless that takes too long. */
export function stepLimitedRegex(pattern: Pcre): string {
  return MATCH_LIMIT_REGEX_PREFIX + unanchoredPattern(pattern, '\\K')
}

/**
 * Rules that set `txn.result` to the rewritten `txn.subject`, or unset it if the pattern does not match. A subject that
 * is too long to evaluate is rejected, because the rewrite may be meant to keep clients away from a path.
 */
function rewriteRules(rewrite: Rewrite, bufferBytes: number): readonly string[] {
  const { pattern, template } = rewrite
  const matches = (regex: string): string => `{ var(txn.subject) -m reg ${quoted(regex)} }`
  const mayMatch = varFoundCondition('txn.result')
  const replacement = template.map(part => (typeof part === 'number' ? `\\${part}` : hexEscaped(part))).join('')
  const converter = `regsub("${stepLimitedRegex(pattern)}",${replacement}${pattern.isSingle ? '' : ',g'})`
  return [
    'http-request unset-var(txn.result)',
    'http-request set-var(txn.result) bool(true) ' +
      `unless ${matches(`${MATCH_LIMIT_REGEX_PREFIX}(?!${unanchoredPattern(pattern)})`)}`,
    ...directResponseRules(
      414,
      'The address is too long.',
      `${mayMatch} { var(txn.subject) -m len gt ${maxRewriteInputLength(rewrite, bufferBytes)} }`,
    ),
    ...directResponseRules(414, 'The address is too long.', `${mayMatch} !${matches(stepLimitedRegex(pattern))}`),
    `http-request set-var(txn.result) ${quoted(`var(txn.subject),${converter}`)} if ${mayMatch}`,
  ]
}

/**
 * The longest input that is safe to rewrite: `regsub` does not check its output size, and truncates at half a buffer.
 */
function maxRewriteInputLength({ pattern, template }: Rewrite, bufferBytes: number): number {
  const copies = Math.max(1, template.filter(part => typeof part === 'number').length)
  const added = template.filter(part => typeof part === 'string').join('').length
  const room = bufferBytes / 2
  return Math.floor(pattern.isSingle ? (room - added) / copies : room / (copies + added / pattern.lengthMin))
}

function hexEscaped(text: string): string {
  return text.replaceAll(/\W/g, character => `\\x${character.charCodeAt(0).toString(16)}`)
}
