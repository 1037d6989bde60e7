import type { StickyCookie } from '../../../../api/swarm/http/http-route.ts'
import type { HttpStep, Maintenance, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { limitsOrDefaults } from '../../../../api/swarm/http/proxy-limits.ts'
import { CLIENT_IP_EXPRESSION } from './access-log.ts'
import { loginRules } from './basic-auth.ts'
import { forwardAuthRules } from './forward-auth.ts'
import { allowedHostRules, corsRules, requestHeaderRules, responseHeaderRules, taskHostRules } from './header-rules.ts'
import type { DesiredProxyState } from './ingress-state.ts'
import { bodyFilter, bodySizeLimitRules, isLimitStep, limiterRules, limiterTable } from './limit-rules.ts'
import { quoted, removeRequestHeaderRule } from './quote.ts'
import {
  addPrefixRules,
  pathRedirectRules,
  redirectToHttps,
  regexRedirectRules,
  replacePathRules,
  replaceRegexRules,
  stripPrefixRules,
  stripRegexRules,
  wwwRules,
} from './rewrite-rules.ts'
import type { RouteGroup } from './route-groups.ts'
import {
  directResponseRules,
  RETRY_LATER,
  type SharedConfigCollector,
  type StepContext,
  type StepRules,
} from './rule-helpers.ts'

const PATH_CHANGING_STEPS: readonly HttpStep['kind'][] = [
  'strip',
  'stripRegex',
  'add',
  'replacePath',
  'replacePathRegex',
]

/**
 * Renders a route's middlewares (steps) as backend rules. `txn.step` records how far a request got, and so which
 * middlewares apply to its response.
 * @throws ShoalError if a rule cannot be rendered
 */
export function middlewareRules(
  group: RouteGroup,
  state: DesiredProxyState,
  shared: SharedConfigCollector,
): readonly string[] {
  const { steps, serviceName } = group
  const { sticky } = group.route.middlewares
  const bufferBytes = limitsOrDefaults(state.limits).headerBytes
  const rules = steps.map((step, at) => {
    const before = steps.slice(0, at)
    const path = before.some(({ kind }) => PATH_CHANGING_STEPS.includes(kind)) ? 'path' : 'var(txn.path)'
    const context = {
      number: at + 1,
      path,
      serviceName,
      state,
      shared,
      bufferBytes,
      verify: group.route.transport?.verify,
    }
    const made = isLimitStep(step)
      ? limiterRules(step, before.filter(isLimitStep).length)
      : rulesOfMiddleware(step, context)
    const { request = [], response = [] } = 'length' in made ? { request: made } : made
    const isReached = `{ var(txn.step) -m int ge ${context.number} }`
    return {
      request: [
        ...(response.length === 0 ? [] : [`http-request set-var(txn.step) int(${context.number})`]),
        ...request,
      ],
      response: response.map(([action, also = '']) =>
        `http-after-response ${action} if ${isReached} ${also}`.trimEnd(),
      ),
    }
  })
  return [
    ...limiterTable(steps.filter(isLimitStep)),
    ...bodyFilter(steps.filter(step => step.kind === 'bodyMax')),
    ...compressionRules(steps.filter(step => step.kind === 'compress')),
    ...(needsNormalPath(steps) ? ['http-request set-path %[var(txn.path)]'] : []),
    ...rules.flatMap(({ request }) => request),
    ...rules.toReversed().flatMap(({ response }) => response),
    ...(sticky === undefined ? [] : stickyCookieRules(sticky, state)),
  ]
}

/**
 * Whether tasks get the normalized path instead of the original. Needed if a middleware decides by the path, since the
 * middleware and the task must then see the same path.
 */
function needsNormalPath(steps: readonly HttpStep[]): boolean {
  const first = steps.findIndex(({ kind }) => PATH_CHANGING_STEPS.includes(kind))
  return steps.some(
    ({ kind }, at) =>
      ['forwardAuth', 'stripRegex', 'replacePathRegex'].includes(kind) ||
      (kind === 'redirectRegex' && first !== -1 && first < at),
  )
}

function rulesOfMiddleware(
  step: Exclude<HttpStep, StepOf<'rate' | 'inFlight'>>,
  context: StepContext,
): StepRules | readonly string[] {
  switch (step.kind) {
    case 'allow':
      return directResponseRules(
        step.status ?? 403,
        'This address may not enter.',
        `!${clientIpCondition(step.addresses, context.shared)}`,
      )
    case 'allowedHosts':
      return allowedHostRules(step, context)
    case 'bodyMax':
      return bodySizeLimitRules(step, context.number)
    case 'auth':
      return authRules(step, context)
    case 'forwardAuth':
      return forwardAuthRules(step, context)
    case 'maintenance':
      return maintenanceRules(step, context.shared)
    case 'www':
      return wwwRules(step)
    case 'redirectScheme':
      return redirectToHttps(step.permanent, '{ var(txn.scheme) -m str http }')
    case 'redirectRegex':
      return regexRedirectRules(step, context)
    case 'redirectPaths':
      return pathRedirectRules(step, context)
    case 'strip':
      return stripPrefixRules(step, context)
    case 'stripRegex':
      return stripRegexRules(step, context)
    case 'add':
      return addPrefixRules(step)
    case 'replacePath':
      return replacePathRules(step)
    case 'replacePathRegex':
      return replaceRegexRules(step, context)
    case 'requestHeaders':
      return requestHeaderRules(step)
    case 'responseHeaders':
      return responseHeaderRules(step, context)
    case 'taskHost':
      return taskHostRules(context)
    case 'cors':
      return corsRules(step, context)
    case 'compress':
      return []
  }
}

function clientIpCondition(addresses: readonly string[], shared: SharedConfigCollector): string {
  return `{ ${CLIENT_IP_EXPRESSION} -f ${shared.list('allow', addresses)} }`
}

function authRules({ users, realm, userHeader }: StepOf<'auth'>, { state, shared }: StepContext): readonly string[] {
  return [
    ...loginRules(users, state, shared, realm),
    ...(userHeader === undefined
      ? []
      : [removeRequestHeaderRule(userHeader), `http-request set-header ${quoted(userHeader)} %[http_auth_user]`]),
  ]
}

function maintenanceRules({ text, except }: Maintenance, shared: SharedConfigCollector): readonly string[] {
  const type = quoted(`text/${text.startsWith('<') ? 'html' : 'plain'}; charset=utf-8`)
  return [
    `http-request return status 503 content-type ${type} file ${shared.list('page', [text])} ` +
      'hdr Retry-After 60 hdr Cache-Control no-store ' +
      (except.length === 0 ? 'if TRUE' : `unless ${clientIpCondition(except, shared)}`),
  ]
}

/** Rules for gzip compression. HAProxy compresses after all other rules, and only responses from tasks. */
function compressionRules(steps: readonly StepOf<'compress'>[]): readonly string[] {
  if (steps.length === 0) return []
  const types = new Set(steps.flatMap(step => step.types))
  return ['filter compression', 'compression algo gzip', ...[...types].map(type => `compression type ${quoted(type)}`)]
}

/** Rules for sticky sessions. The cookie is a digest of the task's address, so no stick table is needed. */
function stickyCookieRules(cookie: StickyCookie, { cookieKey }: DesiredProxyState): readonly string[] {
  const { name, secure, httpOnly, attributes = [] } = cookie
  const flags = [...(secure ? ['secure'] : []), ...(httpOnly ? ['httponly'] : [])]
  const options = [...flags, ...attributes.map(attribute => `attr ${quoted(attribute)}`)]
  return [
    ['cookie', quoted(name), 'insert indirect nocache dynamic', ...options].join(' '),
    `dynamic-cookie-key ${quoted(cookieKey)}`,
  ]
}

/**
 * Rules that return 503 for a route whose real rules are invalid. Fails closed, since those may protect the service.
 */
export const FAIL_CLOSED_RULES: readonly string[] = directResponseRules(
  503,
  'This address cannot be served as its settings say.',
  'TRUE',
  RETRY_LATER,
)
