import assert from 'node:assert/strict'
import { eventually } from '../../../support/until.ts'
import { CiIssuer } from './reader/ci-issuer.ts'
import { testPage } from './reader/reader.ts'

const READ_SECRETS = 'shoal exec shop_web cat /run/secrets/api-key /run/secrets/pay-key'

const forge = new CiIssuer()

testPage('ci', { prepareHost: forge.prepareHost }, async reader => {
  await reader.own(forge).start(reader.lab)
  const authority = reader.environment['CURL_CA_BUNDLE'] ?? ''
  reader.environment['NODE_EXTRA_CA_CERTS'] = authority
  await reader.publish('1.0.0')
  reader.save('compose.yaml', 'services: { web: { image: "registry.example.com/shop/web:1.0.0" } }')
  const isServed = async (): Promise<true | undefined> =>
    (await reader.run('curl --fail https://shoal.example.com/')).status === 0 || undefined
  const asAdmin = async (line: string): Promise<string> => reader.ok(`unset SHOAL_TOKEN; ${line}`)
  return {
    standIns: {
      '--issuer github': `--issuer ${forge.issuer}`,
      '--issuer gitlab': `--issuer ${forge.issuer}`,
      // The reader's `export` would take the notes on standard error into the value.
      '--for 90d': '--for 90d 2>/dev/null',
      '/etc/ssl/certs/ca-certificates.crt': authority,
    },
    before: {
      'shoal up': async () => eventually('the dashboard has its certificate', 120_000, isServed),
      'API_KEY=sesame': async () => asAdmin('echo pay | shoal secret create --label shoal.shared-with=shop pay-key -'),
      DOCKER_CUSTOM_HEADERS: async () => assert.equal(await asAdmin(READ_SECRETS), 'sesamepay'),
    },
  }
})
