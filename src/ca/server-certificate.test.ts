import assert from 'node:assert/strict'
import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { test } from 'node:test'
import { SeededRandom } from '../platform/clock/seeded-random.ts'
import { encodeName, issueCertificate } from './certificate.ts'
import { serverCertificateFault, serverCertificateValidity } from './server-certificate.ts'

const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const KEY = pemOf(privateKey)

function pemOf(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString()
}

function certificateFor(...dnsNames: readonly string[]): string {
  const name = encodeName({ commonName: 'own' })
  return issueCertificate({
    subjectName: name,
    issuerName: name,
    publicKey: Uint8Array.from(publicKey.export({ type: 'spki', format: 'der' })),
    issuerKey: privateKey,
    notBeforeMs: 0,
    notAfterMs: 1e12,
    isAuthority: false,
    dnsNames,
    random: new SeededRandom(1),
  })
}

test('a file with certificate and key serves the names of the certificate', () => {
  const pem = certificateFor('app.example.test', '*.shop.example.test') + KEY
  assert.equal(
    serverCertificateFault(pem, ['app.example.test', 'a.shop.example.test', '*.shop.example.test']),
    undefined,
  )
  assert.equal(serverCertificateFault(KEY + certificateFor('app.example.test'), ['app.example.test']), undefined)
  assert.match(serverCertificateFault(pem, ['*.example.test']) ?? '', /not for \*\.example\.test, but for app\.example/)
  assert.match(serverCertificateFault(pem, ['own']) ?? '', /not for own/, 'browsers ignore the common name')
})

test('a file that lacks a part says which', () => {
  const certificate = certificateFor('app.example.test')
  const other = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey
  const locked = privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'x' }).toString()
  const faults = [KEY, certificate, certificate + locked, certificate + pemOf(other), 'certificate'].map(pem =>
    serverCertificateFault(pem, ['app.example.test']),
  )
  const expected = [/no certificate/, /no key/, /without a passphrase/, /does not belong/, /no certificate/]
  for (const [at, text] of expected.entries()) assert.match(faults[at] ?? '', text)
})

test('the validity is that of a file with a key alone', () => {
  const certificate = certificateFor('app.example.test')
  assert.deepEqual(serverCertificateValidity(certificate + KEY), { notBeforeMs: 0, notAfterMs: 1e12 })
  assert.equal(serverCertificateValidity(certificate), undefined)
  assert.equal(serverCertificateValidity('-----BEGIN PRIVATE KEY-----'), undefined)
})
