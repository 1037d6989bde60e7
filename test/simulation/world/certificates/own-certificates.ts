import { generateKeyPairSync } from 'node:crypto'
import { encodeName, issueCertificate } from '../../../../src/ca/certificate.ts'
import { SeededRandom } from '../../../../src/platform/clock/seeded-random.ts'
import { START_MS } from '../../cluster/sim-clock.ts'

const DAY_MS = 86_400_000

/** Certificates that users bring, with their keys, for all names below example.test. */
export const OWN_CERTIFICATES = {
  valid: endingIn(60),
  next: endingIn(90),
  ending: endingIn(1),
  expired: endingIn(-1),
}

function endingIn(days: number): string {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const name = encodeName({ commonName: 'example.test' })
  const certificate = issueCertificate({
    ...{ subjectName: name, issuerName: name, issuerKey: privateKey, isAuthority: false, random: new SeededRandom(1) },
    ...{ notBeforeMs: START_MS - 30 * DAY_MS, notAfterMs: START_MS + days * DAY_MS, dnsNames: ['*.example.test'] },
    publicKey: publicKey.export({ type: 'spki', format: 'der' }),
  })
  return certificate + privateKey.export({ type: 'sec1', format: 'pem' }).toString()
}
