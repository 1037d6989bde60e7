import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import type { Images } from '../engine/engine.ts'
import { STALL_MS, TaskImages, type Cleaning } from './pull-image.ts'

const DIGEST = `sha256:${'a'.repeat(64)}`
const HERE: Readonly<Record<string, readonly string[]>> = {
  'reg.test/app:1': [`reg.test/app@${DIGEST}`],
  'reg.test/loaded:1': [],
  nginx: [`nginx@${DIGEST}`],
  built: [],
  copy: [`nginx@${DIGEST}`],
  [`nginx@${DIGEST}`]: [`nginx@${DIGEST}`],
  bbbb: [`nginx@${DIGEST}`],
}

/** @param answer what a registry does once it was asked */
function world(answer: (signal: AbortSignal) => Promise<void> = async () => {}, cleaning?: Cleaning) {
  const clock = new FakeClock()
  const asked: string[] = []
  /** What the next pull reports after the answer, one each second. */
  const lines: object[] = []
  const logger = new MemoryLogger()
  const images = {
    inspect: async (image: string) => {
      const RepoDigests = HERE[image]
      if (RepoDigests === undefined) throw new ShoalError('not-found', 'no-such-image', `No such image: ${image}`)
      return { Id: `sha256:${'b'.repeat(64)}`, RepoDigests }
    },
    pull: async function* (
      { reference, registryAuth = '' }: { reference: string; registryAuth?: string },
      signal: AbortSignal,
    ) {
      asked.push(`${reference}${registryAuth}`)
      await answer(signal)
      yield { status: `Pulling from ${reference}` }
      for (const line of lines.splice(0)) yield await clock.sleep(1_000, signal).then(() => line)
    },
  }
  const taskImages = new TaskImages({
    images: images as unknown as Images,
    clock,
    logger,
    ...(cleaning && { cleaning }),
  })
  const bring = async (image: string, more: { specVersion?: number; registryAuth?: string } = {}): Promise<unknown> =>
    taskImages.bring(taskOf(image, more), new AbortController().signal)
  const prefetch = (image: string, specVersion = 1): Promise<boolean> =>
    taskImages.prefetch('s', { references: [image], logins: ['+next'], specVersion }, new AbortController().signal)
  return { clock, asked, logger, bring, prefetch, lines }
}

function taskOf(image: string, { specVersion = 1, registryAuth = '' }): Task {
  return make('Task', { id: 't', serviceId: 's', specVersion, spec: { container: { image, registryAuth } } })
}

test('an image is checked for a newer version of its tag, but not if it is local or named by digest', async () => {
  const { asked, bring } = world()
  for (const image of [...Object.keys(HERE), 'missing']) await bring(image)
  assert.deepEqual(asked, ['reg.test/app:1', 'reg.test/loaded:1', 'nginx', 'missing'])
})

test('replicas that start together share one pull; the next version pulls again with its own login', async () => {
  const { asked, bring, clock } = world()
  await Promise.all(Array.from({ length: 30 }, async () => bring('nginx')))
  await bring('nginx')
  assert.deepEqual(asked, ['nginx'])
  await bring('nginx', { specVersion: 2, registryAuth: '+login' })
  assert.deepEqual(asked, ['nginx', 'nginx+login'])
  await clock.advance(61_000)
  await bring('nginx', { specVersion: 2 })
  assert.equal(asked.length, 3)
})

test('an unresponsive registry delays a task for seconds if its image exists; a missing one is retried', async () => {
  const silent = world(
    async signal =>
      new Promise((_, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error))
      }),
  )
  let isDone = false
  const brought = silent.bring('nginx').then(() => (isDone = true))
  await silent.clock.advance(4_900)
  assert.equal(isDone, false)
  await silent.clock.advance(200)
  await brought
  const offline = world(async () => Promise.reject(new Error('offline')))
  for (const image of ['nginx', 'nginx', 'missing', 'missing']) await offline.bring(image)
  assert.deepEqual(offline.asked, ['nginx', 'missing', 'missing'])
})

test('a pull that runs out of space is repeated once if cleaning makes room', async () => {
  const pulls = async (message: string, hasRoom: boolean): Promise<number> => {
    const cleaning = { noteUse: async () => {}, makeRoom: async () => hasRoom }
    const { asked, bring } = world(() => Promise.reject(new Error(message)), cleaning)
    await bring('large')
    return asked.length
  }
  const full = 'ENOSPC: no space left on device, write'
  assert.deepEqual([await pulls(full, true), await pulls(full, false), await pulls('denied', true)], [2, 1, 1])
})

test('a task shares the pull of a prefetch, repeats one that failed, and a local image needs none', async () => {
  const { asked, bring, prefetch } = world()
  assert.deepEqual([await prefetch('nginx'), await prefetch('built')], [true, true])
  await bring('nginx')
  assert.deepEqual(asked, ['nginx+next'])
  const refusing = world(() => Promise.reject(new Error('not found')))
  assert.equal(await refusing.prefetch('typo'), false)
  await refusing.bring('typo')
  assert.deepEqual(refusing.asked, ['typo+next', 'typo'])
})

test('a prefetch lasts while bytes arrive; when they do not, it ends and the task joins its pull', async () => {
  const { asked, bring, prefetch, clock, lines } = world()
  lines.push(...Array.from({ length: 120 }, (_, second) => (second < 70 ? { progress: '=>' } : { status: 'Retrying' })))
  const startMs = clock.monotonicMs()
  const ended = prefetch('large').then(isHere => [isHere, clock.monotonicMs() - startMs])
  await clock.advance(100_000)
  assert.deepEqual(await ended, [false, 70_000 + STALL_MS])
  await Promise.all([bring('large'), clock.advance(30_000)])
  assert.deepEqual(asked, ['large+next'])
})
