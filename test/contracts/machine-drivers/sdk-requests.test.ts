/**
 * sdk-requests.json holds what the providers' official packages sent to a server on loopback when they were asked for
 * the same things as the drivers, with made-up credentials. Google's package sends bodies as it gets them, so only its
 * URLs are kept.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { signPost, type SignedPost } from '../../../src/machine/drivers/aws/connect.ts'
import { CloudWorld, orderOf } from './cloud-world.ts'
import { ACCESS_KEY_ID, FakeAws } from './fake-aws.ts'
import { FakeAzure } from './fake-azure.ts'
import { SECRET, type FakeCloud } from './fake-cloud.ts'
import { FakeGoogle } from './fake-google.ts'
import { signal } from './lifecycle.ts'
import { LoopbackGuard } from './loopback-guard.ts'

interface Recorded {
  readonly method: string
  readonly url: string
  readonly body?: string
}
type Recording = Record<'aws' | 'google' | 'azure', Recorded[]> & { signed: SignedPost & { authorization: string } }

const recording = JSON.parse(readFileSync('test/contracts/machine-drivers/sdk-requests.json', 'utf8')) as Recording
const guard = new LoopbackGuard()

/** Without generated ids, the order of fields, and Azure's empty properties and API versions. */
function normalize({ method, url, body = '' }: Recorded): object {
  const withoutIds = (text: string) =>
    text.replace(/\b(i|sg|operation)-\d+/g, '$1-ID').replace(/[\da-f]{8}-[\da-f-]{27}/, 'ID')
  const [path = '', search] = withoutIds(url).split('?')
  const fieldsOf = (text?: string) => Object.fromEntries(new URLSearchParams(text))
  const { 'api-version': _version, ...query } = fieldsOf(search)
  const content: unknown = body.startsWith('{')
    ? JSON.parse(body.replaceAll(',"properties":{}', ''))
    : fieldsOf(withoutIds(body))
  return { method, path: path.replace('/resourcegroups/', '/resourceGroups/'), query, content }
}

test("the signature of a request to EC2 is that of AWS's package", () => {
  const credentials = { accessKeyId: ACCESS_KEY_ID, secretAccessKey: SECRET }
  assert.equal(signPost(recording.signed, 'us-east-1', credentials), recording.signed.authorization)
})

for (const [name, Fake] of [
  ['aws', FakeAws],
  ['google', FakeGoogle],
  ['azure', FakeAzure],
] as const) {
  test(`${name} sends the requests that the official packages send`, async t => {
    const world = await new CloudWorld<FakeCloud>(name, new Fake(), guard).start(t)
    const driver = await world.open()
    if (world.fake instanceof FakeAzure) world.fake.catalog.familiesWithoutQuota.clear()
    const machine = await driver.create(orderOf('tern', name === 'azure' ? { size: 'Standard_B2s' } : {}), signal)
    for (const action of ['stop', 'start', 'kill', 'remove'] as const) await driver.act(machine, action, signal)
    if (name === 'aws') await driver.create(orderOf('tern', { subnet: 'subnet-1' }), signal)
    const sent = world.fake.requests.map(({ method, url, body }) =>
      normalize({ method, url: url.pathname + url.search, body: name === 'google' ? '' : body }),
    )
    assert.ok(recording[name].length > 10)
    const unmatched = recording[name].map(normalize).filter(one => !sent.some(other => isDeepStrictEqual(one, other)))
    assert.deepEqual(unmatched, [])
  })
}
