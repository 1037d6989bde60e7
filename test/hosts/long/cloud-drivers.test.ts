/** The cases of test/contracts/machine-drivers that take too long for `npm test`. */
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { CloudWorld, orderOf } from '../../contracts/machine-drivers/cloud-world.ts'
import { assertAccess, CLOUDS } from '../../contracts/machine-drivers/clouds.ts'
import { SECRET, type FakeCloud } from '../../contracts/machine-drivers/fake-cloud.ts'
import { signal } from '../../contracts/machine-drivers/lifecycle.ts'
import { LoopbackGuard } from '../../contracts/machine-drivers/loopback-guard.ts'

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
