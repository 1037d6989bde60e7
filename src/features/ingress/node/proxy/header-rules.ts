import type { Cors, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { quoted, quoteLogFormat, removeRequestHeaderRule } from './quote.ts'
import { stepLimitedRegex } from './rewrite-rules.ts'
import {
  varFoundCondition,
  directResponseRules,
  type ResponseRule,
  type StepContext,
  type StepRules,
} from './rule-helpers.ts'

export function requestHeaderRules({ headers }: StepOf<'requestHeaders'>): readonly string[] {
  return Object.entries(headers).flatMap(([name, value]) => [
    removeRequestHeaderRule(name),
    ...(value === '' ? [] : [`http-request set-header ${quoted(name)} ${quoteLogFormat(value)}`]),
  ])
}

export function responseHeaderRules({ headers, secureIf }: StepOf<'responseHeaders'>, context: StepContext): StepRules {
  const actions = Object.entries(headers).map(([name, value]) =>
    value === '' ? `del-header ${quoted(name)}` : `set-header ${quoted(name)} ${quoteLogFormat(value)}`,
  )
  if (secureIf === undefined) return { response: actions.map(action => [action]) }
  const secure = `txn.secure${context.number}`
  const signs = Object.entries(secureIf)
    .filter(([, value]) => value !== '')
    .map(([name, value]) => `{ req.fhdr(${name},1) -m str -- ${quoted(value)} }`)
  return {
    request: ['{ var(txn.scheme) -m str https }', ...signs].map(
      sign => `http-request set-var(${secure}) bool(true) if ${sign}`,
    ),
    response: actions.map(action => [action, varFoundCondition(secure)]),
  }
}

/** Rules that reject hosts outside the allow list, with status 500 as in Traefik. */
export function allowedHostRules(
  { hosts, headers }: StepOf<'allowedHosts'>,
  { shared }: StepContext,
): readonly string[] {
  return [
    'http-request set-var(txn.subject) req.fhdr(host)',
    ...headers
      .toReversed()
      .map(name => `http-request set-var(txn.subject) req.fhdr(${name},1) if { req.fhdr(${name},1) -m len gt 0 }`),
    ...directResponseRules(
      500,
      'This host is not allowed.',
      `!{ var(txn.subject) -m str -i -f ${shared.list('hosts', hosts)} }`,
    ),
  ]
}

/**
 * Rules that set the Host header to a task's address. HAProxy picks the server only after all rules, so the address
 * comes from the relay's map and may belong to another task of the route.
 */
export function taskHostRules({ shared }: StepContext): readonly string[] {
  const [address, port] = [1, 2].map(field => `%[var(txn.task),field(${field},/)]`)
  return [
    `http-request set-var(txn.task) be_name,map_str(${shared.folder}/relay.map)`,
    `http-request set-header Host ${address}:${port} if ${varFoundCondition('txn.task')}`,
    `http-request set-header Host [${address}]:${port} if { var(txn.task) -m sub : }`,
  ]
}

/** CORS rules: respond to preflight requests, and add the allowed origin to all responses. */
export function corsRules(cors: Cors, context: StepContext): StepRules {
  const [origin = '', preflight = ''] = ['origin', 'preflight'].map(name => `txn.${name}${context.number}`)
  const set = (name: string, words: readonly string[], condition?: string): readonly ResponseRule[] =>
    words.length === 0 ? [] : [[`set-header Access-Control-${name} ${quoteLogFormat(words.join(','))}`, condition]]
  const asked = [
    ['Methods', cors.methods, 'method'],
    ['Headers', cors.headers, 'headers'],
  ] as const
  const has = (header: string): string => `{ req.fhdr(${header},1) -m len gt 0 }`
  const isPreflight = `METH_OPTIONS ${has('origin')} ${has('access-control-request-method')}`
  return {
    request: [
      ...originRules(cors, origin, context),
      `http-request set-var(${preflight}) bool(true) if ${isPreflight}`,
      ...asked.flatMap(([, allowed, name]) => {
        const fetch = `req.fhdr(access-control-request-${name},1)`
        return allowed === 'asked'
          ? `http-request set-var(${preflight}_${name}) ${fetch} if ${varFoundCondition(preflight)}`
          : []
      }),
      `http-request return status 200 if ${varFoundCondition(preflight)}`,
    ],
    response: [
      [`set-header Access-Control-Allow-Origin %[var(${origin})]`, varFoundCondition(origin)],
      ...set('Allow-Credentials', cors.credentials ? ['true'] : []),
      ...set('Expose-Headers', cors.exposed),
      ...asked.flatMap(([kind, allowed, name]): readonly ResponseRule[] =>
        allowed === 'asked'
          ? [
              [
                `set-header Access-Control-Allow-${kind} %[var(${preflight}_${name})]`,
                varFoundCondition(`${preflight}_${name}`),
              ],
            ]
          : set(`Allow-${kind}`, allowed, varFoundCondition(preflight)),
      ),
      ...set('Max-Age', cors.maxAgeS === undefined ? [] : [String(cors.maxAgeS)], varFoundCondition(preflight)),
      ...(cors.vary ? varyRules(`!${varFoundCondition(preflight)} !{ res.hdr(vary) -m str -i origin }`) : []),
    ],
  }
}

/** Sets the variable to the value of `Access-Control-Allow-Origin`, if there is to be one. */
function originRules(cors: Cors, variable: string, { shared }: StepContext): readonly string[] {
  const origin = 'req.fhdr(origin,1)'
  const tests = [
    ...(cors.origins.length === 0 ? [] : [`-m str -f ${shared.list('origins', cors.origins)}`]),
    ...cors.originPatterns.map(pattern => `-m reg ${quoted(stepLimitedRegex(pattern))}`),
  ]
  return [
    ...(cors.anyOrigin ? [`http-request set-var(${variable}) ${cors.credentials ? origin : 'str(*)'}`] : []),
    ...tests.map(test => `http-request set-var(${variable}) ${origin} if { ${origin} ${test} }`),
  ]
}

function varyRules(isLacking: string): readonly ResponseRule[] {
  return [
    [String.raw`replace-header Vary '^(.+)$' '\1,Origin'`, `${isLacking} { res.fhdr_cnt(vary) eq 1 }`],
    ['add-header Vary Origin', isLacking],
  ]
}
