/** The cases of test/contracts/machine-drivers that take too long for `npm test`. */
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { CloudWorld, orderOf } from '../../../contracts/machine-drivers/cloud-world.ts'
import { assertAccess, CLOUDS } from '../../../contracts/machine-drivers/clouds.ts'
import { FakeAzure } from '../../../contracts/machine-drivers/fake-azure.ts'
import { SECRET, type FakeCloud } from '../../../contracts/machine-drivers/fake-cloud.ts'
import { FakeDigitalOcean } from '../../../contracts/machine-drivers/fake-digitalocean.ts'
import { FakeGoogle } from '../../../contracts/machine-drivers/fake-google.ts'
import { FakeHetzner } from '../../../contracts/machine-drivers/fake-hetzner.ts'
import { signal } from '../../../contracts/machine-drivers/lifecycle.ts'
import { LoopbackGuard } from '../../../contracts/machine-drivers/loopback-guard.ts'

const guard = new LoopbackGuard()
const tern = orderOf('tern')

for (const [name, Fake, variable] of CLOUDS) {
  const start = async (t: TestContext) => {
    const world = await new CloudWorld<FakeCloud>(name, new Fake(), guard).start(t)
    return { world, fake: world.fake, driver: await world.open() }
  }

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

  test(`${name} counts all new machines against the quota, and no machine that exists`, async t => {
    const { fake, driver } = await start(t)
    await driver.create(tern, signal)
    fake.quota = 2
    const check = (...names: string[]) =>
      driver.check(
        names.map(each => orderOf(each)),
        signal,
      )
    const quotes = await check('tern', 'gannet')
    assert.deepEqual(
      quotes.map(({ system }) => system?.architecture),
      [undefined, 'amd64'],
    )
    if (fake.tellsQuota)
      await assert.rejects(check('tern', 'gannet', 'puffin'), { code: 'provider-quota', message: /order at most 1;/ })
    fake.quota = 0
    assert.equal((await check('tern'))[0]?.description, 'exists already')
  })

  test(`${name} names other choices when it has no room after all, deletes the parts, and orders no more`, async t => {
    const { fake, driver } = await start(t)
    const orders = [tern, orderOf('gannet')]
    await driver.check(orders, signal)
    fake.capacity = 0
    await assert.rejects(driver.create(tern, signal), { code: 'provider-capacity', message: /Use --size \w/ })
    await assert.rejects(driver.create(orders[1] ?? tern, signal), /since tern was refused/)
    assert.deepEqual(fake.remains(), [])
  })

  test(`${name} names the billed machine that it cannot delete, and says so when it cannot even ask`, async t => {
    const { fake, driver } = await start(t)
    const machine = await driver.create(tern, signal)
    fake.isBroken = request => fake.isWrite(request)
    await assert.rejects(driver.act(machine, 'remove', signal), /still there:[^]*\n {2}server \S+ \(billed\)/)
    fake.isBroken = () => true
    const unknown = new RegExp(`may exist and be billed: "shoal machine ls --left-over --driver ${name} --region \\S+"`)
    await assert.rejects(driver.act(machine, 'remove', signal), unknown)
  })

  test(`${name} names a machine whose creation was accepted when the answers stop`, async t => {
    const { fake, driver } = await start(t)
    const hasServer = () => fake.remains().some(each => /^(servers|droplets|instances?|virtualMachines) /.test(each))
    fake.isBroken = hasServer
    await assert.rejects(driver.create(tern, signal), {
      code: 'provider-unavailable',
      message: /may exist and be billed/,
    })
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
    const check = async (changes = {}) => (await world.open(changes)).check([tern], signal)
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
    await assert.rejects(driver.check([orderOf('tern', { region: 'a?b#c' })], signal), { code: 'driver-option' })
  })

  test(`${name} retries after 429 and 5xx as the provider asks, and gives up after six attempts`, async t => {
    const { world, fake, driver } = await start(t)
    fake.faults.push([429, '', { 'retry-after': '7' }], [503, '<html>Gateway</html>'], [500])
    await driver.check([tern], signal)
    assert.deepEqual(world.clock.sleeps, [7000, 2000, 4000])
    fake.faults.push(...Array.from({ length: 10 }, () => [502] as const))
    await assert.rejects(driver.check([tern], signal), { code: 'provider-unavailable', message: /HTTP 502/ })
    assert.equal(fake.faults.length, 4)
  })
}

test('azure names the billed address that it cannot delete after a refusal, and a second run uses it', async t => {
  const world = await new CloudWorld('azure', new FakeAzure(), guard).start(t)
  const { fake } = world
  fake.catalog.addressLimit = 1
  fake.capacity = 0
  fake.isBroken = ({ method }) => method === 'DELETE'
  const message = /SkuNotAvailable[^]*\n {2}address \S+\/publicIPAddresses\/tern \(billed\)\n/
  await assert.rejects((await world.open()).create(tern, signal), { code: 'provider-capacity', message })
  fake.capacity = 1
  assert.equal((await (await world.open()).create(tern, signal)).options.size, 'Standard_B2als_v2')
})

test('hetzner deletes a server whose network cannot be attached', async t => {
  const world = await new CloudWorld('hetzner', new FakeHetzner(), guard).start(t)
  world.fake.failsToAttach = true
  await assert.rejects((await world.open()).create(tern, signal), /attach_to_network failed/)
  assert.deepEqual(world.fake.remains(), [])
})

test('digitalocean orders again while a new key is still unknown', async t => {
  const world = await new CloudWorld('digitalocean', new FakeDigitalOcean(), guard).start(t)
  world.fake.keyLag = 2
  assert.equal((await (await world.open()).create(tern, signal)).state, 'running')
})

test('google works with an access token where keys are forbidden', async t => {
  const world = await new CloudWorld('google', new FakeGoogle(), guard).start(t)
  const login = { GOOGLE_APPLICATION_CREDENTIALS: undefined, GOOGLE_OAUTH_ACCESS_TOKEN: 'made-up-token' }
  const create = async (more: object) => (await world.open({ ...login, ...more })).create(tern, signal)
  await assert.rejects(create({ GOOGLE_OAUTH_ACCESS_TOKEN: undefined }), /gcloud auth print-access-token/)
  await assert.rejects(create({}), /GOOGLE_CLOUD_PROJECT is not set/)
  const project = { GOOGLE_CLOUD_PROJECT: 'harbour' }
  await assert.rejects(
    create({ ...project, GOOGLE_OAUTH_ACCESS_TOKEN: 'expired' }),
    /GOOGLE_OAUTH_ACCESS_TOKEN, which lasts/,
  )
  assert.equal((await create(project)).options.project, 'harbour')
})
