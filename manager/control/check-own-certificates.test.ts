import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { ACME_DNS_SECRET, ACME_EAB_SECRET } from '../../src/api/swarm/http/acme-settings.ts'
import { STACK_LABEL } from '../../src/api/swarm/stack.ts'
import { encodeName, issueCertificate } from '../../src/ca/certificate.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { RoutedCluster, routedSpec } from '../../test/support/routed-cluster.ts'
import { applyStack } from '../stack/apply-stack.ts'
import { removeBlob } from './blob-commands.ts'

const ROUTE = { 'shoal.http': 'a.test', 'shoal.http.port': '80', 'shoal.http.tls': 'secret:tls' }

/** Valid between these minutes from the cluster's time. */
async function pemFor(cluster: RoutedCluster, from: number, until: number): Promise<string> {
  let nowMs = 0
  await cluster.write((_tx, atMs) => (nowMs = atMs))
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const name = encodeName({ commonName: 'own' })
  const certificate = issueCertificate({
    subjectName: name,
    issuerName: name,
    publicKey: Uint8Array.from(publicKey.export({ type: 'spki', format: 'der' })),
    issuerKey: privateKey,
    notBeforeMs: nowMs + from * 60_000,
    notAfterMs: nowMs + until * 60_000,
    isAuthority: false,
    dnsNames: ['a.test'],
    random: new SeededRandom(1),
  })
  return certificate + privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
}

test('a certificate that is not valid now is a warning, and replaces no valid one', async () => {
  const cluster = await RoutedCluster.create()
  const put = async (from: number, until: number): Promise<void> =>
    cluster.putSecret('tls', await pemFor(cluster, from, until))
  await put(-60, -30)
  assert.match((await cluster.add('web', ROUTE)).join('\n'), /certificate in secret tls expired at/)
  await put(60, 120)
  await put(2, 120)
  await assert.rejects(put(60, 120), /service web .* is not valid before .* would replace a valid one/)
  await assert.rejects(put(-60, -30), /expired at .* would replace a valid one/)
})

test("a stack's deployment replaces no valid certificate by an expired one", async () => {
  const cluster = await RoutedCluster.create()
  let count = 0
  const deploy = (pem: string): Promise<void> => {
    const secrets = [{ annotations: { name: 'tls' }, data: Buffer.from(pem) }]
    const request = make('ChangeStackRequest', {
      name: 's',
      content: { secrets, services: [routedSpec('web', ROUTE)] },
    })
    return cluster.write((tx, nowMs) => applyStack(tx, request, () => `id-${count++}`, nowMs))
  }
  await deploy(await pemFor(cluster, -60, 60))
  await assert.rejects(deploy(await pemFor(cluster, -60, -30)), /would replace a valid one/)
})

test("a label with the file's name of a stack's secret is told the name in the cluster", async () => {
  const cluster = await RoutedCluster.create()
  await cluster.putSecret('st_tls', await pemFor(cluster, -60, 60))
  await assert.rejects(cluster.add('web', { ...ROUTE, [STACK_LABEL]: 'st' }), /did you mean st_tls\?/)
})

test('a secret stays while a setting of the authority names it', async () => {
  const cluster = await RoutedCluster.create([], { [ACME_DNS_SECRET]: 'dns', [ACME_EAB_SECRET]: 'eab' })
  const remove = (name: string): Promise<void> => cluster.write(tx => removeBlob(tx, 'secret', name))
  for (const name of ['dns', 'eab']) {
    await cluster.putSecret(name, 'data')
    await assert.rejects(remove(name), new RegExp(`in use by the cluster's --acme-${name}-secret`))
  }
  await cluster.putSecret('other', 'data')
  await remove('other')
})
