import { isDeepStrictEqual } from 'node:util'
import type { HttpMiddlewares, StickyCookie } from './http-route.ts'
import type { Cors, ForwardAuth, HeaderValues, HttpStep, Maintenance, PathRedirect, Rate, Users } from './http-step.ts'

/**
 * The middleware settings of the `shoal.http.*` labels. Labels are unordered, so ORDER decides the order of the steps.
 */
export interface OwnSettings {
  readonly www?: 'add' | 'drop'
  readonly responseHeaders?: HeaderValues
  readonly allow?: readonly string[]
  readonly cors?: Cors
  readonly maintenance?: Maintenance
  readonly rate?: Rate
  readonly bodyMax?: number
  readonly redirects?: readonly PathRedirect[]
  readonly auth?: Users
  readonly forwardAuth?: ForwardAuth
  readonly strip?: readonly string[]
  readonly requestHeaders?: HeaderValues
  readonly compress?: readonly string[]
  readonly sticky?: StickyCookie
  readonly weight?: number
}

/**
 * Response headers come first, so that refusals have them too. CORS comes before the logins, as browsers send a
 * preflight request without credentials.
 */
const ORDER: readonly HttpStep['kind'][] = [
  ...(['responseHeaders', 'allow', 'cors', 'maintenance', 'rate', 'bodyMax', 'redirectPaths'] as const),
  ...(['auth', 'forwardAuth', 'strip', 'requestHeaders', 'compress'] as const),
]
const PROTECTING_STEPS: readonly HttpStep['kind'][] = ['allow', 'rate', 'bodyMax', 'auth', 'forwardAuth']

export function ownMiddlewares(settings: OwnSettings): HttpMiddlewares {
  const { www, sticky, weight } = settings
  // A `www` route only redirects, so no other step applies to it.
  const steps: readonly HttpStep[] = www === undefined ? ordered(stepsOf(settings)) : [{ kind: 'www', change: www }]
  return {
    ...(steps.length === 0 ? {} : { steps }),
    ...(sticky === undefined ? {} : { sticky }),
    ...(weight === undefined ? {} : { weight }),
  }
}

function stepsOf(settings: OwnSettings): readonly HttpStep[] {
  const step = <T>(value: T | undefined, make: (value: T) => HttpStep): readonly HttpStep[] =>
    value === undefined ? [] : [make(value)]
  return [
    ...step(settings.responseHeaders, headers => ({ kind: 'responseHeaders', headers })),
    ...step(settings.allow, addresses => ({ kind: 'allow', addresses })),
    ...step(settings.cors, cors => ({ kind: 'cors', ...cors })),
    ...step(settings.maintenance, maintenance => ({ kind: 'maintenance', ...maintenance })),
    ...step(settings.rate, rate => ({ kind: 'rate', ...rate })),
    ...step(settings.bodyMax, bytes => ({ kind: 'bodyMax', bytes })),
    ...step(settings.redirects, redirects => ({ kind: 'redirectPaths', redirects })),
    ...step(settings.auth, users => ({ kind: 'auth', users })),
    ...step(settings.forwardAuth, forwardAuth => ({ kind: 'forwardAuth', ...forwardAuth })),
    ...step(settings.strip, prefixes => ({ kind: 'strip', prefixes })),
    ...step(settings.requestHeaders, headers => ({ kind: 'requestHeaders', headers })),
    ...step(settings.compress, types => ({ kind: 'compress', types })),
  ]
}

function ordered(steps: readonly HttpStep[]): readonly HttpStep[] {
  return steps.toSorted((a, b) => ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind))
}

/**
 * The steps of a route that several services share, which requires `shoal.http.*` labels. The protections of all
 * services apply, with the strictest rate limit. All other steps come from the first service.
 */
export function sharedSteps([first, ...others]: readonly HttpMiddlewares[]): readonly HttpStep[] {
  const steps = [...(first?.steps ?? [])]
  if (others.length === 0) return steps
  for (const step of others.flatMap(({ steps = [] }) => steps))
    if (PROTECTING_STEPS.includes(step.kind) && !steps.some(known => isDeepStrictEqual(known, step))) steps.push(step)
  const [strictest] = steps
    .filter(step => step.kind === 'rate')
    .sort((a, b) => a.requests / a.periodMs - b.requests / b.periodMs)
  return ordered(steps.filter(step => step.kind !== 'rate' || step === strictest))
}
