/** HTTPS of the HTTP ingress, with certificates from secrets: by the real HAProxy on the loopback interface. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { desiredProxyState, type DesiredProxyState } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import { make } from '../../../src/api/codec/codec.ts'
import type { Secret } from '../../../src/api/generated/objects.ts'
import { certificatePair } from '../../support/certificate-pair.ts'
import { dispose } from '../../support/dispose.ts'
import { EchoTask, LoopbackProxy } from '../../support/loopback-proxy.ts'

const PAIR = certificatePair('good.test')
const SECRETS = {
  good: PAIR,
  wild: certificatePair('*.wild.test'),
  // HAProxy would not start with any of these.
  torn: PAIR.slice(0, -100),
  other: `${PAIR.replace(/-----BEGIN PRIVATE[^]*?-----END PRIVATE KEY-----\n/, '')}${certificatePair('other.test')}`,
  weak: certificatePair('weak.test', 'rsa:1024'),
  empty: '',
}

let task: EchoTask
let state: DesiredProxyState
let proxy: LoopbackProxy

before(async () => {
  task = await EchoTask.start('one')
  const service = (name: string): ReturnType<typeof make<'NetworkService'>> =>
    make('NetworkService', {
      serviceId: name,
      name,
      backends: ['127.0.0.1'],
      httpLabels: {
        'shoal.http': `${name === 'wild' ? '*.' : ''}${name}.test`,
        'shoal.http.port': String(task.port),
        'shoal.http.tls': `secret:${name}`,
        'shoal.http.sticky': 'true',
      },
    })
  const names = [...Object.keys(SECRETS), 'absent']
  state = desiredProxyState(make('NetworkTable', { networkId: 'x', services: names.map(service) }), new Map(secrets()))
  proxy = await LoopbackProxy.start(state)
})
after(async () => {
  await dispose(proxy, task)
})

function secrets(): readonly (readonly [string, Secret])[] {
  return Object.entries(SECRETS).map(([name, text]) => {
    const spec = make('SecretSpec', { annotations: { name }, data: Buffer.from(text) })
    return [name, make('Secret', { id: name, spec })]
  })
}

test('a host with a certificate is served over HTTPS, and redirected to it', async () => {
  for (const host of ['good.test', 'a.wild.test']) {
    const { status, headers, body } = await proxy.fetch(`https://${host}/x`)
    assert.equal(status, 200)
    const received = JSON.parse(body) as { readonly headers: Readonly<Record<string, string>> }
    assert.deepEqual([received.headers['x-forwarded-proto'], received.headers['x-forwarded-port']], ['https', '443'])
    assert.match(String(headers['set-cookie']), /; HttpOnly; Secure$/)
    const plain = await proxy.fetch(`http://${host}:80/x?y`)
    assert.deepEqual([plain.status, plain.headers.location], [308, `https://${host}/x?y`])
  }
})

test('a secret without a usable certificate costs only its own host HTTPS, and is reported', async () => {
  const hosts = ['torn.test', 'other.test', 'weak.test', 'empty.test', 'absent.test']
  assert.deepEqual(
    state.faults.map(fault => fault.split(' ')[0]),
    hosts,
  )
  for (const host of hosts) {
    assert.equal((await proxy.fetch(`http://${host}/`)).status, 200, host)
    await assert.rejects(proxy.fetch(`https://${host}/`), /alert/, host)
  }
})
