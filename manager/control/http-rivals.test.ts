/** Several services that ask for one route or certificate, from the managers' checks to what a node serves. */
import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'
import { certificatePair } from '../../test/support/certificate-pair.ts'
import { RoutedCluster, routedSpec } from '../../test/support/routed-cluster.ts'
import { applyStack } from '../stack/apply-stack.ts'

const HOST = 'shop.example.test'
const PEMS = { a: certificatePair(HOST), b: certificatePair(HOST), any: certificatePair('*.example.test') }

function at(path: string, tls: string, host = HOST): Labels {
  return { 'shoal.http': host, 'shoal.http.port': '80', 'shoal.http.path': path, 'shoal.http.tls': tls }
}

async function withCertificates(): Promise<RoutedCluster> {
  const cluster = await RoutedCluster.create()
  for (const [name, pem] of Object.entries(PEMS)) await cluster.putSecret(name, pem)
  return cluster
}

/** Name of the secret whose certificate a node has for exactly this host. */
function presented(cluster: RoutedCluster, host = HOST): string | undefined {
  const pem = cluster.state().certificates.get(host)
  const serialOf = (text: string): string => new X509Certificate(text).serialNumber
  return Object.entries(PEMS).find(([, each]) => pem !== undefined && serialOf(each) === serialOf(pem))?.[0]
}

async function deploy(cluster: RoutedCluster, services: Readonly<Record<string, Labels>>): Promise<void> {
  const content = { services: Object.entries(services).map(([name, labels]) => routedSpec(name, labels)) }
  let count = 0
  await cluster.write((tx, nowMs) =>
    applyStack(tx, make('ChangeStackRequest', { name: 's', content }), () => `${nowMs}-${count++}`, nowMs),
  )
}

test('a second certificate for a host is refused, be it a secret or one of the authority', async () => {
  const cluster = await withCertificates()
  await cluster.add('plain', at('/plain', 'off'))
  await cluster.add('shop', at('/', 'secret:a'))
  const taken = /has the certificate of service shop \(secret:a\)/
  for (const tls of ['secret:b', 'auto']) await assert.rejects(cluster.add('other', at('/x', tls)), taken)
  await assert.rejects(cluster.update('plain', at('/plain', 'secret:b')), taken)
  await cluster.add('other', at('/x', 'secret:A'))
  assert.deepEqual([presented(cluster), cluster.state().faults], ['a', []])
  await cluster.add('auto', at('/', 'auto', 'auto.example.test'))
  await assert.rejects(cluster.add('own', at('/x', 'secret:any', 'auto.example.test')), /service auto \(auto\)/)
})

test('the first service of a host changes its certificate, and the others are reported until they follow', async () => {
  const cluster = await withCertificates()
  await cluster.add('shop', at('/', 'secret:a'))
  await cluster.add('api', at('/api', 'secret:a'))
  await assert.rejects(cluster.update('api', at('/api', 'secret:b')), /change it in shop first/)
  assert.match((await cluster.update('shop', at('/', 'secret:b'))).join(), /^service api: shop.example.test has the/)
  assert.equal(presented(cluster), 'b')
  assert.match(cluster.state().faults.join(), /^service api: .* of service shop \(secret:b\)/)
  assert.deepEqual(await cluster.update('api', at('/api', 'secret:b')), [])
  assert.deepEqual(cluster.state().faults, [])
})

test('of stored services that disagree the oldest has its certificate, whatever happens to the other', async () => {
  const cluster = await withCertificates()
  await cluster.plant('shop', at('/', 'secret:a'))
  await cluster.plant('other', at('/x', 'secret:b'))
  await cluster.update('shop', at('/,/new', 'secret:a'))
  await cluster.update('other', at('/y', 'secret:b'))
  await cluster.putSecret('b', certificatePair(HOST))
  assert.equal(presented(cluster), 'a')
  assert.match(cluster.state().faults.join(), /^service other: /)
  await assert.rejects(cluster.putSecret('a', certificatePair('else.test')), /service shop has this secret/)
})

test('a host below a wildcard has a certificate of its own only if it takes all paths from the wildcard', async () => {
  const cluster = await withCertificates()
  await cluster.add('tenants', at('/', 'secret:any', '*.example.test'))
  for (const tls of ['secret:a', 'auto'])
    await assert.rejects(cluster.add('shop', at('/x', tls)), /certificate of service tenants/)
  await cluster.plant('stored', at('/x', 'secret:a'))
  assert.deepEqual([presented(cluster), presented(cluster, '*.example.test')], [undefined, 'any'])
  await cluster.add('shop', at('/', 'secret:a'))
  assert.deepEqual([presented(cluster), cluster.state().faults], ['a', []])
})

test('a later wildcard leaves hosts their certificates', async () => {
  const cluster = await withCertificates()
  await cluster.add('shop', at('/x', 'secret:a'))
  await cluster.add('tenants', at('/', 'secret:any', '*.example.test'))
  assert.deepEqual([presented(cluster), cluster.state().faults], ['a', []])
})

test('one deployment of a stack moves routes between its services and changes their certificate', async () => {
  const cluster = await withCertificates()
  await deploy(cluster, { s_web: at('/', 'secret:a') })
  await deploy(cluster, { s_api: at('/api', 'secret:a'), s_web: at('/', 'secret:a') })
  await deploy(cluster, { s_api: at('/', 'secret:b'), s_web: at('/api', 'secret:b') })
  assert.deepEqual([presented(cluster), cluster.state().faults], ['b', []])
  await assert.rejects(deploy(cluster, { s_web: at('/', 'secret:b'), s_api: at('/', 'secret:b') }), /has the route/)
})

test('a route stays with the service that had it first, though 0.1.0 rolled an older one back to it', async () => {
  const cluster = await RoutedCluster.create()
  await cluster.plant('old', at('/', 'off', 'old.test'))
  await cluster.plant('app', at('/', 'off'))
  await cluster.write((tx, startedAtMs) => {
    const old = cluster.service('old')
    const updateStatus = make('UpdateStatus', { state: 'rollback-completed', startedAtMs })
    tx.update('service', { ...old, spec: routedSpec('old', at('/', 'off')), previousSpec: old.spec, updateStatus })
  })
  assert.deepEqual(cluster.servers(HOST), ['app'])
  for (const replicas of [2, 3])
    for (const name of ['old', 'app']) await cluster.update(name, at('/', 'off'), { replicated: { replicas } })
  assert.deepEqual(cluster.servers(HOST), ['app'])
  assert.match(cluster.state().faults.join(), /^service old: service app has the route/)
  // A fault that stays allowed does not cover a new one.
  await cluster.add('api', at('/api', 'off'))
  await assert.rejects(cluster.update('old', at('/,/api', 'off')), /service api has the route/)
})

test('a service takes over the routes of another while it has a ready task', async () => {
  const cluster = await withCertificates()
  const taking = (name: string, tls: string): Labels => ({ ...at('/', tls), 'shoal.takes-routes-from': name })
  await cluster.add('old', { ...at('/', 'secret:a') })
  await assert.rejects(cluster.add('new', taking('else', 'secret:a')), /service old has the route/)
  assert.deepEqual(await cluster.add('new', taking('old', 'secret:b')), [])
  assert.deepEqual([cluster.servers(HOST, ['new']), cluster.state(['new']).faults], [['old'], []])
  assert.deepEqual([cluster.servers(HOST), presented(cluster), cluster.state().faults], [['new'], 'b', []])
  await cluster.update('old', at('/', 'secret:a'), { replicated: { replicas: 2 } })
  await assert.rejects(cluster.update('old', taking('new', 'secret:a')), /to take it back, remove new/)
  await assert.rejects(cluster.add('third', taking('old', 'secret:b')), /service new has the route/)
  await cluster.remove('old')
  assert.deepEqual(cluster.servers(HOST, ['new']), ['new'])
})

test('labels that 0.1.0 does not know are refused while a manager or a node of the ingress runs it', async () => {
  const node = (id: string, capability: number, labels = {}): object => ({
    node: { id, spec: { annotations: { labels } }, description: { hostname: id, engineVersion: '0.1.0', capability } },
  })
  const cluster = await RoutedCluster.create([node('h1', CAPABILITY, { edge: '' }), node('h2', 3)])
  const labels = { ...at('/', 'off'), 'shoal.takes-routes-from': 'old' }
  await assert.rejects(cluster.add('new', labels), /label shoal.takes-routes-from needs Shoal 0.2.0 .* h2 \(0.1.0\)$/)
  await assert.rejects(cluster.add('new', { ...at('/', 'off'), 'shoal.http.compress': 'true' }), /compress needs Shoal/)
  await cluster.configure({ 'shoal.http.ingress': 'true', 'shoal.http.nodes': 'edge' })
  assert.match((await cluster.add('new', labels)).join(), /no service is called old/)
})
