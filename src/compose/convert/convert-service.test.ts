import assert from 'node:assert/strict'
import { test } from 'node:test'
import { faultsOf, loadTexts } from '../../../test/support/stack-files.ts'
import { writeStack } from '../load/write-stack.ts'
import { convertStack } from './convert-stack.ts'

/** A stack file whose service has these lines, from line 4 on. */
const web = (...lines: readonly string[]): string =>
  ['services:', '  web:', '    image: web:1', ...lines.map(line => `    ${line}`), ''].join('\n')

/** The labels `shoal.http.*` by the rest of their names. */
async function labelsOf(...files: readonly string[]): Promise<Readonly<Record<string, string>>> {
  const texts = Object.fromEntries(files.map((text, at) => [`stack${at}.yaml`, text]))
  const model = await loadTexts(texts, { environment: { DOMAIN: 'a.example', SECURE: 'no' } })
  const [service] = convertStack({ stack: 's', model, isShoal: true }).request.Services ?? []
  const labels = Object.entries(service?.Labels ?? {}).filter(([name]) => name.startsWith('shoal.http.'))
  return Object.fromEntries(labels.map(([name, value]) => [name.slice('shoal.http.'.length), value]))
}

const EVERY_KEY = web(
  'x-shoal-http:',
  '  host: [a.example, b.example]',
  '  port: 8080',
  '  path: [/api, /login]',
  '  strip: /api',
  '  tls: true',
  '  redirect: false',
  '  www: drop',
  '  protocol: h2c',
  '  sticky: yes',
  '  weight: 90',
  '  auth: secret:users',
  '  forward-auth: http://sso:9091/verify',
  '  forward-auth-headers: [Remote-User, Remote-Email]',
  '  allow: [192.0.2.7, 10.0.0.0/8]',
  '  rate: 100/s',
  '  body: 1048576',
  '  cors: [https://a.example, https://b.example]',
  '  cors-credentials: yes',
  '  compress: true',
  '  redirect-paths: [/old /new, /docs/* /help/* permanent]',
  '  maintenance: Back at ten',
  '  routes: { hub: { path: /hub, port: 81, auth: "", headers: { X-Hub: 1 } } }',
  '  headers: { X-Version: 1.10, x-cached: false, Server: , X-Price: $$5 }',
  '  request-headers: { X-Tenant: 007 }',
)

test('x-shoal-http takes a host name or a list of them', async () => {
  assert.deepEqual(await labelsOf(web('ports: [80]', 'x-shoal-http: a.example')), { host: 'a.example' })
  assert.deepEqual(await labelsOf(web('ports: [80]', 'x-shoal-http: [a.example, b.example]')), {
    host: 'a.example,b.example',
  })
})

test('each key of x-shoal-http becomes its label', async () => {
  assert.deepEqual(await labelsOf(EVERY_KEY), {
    host: 'a.example,b.example',
    port: '8080',
    path: '/api,/login',
    strip: '/api',
    tls: 'auto',
    redirect: 'off',
    www: 'drop',
    protocol: 'h2c',
    sticky: 'true',
    weight: '90',
    auth: 'secret:users',
    'forward-auth': 'http://sso:9091/verify',
    'forward-auth-headers': 'Remote-User,Remote-Email',
    allow: '192.0.2.7,10.0.0.0/8',
    rate: '100/s',
    body: '1048576',
    cors: 'https://a.example,https://b.example',
    'cors-credentials': 'true',
    compress: 'true',
    'redirect-paths': '/old /new,/docs/* /help/* permanent',
    maintenance: 'Back at ten',
    'routes.hub.path': '/hub',
    'routes.hub.port': '81',
    'routes.hub.auth': '',
    'routes.hub.headers.X-Hub': '1',
    'headers.X-Version': '1.10',
    'headers.x-cached': 'false',
    'headers.Server': '',
    'headers.X-Price': '$5',
    'request-headers.X-Tenant': '007',
  })
})

test('x-shoal-http takes variables', async () => {
  const text = web('x-shoal-http: { host: "${DOMAIN}", port: "${PORT:-80}", tls: "${SECURE}" }')
  assert.deepEqual(await labelsOf(text), { host: 'a.example', port: '80', tls: 'off' })
})

test('the canonical file keeps x-shoal-http, and stays a version 3 file', async () => {
  const model = await loadTexts({ 'stack.yaml': EVERY_KEY })
  assert.equal(model.dialect, 'stack')
  assert.deepEqual(await labelsOf(writeStack(model)), await labelsOf(EVERY_KEY))
})

test('a later file replaces lists of x-shoal-http, and keeps the other keys', async () => {
  const first = web('x-shoal-http: { host: a.example, port: 80, allow: 10.0.0.0/8, headers: { A: a } }')
  const second = web('x-shoal-http: { allow: [10.1.0.0/16], headers: { B: b } }')
  assert.deepEqual(await labelsOf(first, second, web('x-shoal-http: b.example')), {
    host: 'b.example',
    port: '80',
    allow: '10.1.0.0/16',
    'headers.A': 'a',
    'headers.B': 'b',
  })
})

test('unknown and misplaced keys of x-shoal-http are refused with their place', async () => {
  const cases = [
    [['x-shoal-http:', '  prot: 80'], /^stack\.yaml:5:7: services\.web\.x-shoal-http\.prot: there is no such key; did/],
    [['x-shoal-http:', '  x-frame-options: DENY'], /^stack\.yaml:5:7: .*headers go under "headers"/],
    [['x-shoal-http: true'], /^stack\.yaml:4:19: .*a host name, a list of them or a mapping must stand here/],
    [['x-shoal-http: { port: [80] }'], /x-shoal-http\.port: a text or number must stand here, not a list/],
    [['deploy:', '  x-shoal-http: a.example'], /^stack\.yaml:5:7: .*it is a key of the service/],
  ] as const
  for (const [lines, expected] of cases) assert.match(await faultsOf({ 'stack.yaml': web(...lines) }), expected)
})

test('a setting in both x-shoal-http and deploy.labels is refused with both places', async () => {
  const both = (label: string): string =>
    web('x-shoal-http:', '  host: a.example', '  headers: { Server: a }', 'deploy:', `  labels: [${label}]`)
  assert.equal(
    await faultsOf({ 'stack.yaml': both('shoal.http=b.example') }),
    'stack.yaml:5:7: services.web.x-shoal-http.host: deploy.labels has shoal.http too (stack.yaml:8); leave one of ' +
      'them out',
  )
  assert.match(await faultsOf({ 'stack.yaml': both('shoal.http.headers.server=b') }), /:6:18: .*headers\.server too/)
  assert.equal((await labelsOf(both('shoal.http.port=80')))['port'], '80')
})

test('invalid and missing values of x-shoal-http are refused with their place', async () => {
  const cases = [
    ['  port: http', /^stack0\.yaml:6:7: services\.web\.x-shoal-http\.port: "http" is not a port/],
    ['  tls: off', /^stack0\.yaml:4:5: services\.web\.x-shoal-http: the key port is missing/],
  ] as const
  for (const [line, message] of cases)
    await assert.rejects(labelsOf(web('x-shoal-http:', '  host: a.example', line)), { message })
  await assert.rejects(labelsOf(web('x-shoal-http: {}')), /the key host is missing/)
  await assert.rejects(labelsOf(web('x-shoal-http: { host: a.example, port: 80, allow: [] }')), /allow: "" is not/)
})

test("Docker's managers get no labels of x-shoal-http, and the user a warning", async () => {
  const model = await loadTexts({ 'stack.yaml': web('x-shoal-http: a.example') })
  const { request, warnings } = convertStack({ stack: 's', model, isShoal: false })
  assert.equal(request.Services?.[0]?.Labels?.['shoal.http.host'], undefined)
  assert.match(warnings.join(), /^stack\.yaml:4:5: services\.web\.x-shoal-http has no effect/)
})
