import assert from 'node:assert/strict'
import { test } from 'node:test'
import { untilAborted } from '../../../../src/base/async/abort.ts'
import { FakeClock } from '../../../../src/platform/clock/fake-clock.ts'
import { ClientBuilds, runInBuild } from './client-builds.ts'

test('calls about a build that never starts end after a while, and nothing is kept of it', async () => {
  const clock = new FakeClock()
  const builds = new ClientBuilds(clock)
  const asked = builds.get('none')
  const started = builds.start('one')
  await clock.advance(30_000)
  assert.match(String(asked.stop.signal.reason), /no such job none/)
  assert.equal(started.stop.signal.aborted, false)
  await clock.advance(30_000)
  assert.notEqual(builds.get('none'), asked)
  assert.equal(builds.get('one'), started)
  assert.throws(() => builds.start('one'), /job ID one exists/)
})

test('the end of a build releases what its calls take while they stop, also when one release fails', async () => {
  const builds = new ClientBuilds(new FakeClock())
  const build = builds.start('one')
  const released: string[] = []
  build.held.push(() => Promise.reject(new Error('busy')))
  const call = runInBuild(build, async () => {
    await untilAborted(build.stop.signal)
    await new Promise(setImmediate)
    build.held.push(async () => void released.push('folder'))
  })
  await builds.end('one', new Error('cancelled'))
  assert.deepEqual(released, ['folder'])
  await call
  await assert.rejects(
    runInBuild(build, () => Promise.resolve()),
    /cancelled/,
  )
})

test('an image that two builds have made is unused after the second, unless one keeps it', async () => {
  const builds = new ClientBuilds(new FakeClock())
  const [first, second] = [builds.start('first'), builds.start('second')]
  for (const id of ['own', 'both', 'kept']) first.addedImages.add(id)
  for (const id of ['both', 'kept']) second.results.add(id)
  second.kept.add('kept')
  await builds.end('first', undefined)
  assert.deepEqual(builds.unusedOf(first), ['own'])
  await builds.end('second', undefined)
  assert.deepEqual(builds.unusedOf(second), ['both'])
})
