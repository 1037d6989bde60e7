import assert from 'node:assert/strict'
import { test } from 'node:test'
import { forwardAuthRules } from './forward-auth.ts'
import type { DesiredProxyState } from './ingress-state.ts'
import { SharedConfigCollector } from './rule-helpers.ts'

const STATE: DesiredProxyState = {
  backends: [
    {
      serviceId: 'login',
      serviceName: 'login',
      route: {
        host: 'login.example',
        path: '/',
        port: 9000,
        protocol: 'h2c',
        tls: 'auto',
        redirect: true,
        middlewares: {},
      },
      addresses: ['10.0.0.9'],
    },
  ],
  certificates: new Map(),
  challenges: new Map(),
  acmeThumbprint: '',
  tlsAlpn: false,
  trustedProxies: [],
  proxyProtocol: [],
  cookieKey: '',
  secrets: new Map(),
  services: [
    { names: ['one_auth'], group: 'one', nameInGroup: 'auth', addresses: ['10.0.0.1'] },
    { names: ['one_web'], group: 'one', nameInGroup: 'web', addresses: [] },
    { names: ['two_auth', 'alias'], group: 'two', nameInGroup: 'auth', addresses: ['10.0.0.2'] },
    { names: ['two_web'], group: 'two', nameInGroup: 'web', addresses: [] },
    { names: ['two_gate'], group: 'two', nameInGroup: 'gate', addresses: ['10.0.0.3'] },
  ],
  faults: [],
}

/** Protocol, address and port of the auth service. */
function asked(address: string, serviceName: string): string {
  const shared = new SharedConfigCollector('/x')
  forwardAuthRules(
    { address, responseHeaders: [] },
    { serviceName, state: STATE, shared, number: 1, path: 'path', bufferBytes: 1 },
  )
  const [{ protocol = '', members: [{ port = 0, addresses = [] } = {}] = [] } = {}] = [...shared.authBackends.values()]
  return `${protocol} ${addresses.join()} ${port}`
}

test('the service that decides is found by the names that a stack file uses', () => {
  assert.equal(asked('http://auth:81/x', 'one_web'), 'http 10.0.0.1 81')
  assert.equal(asked('http://auth/', 'two_web'), 'http 10.0.0.2 80')
  assert.equal(asked('https://ALIAS/', 'web'), 'https 10.0.0.2 443')
  assert.equal(asked('http://gate/', 'one_web'), 'http 10.0.0.3 80')
  assert.equal(asked('http://[fd00::1]:8080/', 'web'), 'http fd00::1 8080')
  assert.equal(asked('https://login.example/', 'web'), 'h2c 10.0.0.9 9000')
})

test('a name of several stacks, or of none, closes the route', () => {
  for (const name of ['auth', 'unknown'])
    assert.throws(() => asked(`http://${name}/`, 'web'), { code: 'http-decider-unknown' }, name)
})
