/** Stacks made for this test: the same middlewares in several orders, which published stacks seldom show. */
import {
  DECIDER_URL,
  enabled,
  hostRule,
  LOGINS,
  ORIGINS,
  secureRouter,
  SESSIONS,
  USER,
  WEB,
  type Stack,
} from './stacks.ts'

const MIDDLEWARES: Readonly<Record<string, readonly string[]>> = {
  strip: ['stripprefix.prefixes=/app,/other/'],
  add: ['addprefix.prefix=/v1'],
  ask: [`forwardauth.address=${DECIDER_URL}`, 'forwardauth.authResponseHeaders=Remote-User,Remote-Groups'],
  login: [`basicauth.users=${USER}`, 'basicauth.realm=staff', 'basicauth.removeheader=true'],
  session: ['headers.customrequestheaders.X-Session=ada', 'headers.customrequestheaders.Referer='],
  mark: ['headers.customresponseheaders.X-Mark=1', 'headers.customresponseheaders.Server=', 'headers.framedeny=true'],
  cors: ['headers.accesscontrolalloworiginlist=*', 'headers.accesscontrolallowmethods=GET,PUT'],
  moved: ['redirectregex.regex=^https://([^/]+)/old/(.*)', 'redirectregex.replacement=https://${1}/new/${2}'],
  inside: ['ipallowlist.sourcerange=127.0.0.0/8'],
  outside: ['ipallowlist.sourcerange=192.0.2.0/24'],
  small: ['buffering.maxrequestbodybytes=100000'],
  zip: ['compress=true'],
}

const ORDERS = [
  'strip ask',
  'ask strip add',
  'session ask mark',
  'mark ask session',
  'cors login',
  'login cors zip',
  'add strip inside moved',
  'mark strip moved',
  'mark outside',
  'small mark',
]

export const ORDERED_STACKS: readonly Stack[] = ORDERS.map(order => {
  const names = order.split(' ')
  const name = names.join('-')
  const labels = enabled(
    secureRouter(name, hostRule(`${name}.test`), 8000),
    `routers.${name}.middlewares=${names.join()}`,
    ...names.flatMap(each => (MIDDLEWARES[each] ?? []).map(option => `middlewares.${each}.${option}`)),
  )
  return {
    name: order,
    hosts: [`${name}.test`],
    paths: ['/app', '/app/admin', '/admin', '/other/page', '/old/page', '/app/old/page'],
    entryPoints: WEB,
    headers: [
      ...(names.includes('ask') ? SESSIONS : []),
      ...(names.includes('login') ? LOGINS : []),
      ...(names.includes('cors') ? ORIGINS : []),
    ],
    services: { [name]: labels },
  }
})
