/** Images, cache and cache mounts, as released builds stored them, under the present one. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { BuildxUser } from '../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../support/current-docker.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { CLASSIC_BUILDER, releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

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
  'COPY --from=made /src /site',
  'CMD cat /site/page /site/greeting /site/built',
]
/** Version 0.1.0 builds this wrongly in three ways, and caches the results. */
const MISBUILT = [
  'FROM busybox AS fetch',
  'RUN cat /proc/sys/kernel/random/uuid >/source',
  'FROM fetch',
  'RUN cp /source /program',
  'COPY --chmod=777 storage /storage',
  'ENV MODE=production',
  'ARG MODE=staging',
  'RUN echo $MODE >/mode',
  'CMD cmp -s /source /program; echo $? $(stat -c %a /storage) $(cat /mode)',
]

for (const commit of [CLASSIC_BUILDER, STICKY_VOLUMES])
  describe(`after ${commit}`, () => {
    let lab: Lab
    let user: BuildxUser
    let printed = ''
    const buildClassic = async (tag: string): Promise<string> => {
      const { status, stdout, stderr } = await user.sh('DOCKER_BUILDKIT=0 docker build -t "$1" .', tag)
      assert.equal(status, 0, stderr)
      return stdout
    }

    before(async () => {
      const released = await releasedBuild(commit)
      lab = await Lab.up('shoaloldcache', 0, { idleHosts: 1, images: false })
      await startBuild(lab, released, 1)
      await lab.importBusybox([1])
      user = new BuildxUser(lab)
      user.write({ Dockerfile: DOCKERFILE, page: 'a page\n', 'bad/Dockerfile': MISBUILT, 'bad/storage/file': '' })
      await (commit === CLASSIC_BUILDER ? buildClassic('site') : user.ok('build', '-t', 'site', '.'))
      printed = await lab.ok(1, 'run', '--rm', 'site')
      if (commit === STICKY_VOLUMES) {
        await user.ok('build', 'bad')
        await user.ok('build', '--no-cache-filter', 'fetch', '-t', 'bad', 'bad')
        assert.equal(await lab.ok(1, 'run', '--rm', 'bad'), '1 755 production')
      }
      await lab.lab('stop', '1')
      await lab.start(1)
    })
    after(() => dispose(lab))

    test('an image of the released builder runs, and can be the base of a new one', async () => {
      assert.match(printed, /^a page\nhello world\n[-0-9a-f]{36}$/)
      assert.equal(await lab.ok(1, 'run', '--rm', 'site'), printed)
      user.write({ 'next/Dockerfile': ['FROM site', 'RUN grep world /site/greeting >/found', 'CMD cat /found'] })
      await user.ok('build', '-t', 'next', 'next')
      assert.equal(await lab.ok(1, 'run', '--rm', 'next'), 'hello world')
    })

    test('the released cache gives no wrong result', async () => {
      await user.ok('build', '-t', 'good', 'bad')
      assert.equal(await lab.ok(1, 'run', '--rm', 'good'), '0 777 staging')
    })

    test("steps run once more by either API, and the cache mount has the released builder's files", async () => {
      await user.ok('build', '-t', 'again', '.')
      assert.doesNotMatch(await buildClassic('classic'), /Using cache/)
      user.write({ 'log/Dockerfile': ['FROM busybox', 'RUN --mount=type=cache,target=/kept wc -l </kept/log >/lines'] })
      await user.ok('build', '-t', 'log', 'log')
      assert.equal(await lab.ok(1, 'run', '--rm', 'log', 'cat', '/lines'), '3')
    })

    test('a prune removes the released cache, and leaves the images', async () => {
      await user.ok('builder', 'prune', '--all', '--force')
      assert.match(await user.ok('buildx', 'du'), /^Total:\s+0B$/m)
      assert.equal(await lab.ok(1, 'run', '--rm', 'site'), printed)
    })
  })
