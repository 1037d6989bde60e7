import type { StepOf } from '../../../../api/swarm/http/http-step.ts'
import { normalPath } from '../../../../api/swarm/http/normal-path.ts'
import { rewriteRules } from './pattern-rules.ts'
import { escapedFormat, quoted, quotedFormat } from './quote.ts'
import { isSet, type StepContext } from './step-rules.ts'

const IS_CHANGED = isSet('txn.result')
/** Without `/api`, `/api../x` would leave the folder that the task serves. */
const SET_PATH: readonly string[] = [
  `http-request set-path '/%[var(txn.result),regsub(^/,)]' if ${IS_CHANGED}`,
  String.raw`http-request deny status 400 if ${IS_CHANGED} { path -m reg -i '/(\.|%2e){1,2}(/|$)' }`,
]
const TELL_PREFIX = `http-request add-header X-Forwarded-Prefix %[var(txn.prefix)] if ${IS_CHANGED}`
const TELL_PATH = 'http-request add-header X-Replaced-Path %[path]'
/** Sets `txn.result` to the path without the prefix in `txn.prefix`. A path has no space. */
const CUT_PREFIX: readonly string[] = [
  `http-request set-var-fmt(txn.result) '%[var(txn.prefix)] %[path]' if ${IS_CHANGED}`,
  String.raw`http-request set-var(txn.result) 'var(txn.result),regsub("^(\S*)\x20\1",)' if ${IS_CHANGED}`,
  TELL_PREFIX,
  ...SET_PATH,
]

/** What follows the prefix stays as it was sent. */
export function stripRules({ prefixes }: StepOf<'strip'>, { path, parts }: StepContext): readonly string[] {
  // A map finds the longest prefix. That is the first, once those behind a shorter one are left out.
  const reachable: string[] = []
  for (const prefix of prefixes.map(normalPath))
    if (!reachable.some(shorter => prefix.startsWith(shorter))) reachable.push(prefix)
  const find = `map_beg(${parts.list(
    'strip',
    reachable.map(prefix => `${prefix} ${prefix}`),
  )})`
  const has = (fetch: string): string => `{ ${fetch},${find} -m found }`
  return [
    ...(path === 'path' ? [] : [`http-request set-path %[${path}] if ${has(path)} !${has('path')}`]),
    'http-request unset-var(txn.result)',
    `http-request set-var(txn.result) path,${find}`,
    `http-request set-var(txn.prefix) var(txn.result) if ${IS_CHANGED}`,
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
        `http-request set-var(txn.prefix) var(txn.result) if !${isSet('txn.prefix')} { var(txn.result) -m len gt 0 }`,
      ]
    }),
    'http-request unset-var(txn.result)',
    'http-request set-var(txn.result) var(txn.prefix)',
    ...CUT_PREFIX,
  ]
}

export function addRules({ prefix }: StepOf<'add'>): readonly string[] {
  return [`http-request set-path ${quoted(`${escapedFormat(prefix.replace(/\/+$/, ''))}%[path]`)}`]
}

export function replacePathRules({ path }: StepOf<'replacePath'>): readonly string[] {
  return [TELL_PATH, `http-request set-path ${quotedFormat(path)}`]
}

export function replaceRegexRules({ rewrite }: StepOf<'replacePathRegex'>, context: StepContext): readonly string[] {
  return [
    'http-request set-var(txn.subject) path',
    ...rewriteRules(rewrite, context.bufferBytes),
    `${TELL_PATH} if ${IS_CHANGED}`,
    ...SET_PATH,
  ]
}
