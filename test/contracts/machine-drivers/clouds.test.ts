import assert from 'node:assert/strict'
import { after, before, describe, test, type TestContext } from 'node:test'
import { DRIVER_NAMES } from '../../../src/machine/drivers/driver-table.ts'
import { CloudWorld, orderOf } from './cloud-world.ts'
import { FakeAws } from './fake-aws.ts'
import { FakeAzure } from './fake-azure.ts'
import { SECRET, type FakeCloud } from './fake-cloud.ts'
import { FakeDigitalOcean } from './fake-digitalocean.ts'
import { FakeGoogle } from './fake-google.ts'
import { FakeHetzner } from './fake-hetzner.ts'
import { PUBLIC_KEY, signal, testLifecycle } from './lifecycle.ts'
import { LoopbackGuard } from './loopback-guard.ts'

const CLOUDS = [
  ['hetzner', FakeHetzner, 'HCLOUD_TOKEN'],
  ['digitalocean', FakeDigitalOcean, 'DIGITALOCEAN_ACCESS_TOKEN'],
  ['aws', FakeAws, 'AWS_SECRET_ACCESS_KEY'],
  ['google', FakeGoogle, 'GOOGLE_APPLICATION_CREDENTIALS'],
  ['azure', FakeAzure, 'AZURE_CLIENT_SECRET'],
] as const
const guard = new LoopbackGuard()
const tern = orderOf('tern')

function assertAccess(fake: FakeCloud, name: string): void {
  const { keys, ports } = fake.access(name)
  const cluster = ports.includes('machines all') ? ['machines all'] : ['machines tcp/2377', 'machines udp/4787-4789']
  assert.deepEqual(keys, [PUBLIC_KEY])
  assert.deepEqual(ports, ['everybody tcp/22', 'everybody tcp/80', 'everybody tcp/443', ...cluster])
}

test('every cloud driver is in this suite', () => {
  assert.deepEqual(DRIVER_NAMES, ['ssh', 'local', ...CLOUDS.map(([name]) => name)])
})

for (const [name, Fake, variable] of CLOUDS) {
  const newWorld = () => new CloudWorld<FakeCloud>(name, new Fake(), guard)
  const start = async (t: TestContext) => {
    const world = await newWorld().start(t)
    return { world, fake: world.fake, driver: await world.open() }
  }

  describe(`the life of a machine at ${name}`, () => {
    const world = newWorld()
    before(() => world.start())
    after(() => world.stop())
    testLifecycle({
      name,
      order: tern,
      open: () => world.open(),
      remains: async () => world.fake.remains(),
      verifyRunning: async machine => {
        assert.match(machine.address ?? '', /^192\.0\.2\./)
        assert.match(machine.privateAddress ?? '', /^(10|172)\./)
        assert.ok(machine.options.region && !JSON.stringify(machine).includes(SECRET))
        assertAccess(world.fake, machine.name)
      },
    })
  })

  test(`${name} creates one machine, and removes it, when the response to every write is lost`, async t => {
    const undisturbed = await start(t)
    await undisturbed.driver.create(tern, signal)
    const { fake, driver } = await start(t)
    fake.losesResponses = true
    const machine = await driver.create(tern, signal)
    assert.ok(fake.lost.size >= 3)
    assert.deepEqual(fake.remains(), undisturbed.fake.remains())
    assertAccess(fake, 'tern')
    for (const action of ['stop', 'start', 'kill', 'remove'] as const) await driver.act(machine, action, signal)
    assert.deepEqual(fake.remains(), [])
  })

  test(`${name} finishes a create that was interrupted after any of its writes`, async t => {
    const undisturbed = await start(t)
    await undisturbed.driver.create(tern, signal)
    const writesOf = (fake: FakeCloud) => fake.requests.filter(request => fake.isWrite(request)).length
    for (let writes = 1; writes <= writesOf(undisturbed.fake); writes++) {
      const { world, fake, driver } = await start(t)
      const interrupt = new AbortController()
      fake.afterRequest = () => writesOf(fake) === writes && interrupt.abort()
      await assert.rejects(driver.create(tern, interrupt.signal), { name: 'AbortError' })
      fake.settle()
      assert.equal((await (await world.open()).create(tern, signal)).state, 'running')
      assert.deepEqual(fake.remains().sort(), undisturbed.fake.remains().sort(), `after write ${writes}`)
      assertAccess(fake, 'tern')
    }
  })

  test(`${name} names the remedy for a refused quota, and leaves nothing of that machine`, async t => {
    const { fake, driver } = await start(t)
    const refusal = { code: 'provider-quota', message: /remove machines.*higher limit/ }
    fake.quota = 0
    await assert.rejects(driver.create(tern, signal), refusal)
    assert.deepEqual(fake.remains(), [])
    fake.quota = 1
    await driver.create(tern, signal)
    const before = fake.remains()
    await assert.rejects(driver.create(orderOf('gannet'), signal), refusal)
    assert.deepEqual(fake.remains(), before)
  })

  test(`${name} keeps what machines share until the last is removed, and reads all pages`, async t => {
    const { fake, driver } = await start(t)
    const create = (name: string) => driver.create(orderOf(name), signal)
    const [first, ...others] = await Promise.all([create('tern'), create('gannet'), create('puffin')])
    await driver.act(first, 'remove', signal)
    assertAccess(fake, 'puffin')
    const machines = new Set((await driver.listTagged({}, signal)).map(({ machine }) => machine))
    assert.deepEqual([...machines].sort(), ['gannet', 'puffin'])
    await Promise.all(others.map(machine => driver.act(machine, 'remove', signal)))
    assert.deepEqual(fake.remains(), [])
    assert.equal((await create('tern')).state, 'running')
  })

  test(`${name} neither adopts nor removes a machine of the same name that it did not create`, async t => {
    const { fake, driver } = await start(t)
    fake.addForeign('tern')
    const before = fake.remains()
    assert.equal(await driver.find('tern', {}, signal), undefined)
    // Only at AWS a name is a mere tag.
    if (name === 'aws') await driver.create(tern, signal)
    else await assert.rejects(driver.create(tern, signal), { code: 'provider-name-taken' })
    await driver.act({ name: 'tern', id: '', state: 'stopped', sshUser: '', options: {} }, 'remove', signal)
    assert.deepEqual(fake.remains(), before)
  })

  test(`${name} names the variable of missing or refused credentials, and never their value`, async t => {
    const { world, fake } = await start(t)
    const check = async (changes = {}) => (await world.open(changes)).check(tern, signal)
    const isRefusal = ({ code, message }: { code: string; message: string }) =>
      code === 'provider-credentials' && message.includes(variable) && !message.includes(SECRET)
    await assert.rejects(check({ [variable]: undefined }), isRefusal)
    await assert.rejects(check({ [variable]: `${SECRET}\n${SECRET}` }), isRefusal)
    assert.equal(fake.requests.length, 0)
    fake.secret = 'another'
    await assert.rejects(check(), isRefusal)
    assert.equal(fake.requests.length, 1)
  })

  test(`${name} refuses an unknown region, and names a known one`, async t => {
    const { driver } = await start(t)
    const refusal = { code: 'driver-option', message: /unknown region "atlantis".*: use \w/ }
    await assert.rejects(driver.create(orderOf('tern', { region: 'atlantis' }), signal), refusal)
    await assert.rejects(driver.check(orderOf('tern', { region: 'a?b#c' }), signal), { code: 'driver-option' })
  })

  test(`${name} retries after 429 and 5xx as the provider asks, and gives up after six attempts`, async t => {
    const { world, fake, driver } = await start(t)
    fake.faults.push([429, '', { 'retry-after': '7' }], [503, '<html>Gateway</html>'], [500])
    await driver.check(tern, signal)
    assert.deepEqual(world.clock.sleeps, [7000, 2000, 4000])
    fake.faults.push(...Array.from({ length: 10 }, () => [502] as const))
    await assert.rejects(driver.check(tern, signal), { code: 'provider-unavailable', message: /HTTP 502/ })
    assert.equal(fake.faults.length, 4)
  })
}
