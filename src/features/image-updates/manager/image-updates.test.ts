import assert from 'node:assert/strict'
import test from 'node:test'
import { StackService } from '../../../../manager/stack/stack-service.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { passRollouts } from '../../../../test/support/pass-rollouts.ts'
import { make } from '../../../api/codec/codec.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { imageOf } from '../../../api/swarm/labels/image-policy.ts'
import { tagsFrom } from '../../../api/swarm/labels/version-tags.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { managerFeatures } from '../../manager.ts'
import { ImageWatcher } from './image-watcher.ts'
import { imageUpdateFindings } from './findings.ts'
import { IMAGE_WATCH } from './records.ts'
import type { QueryRegistry } from './registry-lookups.ts'

const HOUR_MS = 3_600_000
const { signal } = new AbortController()
/** Images have one digit for a name. */
const digestOf = (digit: number): string => `sha256:${String(digit).repeat(64)}`

/** It begins on a Monday at midnight, with the image 1 under the tags 1 and 1.4.0. */
async function createWorld() {
  const clock = new FakeClock(Date.UTC(2026, 0, 5))
  const description = { hostname: 'alpha', capability: CAPABILITY, platform: { architecture: 'x86_64' } }
  const objects = [{ cluster: { id: 'c' } }, { node: { id: 'n1', role: 'manager', description } }] as const
  const { store } = await createTestStore({
    hooks: managerFeatures(),
    nowMs: () => clock.nowMs(),
    objects,
  })
  const stacks = new StackService({ store, clock, random: new SeededRandom(1) })
  const registry = {
    tags: { '1': 1, '1.4.0': 1 } as Record<string, number>,
    manifests: new Map<number, string[]>(),
    created: new Map<number, string>(),
    error: '',
  }
  const asked: string[] = []
  const query: QueryRegistry = async ({ topic, reference }) => {
    asked.push(topic)
    const digit = topic === 'digest' ? (registry.tags[reference.replace(/.*:/, '')] ?? 0) : Number(reference.at(-1))
    const manifests = registry.manifests.get(digit) ?? [`amd64=${digit}`]
    const values = {
      tags: Object.keys(registry.tags),
      digest: [digestOf(digit)],
      manifests,
      created: [registry.created.get(digit) ?? ''],
    }[topic]
    return { values, error: registry.error }
  }
  const lead = (): ImageWatcher => {
    const started = new ImageWatcher({ store, clock, logger: new MemoryLogger() }, query)
    started.start()
    return started
  }
  let watcher = lead()
  const change = async (request: object) =>
    stacks
      .deploy(make('ChangeStackRequest', { name: 's', ...request }), signal)
      .finally(() => passRollouts(store, clock.nowMs()))
  return {
    ...{ store, registry, asked },
    /** @param label the value of `shoal.update`, then its settings by their last word */
    deploy: async (label: string, settings = {}, { tag = '1', digit = 1, count = 1 } = {}) => {
      const own = Object.entries<string>(settings).map(([name, value]) => [`shoal.update.${name}`, value] as const)
      const labels = { 'shoal.update': label, ...Object.fromEntries(own), 'com.docker.stack.image': `app:${tag}` }
      const task = { container: { image: `app:${tag}@${digestOf(digit)}` } }
      const services = Array.from({ length: count }, (_, at) => ({
        annotations: { name: `s_${at}`, labels },
        replicated: {},
        task,
      }))
      const { changes } = await change({ content: { services } })
      await clock.advance(1)
      return changes.map(({ action }) => action).join()
    },
    rollBack: async () => change({}),
    /** @returns the first service's tag and image afterwards */
    after: async (hours: number): Promise<string> => {
      for (let left = hours * HOUR_MS; left > 0; left -= HOUR_MS / 4) await clock.advance(HOUR_MS / 4)
      return imageOf(store.view().findByName('service', 's_0')?.spec).replace(/app:(.*)@.*(.)$/, '$1 $2')
    },
    troubles: () => imageUpdateFindings({ view: store.view(), nowMs: clock.nowMs(), open: new Map() }),
    changeLeader: async () => {
      await watcher[Symbol.asyncDispose]()
      watcher = lead()
    },
    [Symbol.asyncDispose]: () => watcher[Symbol.asyncDispose](),
  }
}

test('services with one image share one question a period, and a check without news writes nothing', async () => {
  await using world = await createWorld()
  await world.deploy('digest', {}, { count: 5 })
  const { version } = world.store.view()
  assert.equal(await world.after(10.5), '1 1')
  assert.deepEqual(world.asked, Array<string>(11).fill('digest'))
  assert.equal(world.store.view().version, version)
  await world.deploy('off', {}, { count: 5 })
  await world.after(2)
  assert.deepEqual([world.asked.length, IMAGE_WATCH.list(world.store.view())], [11, []])
})

test('the least age counts from first sight under any leader, and a withdrawn image is not deployed', async () => {
  await using world = await createWorld()
  await world.deploy('digest', { 'min-age': '1d', every: '10h' })
  world.registry.tags['1'] = 2
  assert.equal(await world.after(31), '1 1')
  // After the last regular check before it is old enough.
  world.registry.tags['1'] = 3
  assert.equal(await world.after(15), '1 1')
  await world.changeLeader()
  assert.equal(await world.after(11), '1 1')
  assert.equal(await world.after(2), '1 3')
})

test('an update waits for its window, in its time zone', async () => {
  await using world = await createWorld()
  await world.deploy('digest', { window: 'CRON_TZ=Europe/Berlin * 3-4 * * tue', every: '7h' })
  world.registry.tags['1'] = 2
  assert.equal(await world.after(25.75), '1 1')
  assert.equal(await world.after(0.5), '1 2')
  world.registry.tags['1'] = 3
  assert.equal(await world.after(48), '1 2')
})

test('a tag that moves faster than the least age is a trouble, while versions grow up side by side', async () => {
  await using world = await createWorld()
  await world.deploy('digest', { 'min-age': '3h' })
  for (const digit of [2, 3, 4, 5, 6, 7]) {
    world.registry.tags['1'] = digit
    assert.equal(await world.after(2), '1 1')
  }
  assert.match(world.troubles()[0]?.title ?? '', /No newer image reaches the minimum age for s_0/)
  await world.deploy('~1.4', { 'min-age': '3h' }, { tag: '1.4.0' })
  const seen = []
  for (const digit of [2, 3, 4]) {
    world.registry.tags[`1.4.${digit}`] = digit
    seen.push(await world.after(2.25))
  }
  assert.deepEqual(seen, ['1.4.0 1', '1.4.2 2', '1.4.3 3'])
})

test('an index that has changed only for other architectures, or lacks ours, is no news', async () => {
  await using world = await createWorld()
  await world.deploy('digest')
  world.registry.manifests.set(2, ['amd64=1', 'riscv64=2']).set(3, ['arm64=3'])
  for (const digit of [2, 3]) {
    world.registry.tags['1'] = digit
    assert.equal(await world.after(5), '1 1')
    assert.deepEqual(world.troubles(), [])
  }
  assert.equal(world.asked.filter(topic => topic === 'manifests').length, 3)
  await world.after(48)
  assert.match(world.troubles()[0]?.cause ?? '', /is not built for amd64/)
})

test("a deployment of the same file keeps the updated image, and a rollback's image is skipped", async () => {
  await using world = await createWorld()
  const deploy = async () => world.deploy('~1.4', {}, { tag: '1.4.0' })
  await deploy()
  Object.assign(world.registry.tags, { '1.4.9': 2, '1.4.10': 3, '1.5.0': 4, '1.4.11-rc1': 5 })
  assert.equal(await world.after(1.5), '1.4.10 3')
  assert.match(
    world.store.view().get('stack', 's')?.revisions.at(-1)?.message ?? '',
    /^image update: s_0 to app:1.4.10@/,
  )
  assert.equal(await deploy(), 'none')
  await world.rollBack()
  await world.changeLeader()
  assert.equal(await world.after(5), '1.4.0 1')
  world.registry.tags['1.4.11'] = 6
  assert.equal(await world.after(1.5), '1.4.11 6')
})

test('after an image update has rolled back by itself, a rollback undoes the deployment before it', async () => {
  await using world = await createWorld()
  const labelNow = () => world.store.view().findByName('service', 's_0')?.spec?.annotations?.labels['shoal.update']
  for (const range of ['^1', '~1.4']) await world.deploy(range, {}, { tag: '1.4.0' })
  world.registry.tags['1.4.1'] = 2
  assert.equal(await world.after(1.5), '1.4.1 2')
  await world.store.update(tx => {
    const service = tx.findByName('service', 's_0')
    assert.ok(service?.previousSpec)
    const updateStatus = make('UpdateStatus', { state: 'rollback-completed' })
    const rollout = make('Outcome', { state: 'failed', isRolledBack: true })
    tx.update('service', { ...service, spec: service.previousSpec, updateStatus, rollout })
  }, signal)
  for (const range of ['^1', '~1.4']) {
    await world.rollBack()
    assert.deepEqual([labelNow(), await world.after(2)], [range, '1.4.0 1'])
  }
})

test('an older answer does not replace a digest that was just deployed, but the tag may move back', async () => {
  await using world = await createWorld()
  await world.deploy('digest')
  world.registry.tags['1'] = 2
  await world.deploy('digest', {}, { digit: 2 })
  assert.equal(await world.after(2), '1 2')
  world.registry.tags['1'] = 1
  assert.equal(await world.after(2), '1 1')
})

test('notify changes nothing and is one trouble for all; so is a refusal, which is written once', async () => {
  await using world = await createWorld()
  await world.deploy('notify ^1', {}, { tag: '1.4.0', count: 2 })
  world.registry.tags['1.5.0'] = 2
  assert.equal(await world.after(2), '1.4.0 1')
  assert.deepEqual(
    world.troubles().map(({ title }) => title),
    ['There is a newer image for s_0, s_1'],
  )
  world.registry.error = 'toomanyrequests'
  await world.after(1)
  const [{ version }, questions] = [world.store.view(), world.asked.length]
  await world.after(3)
  assert.deepEqual([world.store.view().version, world.asked.length], [version, questions + 3])
  assert.deepEqual(
    world.troubles().map(({ kind }) => kind),
    ['image-available', 'image-update-stuck'],
  )
})

test('a range follows tags of the same form, by their numbers', () => {
  const tags = '1.4.2 v1.4.3 1.4 1.4.10 1.4.3-alpine 1.4.4-alpine3.20 1.4.1 2022.04.1 2021.12.1 17 18 20260101'.split(
    ' ',
  )
  const from = (own: string, more = ''): string => tagsFrom(own, [...tags, ...more.split(' ')], () => true).join(' ')
  assert.equal(from('1.4.2'), '1.4.10 1.4.2')
  assert.equal(from('v1.4.0'), 'v1.4.3')
  assert.equal(from('1.4.0-alpine'), '1.4.3-alpine')
  assert.equal(from('2021.12.1'), '2022.04.1 2021.12.1')
  assert.equal(from('17'), '18 17')
  assert.equal(from('2.1-ls9', '2.1-ls10 2.1-ls8 2.1-rc11'), '2.1-ls10')
  assert.equal(from('2.1-pg16', '2.2-pg17 2.2-pg16'), '2.2-pg16')
})

test('a prerelease is followed by its release, and a build number after an underscore may change', async () => {
  for (const [tag, range, others, expected] of [
    ['1.2.3-rc.1', '^1', '1.2.3-rc.2', '1.2.3-rc.2'],
    ['1.2.3-rc.1', '^1', '1.2.3-rc.2 1.2.3', '1.2.3'],
    ['1.2.3-rc1', '~1.2', '1.2.3-rc10 1.2.3 1.2.4', '1.2.4'],
    ['1.2.3-beta.1', '^1', '1.3.0 1.4.0-beta.1', '1.3.0'],
    ['1.2.3-beta2-alpine', '^1', '1.2.3-rc1-alpine 1.2.3-alpha9-alpine', '1.2.3-rc1-alpine'],
    ['21.0.4_7-jre', '^21', '21.0.6_7-jre 21.0.7_6-jre', '21.0.7_6-jre'],
    ['1.4', '^1', '1.4.7 1.5-rc1 1.5-nightly 2.0-alpine', '1.4'],
  ] as const) {
    await using world = await createWorld()
    world.registry.tags = { [tag]: 1, ...Object.fromEntries(others.split(' ').map((each, at) => [each, at + 2])) }
    await world.deploy(range, {}, { tag })
    assert.deepEqual([(await world.after(50)).split(' ')[0], world.troubles()], [expected, []])
  }
})

test('a higher version in the range that has another form is reported, and written once', async () => {
  for (const [tag, label, other, hours] of [
    ['1.41.3.9314-a0bfb8370', '^1', '1.42.1.10060-4e8b05daf', 1],
    ['1.25.3-alpine3.18', 'notify ^1', '1.27.3-alpine3.20', 1],
    ['1.4.0-bullseye', '^1', '1.5.0-bookworm', 49],
    ['1.4.0', '^1', 'v1.5.0', 49],
  ] as const) {
    await using world = await createWorld()
    world.registry.tags = { [tag]: 1, [other]: 2 }
    await world.deploy(label, {}, { tag })
    await world.after(0.25)
    const { version } = world.store.view()
    assert.deepEqual([await world.after(hours), world.store.view().version], [`${tag} 1`, version])
    assert.equal(
      world.troubles()[0]?.cause,
      `The registry has ${other}, but only tags of the form of ${tag} are followed.`,
    )
  }
})

test('an open range passes over a higher version that was built years before the running one', async () => {
  await using world = await createWorld()
  world.registry.tags = { '5.2.3': 1, '5.2.4': 2, '20.04.1': 3, '20.03.0': 3, '14.3.9-ubuntu': 3 }
  world.registry.created.set(1, '2026-01-01T00:00:00Z').set(2, '2026-01-02T00:00:00Z').set(3, '2021-05-01T00:00:00Z')
  await world.deploy('*', {}, { tag: '5.2.3' })
  assert.deepEqual([await world.after(50), world.troubles()], ['5.2.4 2', []])
  assert.deepEqual(IMAGE_WATCH.list(world.store.view())[0]?.value.outdated, ['20.04.1', '14.3.9-ubuntu'])
  // A reproducible build has no real date.
  world.registry.tags['6.0.0'] = 4
  world.registry.created.set(4, '1970-01-01T00:00:00Z')
  assert.equal(await world.after(2), '6.0.0 4')
})

test('a range that no longer has the updated image does not keep it', async () => {
  await using world = await createWorld()
  await world.deploy('^1', {}, { tag: '1.4.0' })
  world.registry.tags['1.5.0'] = 2
  assert.equal(await world.after(2), '1.5.0 2')
  await world.deploy('~1.4', {}, { tag: '1.4.0' })
  assert.deepEqual([await world.after(2), world.troubles()], ['1.4.0 1', []])
})

test('labels that cannot work are refused with their cause', async () => {
  await using world = await createWorld()
  for (const label of ['true', '1.4', '~', 'notify always', ''])
    await assert.rejects(world.deploy(label), /is not digest, a range of versions such as/)
  for (const label of [' Digest ', '>= 1.0, < 2', '1.x || 2.*', 'notify digest', '~2022.04']) await world.deploy(label)
  await assert.rejects(world.deploy('^1', {}, { tag: 'latest' }), /needs a version as its tag/)
  await assert.rejects(world.deploy('digest', { window: '02:00-04:00' }), /is not the five fields of cron/)
  await assert.rejects(world.deploy('digest', { every: '60' }), /"60" is not a duration/)
  await assert.rejects(world.deploy('notify', { window: '@daily' }), /has no effect with notify/)
})
