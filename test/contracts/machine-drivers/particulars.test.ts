import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseXml, textAt } from '../../../src/machine/drivers/aws/xml.ts'
import { checkEndpoint } from '../../../src/machine/drivers/cloud/environment.ts'
import { CloudWorld, orderOf } from './cloud-world.ts'
import { FakeAws } from './fake-aws.ts'
import { FakeAzure } from './fake-azure.ts'
import { FakeDigitalOcean } from './fake-digitalocean.ts'
import { FakeHetzner } from './fake-hetzner.ts'
import { PUBLIC_KEY, signal } from './lifecycle.ts'
import { isPermitted, LoopbackGuard } from './loopback-guard.ts'

const guard = new LoopbackGuard()
const tern = orderOf('tern')

test("the guard stops a driver's connection to a server that it was not told of", async t => {
  const { fake } = await new CloudWorld('hetzner', new FakeHetzner(), guard).start(t)
  const world = new CloudWorld('hetzner', fake, guard)
  guard.ports.delete(fake.port)
  await assert.rejects((await world.open()).check([tern], signal), /may not connect/)
  assert.deepEqual(new Set(guard.refused.splice(0)), new Set([`127.0.0.1:${fake.port}`]))
  assert.equal(fake.requests.length, 0)
  assert.equal(isPermitted({ host: 'cloud.invalid', port: 443 }, new Set([443])), false)
})

test('an endpoint needs TLS unless it is on loopback', () => {
  assert.equal(checkEndpoint('https://cloud.invalid/v1/', 'URL'), 'https://cloud.invalid/v1')
  for (const text of ['http://cloud.invalid', 'http://127.0.0.1.invalid', 'cloud.invalid'])
    assert.throws(() => checkEndpoint(text, 'URL'), { code: 'provider-endpoint' })
})

test('a driver follows neither a link nor a redirect to another server', async t => {
  const other = await new CloudWorld('azure', new FakeAzure(), guard).start(t)
  const world = await new CloudWorld('azure', new FakeAzure(), guard).start(t)
  const token = [200, { access_token: 'made-up-token' }] as const
  const driver = await world.open()
  world.fake.faults.push(token, [404], token, [404], [200, { value: [], nextLink: other.fake.url }])
  await assert.rejects(driver.check([tern], signal), /must not get the credentials/)
  world.fake.faults.push([307, '', { location: other.fake.url }])
  await assert.rejects(driver.check([tern], signal), /HTTP 307/)
  assert.equal(other.fake.requests.length, 0)
})

for (const [name, Fake, price] of [
  ['hetzner', FakeHetzner, '0.006 EUR/h'],
  ['digitalocean', FakeDigitalOcean, '0.0179 USD/h'],
] as const) {
  test(`${name} quotes a price, and uses and keeps a key that the user has uploaded`, async t => {
    const world = await new CloudWorld(name, new Fake(), guard).start(t)
    world.fake.addKey(PUBLIC_KEY)
    const driver = await world.open()
    assert.equal((await driver.check([tern], signal))[0]?.price, price)
    const machine = await driver.create(tern, signal)
    assert.deepEqual(world.fake.access('tern').keys, [PUBLIC_KEY])
    await driver.act(machine, 'remove', signal)
    assert.deepEqual(world.fake.remains(), ['ssh_keys laptop'])
  })
}

test("aws takes Debian's newest image for the architecture, and a subnet of the user", async t => {
  const world = await new CloudWorld('aws', new FakeAws(), guard).start(t)
  const driver = await world.open()
  assert.match((await driver.check([tern], signal))[0]?.description ?? '', /debian-13-amd64-2026/)
  assert.match((await driver.check([orderOf('tern', { size: 't4g.small' })], signal))[0]?.description ?? '', /arm64/)
  await assert.rejects(driver.check([orderOf('tern', { subnet: 'subnet-2' })], signal), /no subnet "subnet-2"/)
  await driver.create(orderOf('tern', { subnet: 'subnet-1' }), signal)
  assert.equal(world.fake.access('tern').ports.length, 8)
})

test('azure keeps its resource group when the user has put something into it', async t => {
  const world = await new CloudWorld('azure', new FakeAzure(), guard).start(t)
  const driver = await world.open()
  const machine = await driver.create(tern, signal)
  world.fake.addForeign('database')
  await driver.act(machine, 'remove', signal)
  assert.deepEqual(world.fake.remains(), ['resourceGroups shoal-machine-eastus', 'virtualMachines database'])
  const left = await driver.listTagged({}, signal)
  assert.deepEqual(
    left.map(({ kind, machine }) => `${kind} ${machine}`),
    ['resource-group tern'],
  )
})

test('the XML reader decodes entities, and refuses a document that is cut off', () => {
  assert.equal(textAt(parseXml('<a x="/"><b/><c>&lt;&#x41;&#66;&amp;lt;</c></a>'), 'c'), '<AB&lt;')
  assert.equal(parseXml('<a><b>1</b>'), undefined)
})
