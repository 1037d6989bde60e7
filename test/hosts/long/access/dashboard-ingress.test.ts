/** The dashboard behind the HTTP ingress: three managers, and a worker through which all requests come. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import type { WebSocket } from 'ws'
import type { AuditEntry } from '../../../../src/api/dashboard/access.ts'
import { DASHBOARD_PORT } from '../../../../src/api/swarm/http/dashboard-route.ts'
import { ingressPaths } from '../../../../src/features/ingress/node/local-ingress.ts'
import { AcmeServer } from '../../../support/acme-server.ts'
import { launchBrowser, PHONE, Visitor } from '../../../support/browser.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { LAB_ADDRESS } from '../../../support/channel-servers.ts'
import { shoalOk } from '../../../support/dashboard-lab.ts'
import { dispose } from '../../../support/dispose.ts'
import { forwardPort } from '../../../support/forward-port.ts'
import { ask, openSocket, type GateAnswer, type GateCall } from '../../../support/gate-client.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOST = 'shoal.example.test'
const WORKER = 4
const LIMIT_MS = 60_000
let lab: Lab
let authority: AcmeServer
let way: Awaited<ReturnType<typeof forwardPort>>
let ca: string
before(async () => {
  authority = await AcmeServer.create({ refused: ['refused.example.test'] })
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoaldashingress', 4)
  await authority.start(lab, WORKER)
  ca = readFileSync(authority.rootPath, 'utf8')
  await lab.form(4, 3)
  way = await forwardPort(lab, WORKER, 443)
})
after(async () => {
  way[Symbol.dispose]()
  await dispose(authority, lab)
})

const shoal = async (...args: readonly string[]): Promise<string> => shoalOk(lab, 1, ...args)
const call = async (path: string, { headers, ...options }: GateCall = {}): Promise<GateAnswer> =>
  ask(`https://127.0.0.1:${way.port}`, path, {
    ca,
    servername: HOST,
    ...options,
    headers: { host: HOST, ...(headers as object) },
  })
const answers = async (status: number, path: string, options: GateCall = {}): Promise<GateAnswer> =>
  eventually(`status ${status} for ${path}`, LIMIT_MS, async () => {
    const answer = await call(path, options)
    assert.equal(answer.status, status, answer.text)
    return answer
  })

async function signIn(role: string, headers = {}): Promise<string> {
  const link = new URL(await shoal('dashboard', 'invite', 'ada', '--role', role))
  assert.equal(link.origin, `https://${HOST}`)
  const { text } = await answers(200, '/shoal/session', { body: { Token: link.hash.slice(1) }, headers })
  return (JSON.parse(text) as { readonly Key: string }).Key
}

async function openLive(key: string, origin = `https://${HOST}`): Promise<WebSocket> {
  const options = { ca, servername: HOST, headers: { host: HOST }, origin, key }
  return openSocket(`https://127.0.0.1:${way.port}`, '/shoal/live', options)
}

/** Waits for an answer of plain HTTP, with its headers. */
async function plain(host: string, pattern: RegExp, ...flags: readonly string[]): Promise<void> {
  await eventually(`${String(pattern)} by plain HTTP`, LIMIT_MS, async () => {
    const { stdout } = await lab.lab(
      'client',
      'curl',
      '-si',
      '-m',
      '5',
      '-H',
      `Host: ${host}`,
      ...flags,
      `http://10.99.0.${WORKER}/`,
    )
    assert.doesNotMatch(stdout, /app\.js/)
    assert.match(stdout, pattern)
    return true
  })
}

test('the setting is refused without the ingress or a certificate, and for what is no single name', async () => {
  await assert.rejects(shoal('dashboard', 'invite', 'ada'), /swarm update --dashboard HOST/)
  await assert.rejects(shoal('swarm', 'update', '--dashboard', HOST), /needs the HTTP ingress/)
  await assert.rejects(shoal('swarm', 'update', '--dashboard', HOST, '--http-ingress', 'true'), /needs a certificate/)
  await assert.rejects(
    shoal('swarm', 'update', '--dashboard', '*.example.test'),
    /--dashboard: .* is not one host name/,
  )
})

test('plain HTTP never gets the dashboard, neither before its certificate nor from a load balancer', async () => {
  await shoal('swarm', 'update', '--acme-directory', authority.directory, '--dashboard', 'refused.example.test')
  await plain('refused.example.test', /^HTTP\/1.1 503[^]*HTTPS only/)
  await shoal('swarm', 'update', '--dashboard', ' https://Shoal.Example.test/ ')
  await plain(HOST, /^HTTP\/1.1 308[^]*location: https:\/\/shoal\.example\.test\//)
  await shoal('swarm', 'update', '--http-trusted-proxies', LAB_ADDRESS)
  await plain(HOST, /^HTTP\/1.1 503[^]*HTTPS only/, '-H', 'X-Forwarded-Proto: https')
  await shoal('swarm', 'update', '--http-trusted-proxies', '')
  await plain(HOST, /^HTTP\/1.1 308/, '-H', 'X-Forwarded-Proto: https')
  assert.match(await shoal('ingress', 'ls'), /^shoal\.example\.test +\/ +shoal\.dashboard +3\/3 +auto +ready$/m)
  await eventually('a check without faults', LIMIT_MS, async () => shoal('ingress', 'check', HOST))
})

test('invitations, roles and origins hold, and the audit log has the real client', async () => {
  const page = await call('/')
  assert.match(String(page.headers['content-security-policy']), /default-src 'none'/)
  const key = await signIn('viewer', { 'x-real-ip': '192.0.2.1', 'x-forwarded-for': '192.0.2.1' })
  const statusOf = async (path: string, options: GateCall): Promise<number> => (await call(path, options)).status
  assert.equal(await statusOf('/nodes', { key }), 200)
  assert.equal(await statusOf('/nodes', { headers: { cookie: `key=${key}` } }), 401)
  assert.equal(await statusOf('/swarm', { key }), 403)
  for (const origin of [`http://${HOST}`, 'https://app.example.test']) {
    assert.equal(await statusOf('/nodes', { key, headers: { origin } }), 403)
    await assert.rejects(openLive(key, origin), /403/)
  }
  const entries = JSON.parse((await call('/shoal/audit', { key: await signIn('admin') })).text) as AuditEntry[]
  const signIns = entries.filter(({ Action }) => Action === 'dashboard sign-in')
  assert.deepEqual([...new Set(signIns.map(entry => entry.Object))], [LAB_ADDRESS])
  const closed = once(await openLive(key), 'close')
  await shoal('dashboard', 'invite', '--revoke-all')
  await closed
  await answers(401, '/nodes', { key })
})

test('no service gets a path of its name, and neither a task nor a host reaches the way to the managers', async () => {
  const create = async (host: string): Promise<string> =>
    shoal(
      'service',
      'create',
      '--no-resolve-image',
      '--init',
      '--name',
      'web',
      '--constraint',
      'node.hostname==h4',
      ...['--label', `shoal.http=${host}`, '--label', 'shoal.http.path=/web', '--label', 'shoal.http.port=80'],
      ...['busybox', 'httpd', '-f'],
    )
  await assert.rejects(create(HOST), /is the host name of the dashboard/)
  await create('app.example.test')
  await assert.rejects(
    shoal('swarm', 'update', '--dashboard', 'app.example.test'),
    /service web has app\.example\.test/,
  )
  const id = await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', 'ingress')
  const inProxy = async (...command: readonly string[]): Promise<string> => {
    const netns = ingressPaths(`${lab.folder}/h${WORKER}/exec`).netnsOf(id)
    return (await lab.lab('exec', String(WORKER), 'nsenter', `--net=${netns}`, ...command)).stdout
  }
  const addresses = (await inProxy('ip', '-4', '-o', 'addr')).match(/(?<=inet )[\d.]+/g) ?? []
  const connects = async (address: string, port: number): Promise<boolean> =>
    (await lab.docker(1, 'exec', 'web.1', 'sh', '-c', `nc -w 2 ${address} ${port} </dev/null`)).status === 0
  const hostAddress = `10.99.0.${WORKER}`
  assert.ok(await connects(hostAddress, 443), 'the task reaches the proxy as any client does')
  assert.notDeepEqual(addresses, [])
  for (const address of [hostAddress, ...addresses])
    assert.equal(await connects(address, DASHBOARD_PORT), false, address)
  assert.match(
    await inProxy('ss', '-Hltn', `sport = ${DASHBOARD_PORT}`),
    /^LISTEN +\d+ +\d+ +127\.0\.0\.1:\d+ +\S+\s*$/,
  )
  const live = await openLive(await signIn('viewer'))
  const { stdout } = await lab.lab('exec', String(WORKER), 'ss', '-Htan')
  live.terminate()
  assert.doesNotMatch(stdout, new RegExp(`:${DASHBOARD_PORT}\\b`))
  const peers = stdout.match(/(?<=^ESTAB .* 10\.99\.0\.[123]:)\d+/gm) ?? []
  assert.deepEqual([...new Set(peers)], ['2377'], "only the port of the cluster's mutual TLS")
})

test('one client cannot flood the managers', async () => {
  const flood = [
    '-s',
    '-Z',
    '--parallel-max',
    '50',
    '--cacert',
    authority.rootPath,
    '-o',
    '/dev/null',
    '-w',
    '%{http_code}\n',
  ]
  const resolve = ['--resolve', `${HOST}:443:10.99.0.${WORKER}`]
  await eventually('a refusal', LIMIT_MS, async () => {
    const { stdout } = await lab.lab('exec', '1', 'curl', ...flood, ...resolve, `https://${HOST}/icon.svg?[1-1000]`)
    return /^429$/m.exec(stdout) ?? undefined
  })
  assert.equal((await call('/')).status, 200, 'another client')
})

test('a page with a terminal works, and goes on when its manager is lost, even without a leader', async () => {
  const rules = `--host-resolver-rules=MAP ${HOST} 127.0.0.1:${way.port}`
  await using browser = await launchBrowser(rules, '--ignore-certificate-errors')
  await using visitor = await Visitor.open(browser, await shoal('dashboard', 'invite', 'ada', '--role', 'admin'), PHONE)
  await visitor.sees(/running on 4 nodes/)
  await visitor.go('task/web.1')
  await visitor.sees(/running for .* on h4/)
  await visitor.press('Terminal')
  const screen = visitor.page.frameLocator('iframe').locator('.xterm-rows')
  await screen.getByText('#').waitFor()
  await visitor.page.keyboard.type('echo $((6 * 7))x\n')
  await screen.getByText('42x').waitFor()
  await visitor.go('')
  const serving = async (hosts: string): Promise<string> => {
    const pattern = new RegExp(`Live from h([${hosts}])`)
    return pattern.exec(await visitor.sees(pattern))?.[1] ?? ''
  }
  const first = await serving('123')
  await lab.lab('cut', first)
  const second = await serving('123'.replace(first, ''))
  await lab.lab('kill', second)
  const last = '123'.replace(first, '').replace(second, '')
  await visitor.page.reload()
  await visitor.sees(/ada, admin/)
  const key = await visitor.page.evaluate<string>('JSON.parse(sessionStorage["shoal.session"]).Key')
  assert.match((await answers(200, '/info', { key })).text, new RegExp(`"Name":"h${last}"`))
  await lab.lab('stop', last)
  assert.match((await answers(503, '/')).text, /No manager of the cluster answers/)
  await lab.lab('mend', first)
  await Promise.all([second, last].map(async host => lab.start(Number(host))))
  await serving('123')
  assert.deepEqual([visitor.faults, await visitor.page.context().cookies()], [[], []])
})

test('a certificate in a secret serves it too, and turning it off ends open pages', async () => {
  const own = certificatePair(HOST)
  await eventually('a leader', LIMIT_MS, async () => shoal('swarm', 'update', '--task-history-limit', '4'))
  await lab.dockerWith({ input: own }, 1, 'secret', 'create', 'own', '-')
  await shoal('swarm', 'update', '--dashboard-secret', 'own')
  ca = own
  const closed = once(await openLive(await signIn('viewer')), 'close')
  await assert.rejects(shoal('secret', 'rm', 'own'), /in use as the certificate of the dashboard/)
  await shoal('swarm', 'update', '--dashboard', '')
  await closed
  await plain(HOST, /^HTTP\/1.1 404/)
})
