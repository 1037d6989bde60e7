/**
 * Any labels and secrets that the managers accept give a configuration that HAProxy loads as it is, and leave the
 * answers of other services as they were. `HTTP_LABEL_ROUNDS=400` runs that many rounds of 25 services, from `SEED`.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect } from 'node:tls'
import type { DesiredProxyState } from '../../../../src/features/ingress/node/proxy/ingress-state.ts'
import { renderProxyConfig } from '../../../../src/features/ingress/node/proxy/proxy-config.ts'
import type { Labels } from '../../../../src/api/swarm/labels/label-values.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { AnyLabels } from '../../../support/any-labels.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { DecidingTask, EchoTask, LoopbackProxy, writeConfig } from '../../../support/loopback-proxy.ts'
import { RoutedCluster } from '../../../support/routed-cluster.ts'

const FIRST_SEED = Number(process.env['SEED'] ?? 1)
const ROUNDS = Number(process.env['HTTP_LABEL_ROUNDS'] ?? 8)
const SERVICES = 25
/** Managers warn of these, or the next service may mend them. */
const OWN_FAULTS = /^any\d+: \S+ is closed: (?:no user of this route|.*no service with a route)/
const LOGIN = { authorization: `Basic ${Buffer.from('ann:secret').toString('base64')}` }
const SECURE_HOSTS = ['shop.test', 'one.tenants.test']
const PROBES: readonly (readonly [url: string, headers: object, status: number])[] = [
  ['http://shop.test/app/x?a=%2b', {}, 308],
  ['https://shop.test/app/x', { cookie: 'c'.repeat(10_000) }, 200],
  ['https://one.tenants.test/', {}, 200],
  ['http://login.test/', {}, 401],
  ['http://login.test/', LOGIN, 200],
  ['http://asks.test/', {}, 302],
  ['http://asks.test/', { 'x-token': 'ann' }, 200],
  ['http://far.test/', {}, 403],
  ['http://none.test/', {}, 404],
]

const withoutKey = (pem: string): string => pem.replace(/-----BEGIN PRIVATE[^]*END PRIVATE KEY-----\n/, '')
const SECRETS = {
  shop: certificatePair('shop.test'),
  tenants: certificatePair('*.tenants.test'),
  users: 'ann:$1$saltsalt$9xy1btjgzLYfb7hivXtC//\n',
  'other-shop': certificatePair('shop.test'),
  'other-tenants': certificatePair('*.tenants.test'),
}
const PAIRS = [[], ['rsa:2048'], ['rsa-pss'], ['ed25519'], ['ec', '-pkeyopt', 'ec_paramgen_curve:secp256k1']]
  .concat([['rsa:1024'], ['rsa:2048', '-sha1'], ['ec', '-pkeyopt', 'ec_paramgen_curve:P-192']])
  .map(key => certificatePair('*.any.test', ...key))

/** The services whose answers must stay. */
async function withBystanders(task: EchoTask, decider: DecidingTask): Promise<RoutedCluster> {
  const cluster = await RoutedCluster.create()
  for (const [name, data] of Object.entries(SECRETS)) await cluster.putSecret(name, data)
  const add = async (name: string, host: string, labels: Labels): Promise<unknown> => {
    const all = Object.entries({ host, port: `${task.port}`, tls: 'off', ...labels })
    return cluster.add(name, Object.fromEntries(all.map(([label, value]) => [`shoal.http.${label}`, value])))
  }
  const headers = { 'headers.X-Shop': 'yes', 'request-headers.X-From': 'shop' }
  await add('shop', 'shop.test', { tls: 'secret:shop', strip: '/app', sticky: 'true', ...headers })
  await add('tenants', '*.tenants.test', { tls: 'secret:tenants' })
  await add('login', 'login.test', { auth: 'secret:users' })
  await add('auth', 'auth.test', { port: `${decider.port}` })
  await add('asks', 'asks.test', { 'forward-auth': 'http://auth.test/', 'forward-auth-headers': 'Remote-User' })
  await add('far', 'far.test', { allow: '192.0.2.1' })
  return cluster
}

async function answersOf(proxy: LoopbackProxy): Promise<unknown> {
  const answers = PROBES.map(async ([url, headers, status]) => {
    const { headers: got, ...answer } = await proxy.fetch(url, { headers })
    assert.equal(answer.status, status, url)
    return { url, ...answer, headers: { ...got, date: '' } }
  })
  const certificates = SECURE_HOSTS.map(async servername => {
    const socket = connect({ host: '127.0.0.1', port: proxy.port + 1, servername, rejectUnauthorized: false })
    await once(socket, 'secureConnect')
    const { fingerprint } = socket.getPeerCertificate()
    socket.destroy()
    return fingerprint
  })
  return Promise.all([...answers, ...certificates])
}

/** False if the managers refuse it. */
async function isAccepted(change: Promise<unknown>): Promise<boolean> {
  try {
    await change
    return true
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'invalid-argument') return false
    throw error
  }
}

/** @returns the labels of the services that the managers accepted */
async function addAny(cluster: RoutedCluster, any: AnyLabels): Promise<readonly Labels[]> {
  for (const name of ['users1', 'users2']) await isAccepted(cluster.putSecret(name, any.users()))
  const accepted: Labels[] = []
  for (let at = 0; at < SERVICES; at++) {
    const chain = any.pick(['', '', withoutKey(any.pick(PAIRS)), withoutKey(SECRETS.shop).replace(/\n.{9}/, '\n')])
    const file = any.pick(['', '\ufeff', `${any.text()}\n`]) + any.pick(PAIRS) + chain + any.pick(['', any.text()])
    await isAccepted(cluster.putSecret(any.pick(['own1', 'own2']), file.replaceAll('\n', any.pick(['\n', '\r\n']))))
    // A path of another's host is for anybody to take, so these lie beside those that are probed.
    const isBeside = any.pick([true, false, false])
    const host = isBeside
      ? any.pick([...SECURE_HOSTS, '*.tenants.test', 'login.test', 'auth.test', 'far.test'])
      : any.pick([`h${at}.any.test`, `h${at}.any.test`, '*.any.test', '_.any.test', `${'a.'.repeat(124)}h${at}`])
    const labels = any.service(host, isBeside ? `/beside${at}` : '')
    if (await isAccepted(cluster.add(`any${at}`, labels))) accepted.push(labels)
  }
  return accepted
}

function assertLoads(state: DesiredProxyState): void {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-any-labels-'))
  try {
    const { faults } = renderProxyConfig(state, { folder, controlSocket: '' })
    assert.deepEqual(
      faults.filter(fault => !OWN_FAULTS.test(fault)),
      [],
    )
    const { status, stderr } = spawnSync('haproxy', ['-c', '-f', writeConfig(folder, state, 80)], { encoding: 'utf8' })
    assert.equal(status, 0, stderr)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Their answers are their own matter, but a request must not harm the proxy. */
async function visit(proxy: LoopbackProxy, { backends }: DesiredProxyState): Promise<void> {
  const routes = new Map(backends.map(({ serviceName, route }) => [serviceName, route]))
  const headers = { origin: 'https://a.test', 'accept-encoding': 'gzip', 'x-token': 'ann', ...LOGIN }
  await Promise.allSettled(
    [...routes.values()].flatMap(({ host, path }) =>
      ['http', 'https'].map(scheme => proxy.fetch(`${scheme}://${host.replace('*', 'x')}${path}`, { headers })),
    ),
  )
}

test('what the managers accept, HAProxy loads, and other services answer as before', async t => {
  const [task, decider] = [await EchoTask.start('web'), await DecidingTask.start()]
  t.after(async () => Promise.all([task, decider].map(each => each[Symbol.asyncDispose]())))
  const expected = await (async () => {
    await using alone = await LoopbackProxy.start((await withBystanders(task, decider)).state())
    return await answersOf(alone)
  })()
  const around = {
    taskPort: task.port,
    deciderPort: decider.port,
    deciders: ['auth', 'auth.test', 'nobody'],
    userSecrets: ['users', 'users1', 'users2'],
    certificates: ['own1', 'own1', 'OWN2', 'shop', 'tenants', 'other-shop', 'other-tenants'],
  }
  const accepted: Labels[] = []
  const failures: string[] = []
  for (let seed = FIRST_SEED; seed < FIRST_SEED + ROUNDS; seed++) {
    const cluster = await withBystanders(task, decider)
    try {
      accepted.push(...(await addAny(cluster, new AnyLabels(seed, around))))
      const state = cluster.state()
      assertLoads(state)
      await using proxy = await LoopbackProxy.start(state)
      await visit(proxy, state)
      assert.deepEqual(await answersOf(proxy), expected)
    } catch (error) {
      const said = String(error).replaceAll(/(\S{100})\S+/g, '$1…')
      failures.push(`SEED=${seed} HTTP_LABEL_ROUNDS=1: ${said.slice(0, 2_000)}`)
    }
  }
  const names = accepted.flatMap(labels => Object.keys(labels))
  const kinds = new Set(names.map(name => name.replace(/\.[mr]\d+\./, '.').replace(/(headers\.)[^]*[^a-z.][^]*/, '$1')))
  t.diagnostic(
    `${accepted.length} of ${ROUNDS * SERVICES} services accepted, ${names.length} labels, ${kinds.size} kinds`,
  )
  assert.equal(failures.length, 0, failures.join('\n'))
  assert(accepted.length > (ROUNDS * SERVICES) / 3, 'the managers refuse most services, so little is tested')
})
