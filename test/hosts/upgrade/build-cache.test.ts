/** Images and cache of the classic builder, as a released build stored them, under the present one. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../support/current-docker.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { CLASSIC_BUILDER, releasedBuild, startBuild } from './released-build.ts'

await unpackCurrentDocker()
/** Each step that runs again gives other files. */
const DOCKERFILE = [
  'FROM busybox AS made',
  'ARG WHO=world',
  'WORKDIR /src',
  'COPY page .',
  'RUN --mount=type=cache,target=/kept cat /proc/sys/kernel/random/uuid | tee -a /kept/log >built && ' +
    'echo "hello $WHO" >greeting',
  'FROM busybox',
  'LABEL kept=yes',
  'ENV SHOWN=page',
  'COPY --from=made /src /site',
  'RUN cat /proc/sys/kernel/random/uuid >/later',
  'CMD cat /site/page /site/greeting /site/built /later',
]
let lab: Lab
let user: BuildxUser
let printed = ''

before(async () => {
  const released = await releasedBuild(CLASSIC_BUILDER)
  lab = await Lab.up('shoaloldcache', 0, { idleHosts: 1, images: false })
  await startBuild(lab, released, 1)
  await lab.importBusybox([1])
  user = new BuildxUser(lab)
  user.write({ Dockerfile: DOCKERFILE, page: 'a page\n', 'other/Dockerfile': DOCKERFILE.slice(0, 5), 'other/page': '' })
  await lab.ok(1, 'build', '-q', '-t', 'site', user.folder)
  await lab.ok(1, 'build', '-q', '-t', 'other', `${user.folder}/other`)
  printed = await lab.ok(1, 'run', '--rm', 'site')
  await lab.lab('stop', '1')
  await lab.start(1)
})
after(async () => {
  await dispose(lab)
})

test('an image of the released builder runs, and can be the base of a new one', async () => {
  assert.match(printed, /^a page\nhello world\n[-0-9a-f]{36}\n[-0-9a-f]{36}$/)
  assert.equal(await lab.ok(1, 'run', '--rm', 'site'), printed)
  user.write({ 'next/Dockerfile': ['FROM site', 'RUN grep world /site/greeting >/found', 'CMD cat /found'] })
  await user.ok('build', '-t', 'next', 'next')
  assert.equal(await lab.ok(1, 'run', '--rm', 'next'), 'hello world')
})

test("today's docker build takes all steps of the released builder's cache", async () => {
  const output = await user.ok('build', '-t', 'again', '.')
  const steps = [...output.matchAll(/^#(\d+) \[(?!internal).* \d\/\d\] (?!FROM)/gm)].map(([, id]) => id)
  assert.equal(new Set(steps).size, 5, output)
  for (const id of steps) assert.match(output, new RegExp(`^#${id} CACHED$`, 'm'), output)
  assert.equal(await lab.ok(1, 'run', '--rm', 'again'), printed)
})

test("a change runs the steps from there on, and the cache mount has the released builder's files", async () => {
  user.write({ page: 'another page\n' })
  const output = await user.ok('build', '-t', 'changed', '.')
  const [, workdir] = /^#(\d+) \[made 2\/4\] WORKDIR \/src$/m.exec(output) ?? []
  assert.match(output, new RegExp(`^#${workdir} CACHED$`, 'm'), output)
  const [page, , built] = (await lab.ok(1, 'run', '--rm', 'changed')).split('\n')
  assert.equal(page, 'another page')
  assert(!printed.includes(built ?? ''), 'RUN has run again')
  user.write({ 'log/Dockerfile': ['FROM busybox', 'RUN --mount=type=cache,target=/kept wc -l </kept/log >/lines'] })
  await user.ok('build', '-t', 'log', 'log')
  assert.equal(await lab.ok(1, 'run', '--rm', 'log', 'cat', '/lines'), '3')
})

test('the classic builder of the present build takes the released cache too', async () => {
  user.write({ page: 'a page\n' })
  const output = await lab.ok(1, 'build', '-t', 'classic', user.folder)
  assert.equal(output.match(/---> Using cache/g)?.length, 9, output)
  assert.equal(await lab.ok(1, 'run', '--rm', 'classic'), printed)
})
