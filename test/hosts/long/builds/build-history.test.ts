/** `docker buildx history`: what the daemon knows of past and running builds. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() ? false : 'needs root and a runtime'
let lab: Lab
let user: BuildxUser

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalbuildhistory', 1)
  user = new BuildxUser(lab)
})
after(async () => {
  if (skip === false) await lab[Symbol.asyncDispose]()
})

interface Build {
  readonly ref: string
  readonly status: string
  readonly total_steps: number
  readonly completed_steps: number
  readonly cached_steps: number
}
/** The latest first. */
const builds = async (...args: readonly string[]): Promise<readonly Build[]> =>
  (await user.ok('buildx', 'history', 'ls', '--format', 'json', ...args))
    .split('\n')
    .filter(line => line !== '')
    .map(line => JSON.parse(line) as Build)

test('buildx history lists, shows and removes builds, also after a restart of the daemon', { skip }, async () => {
  const who = `someone ${process.pid}`
  user.write({ Dockerfile: ['FROM busybox', 'ARG WHO', 'RUN echo "made by $WHO"', 'COPY Dockerfile /'] })
  await user.ok('build', '-t', 'site', '--build-arg', `WHO=${who}`, '--label', 'a=b', '.')
  await user.ok('build', '-t', 'site', '--build-arg', `WHO=${who}`, '--label', 'a=b', '.')
  user.write({ Broken: ['FROM busybox', 'RUN echo before; exit 3'] })
  assert.notEqual((await user.docker('build', '-f', 'Broken', '.')).status, 0)
  const [failed, again, first, ...others] = await builds()
  assert(failed !== undefined && again !== undefined && first !== undefined)
  assert.deepEqual([failed.status, again.status, first.status, others.length], ['Error', 'Completed', 'Completed', 0])
  assert.equal(first.completed_steps, first.total_steps)
  assert(again.cached_steps > first.cached_steps)
  assert.deepEqual((await builds('--filter', 'status=error')).length, 1)

  await lab.lab('stop', '1')
  await lab.start(1)
  assert.deepEqual(await builds(), [failed, again, first])
  const refOf = ({ ref }: Build): string => ref.slice(ref.lastIndexOf('/') + 1)
  assert.match(await user.ok('buildx', 'history', 'logs', refOf(first)), new RegExp(`made by ${who}`))
  const shown = await user.ok('buildx', 'history', 'inspect', refOf(first))
  assert.match(shown, new RegExp(`WHO\\s+${who}`))
  assert.match(shown, /^a\s+b$/m)
  assert.match(shown, /Build Steps:\s+\d+\/\d+/)
  const broken = await user.ok('buildx', 'history', 'inspect', refOf(failed))
  assert.match(broken, /exit code: 3/)
  assert.match(await user.ok('buildx', 'history', 'logs', refOf(failed)), /before/)

  await user.ok('buildx', 'history', 'rm', refOf(first))
  assert.deepEqual(await builds(), [failed, again])
  assert.match((await user.docker('buildx', 'history', 'rm', refOf(first))).stderr, /no record of a finished build/)
  await user.ok('buildx', 'history', 'rm', '--all')
  assert.deepEqual(await builds(), [])
  assert.deepEqual(readdirSync(join(lab.folder, 'h1/data/build/history')), [])
})

test('a running build is listed, and its output can be followed beside its own client', { skip }, async () => {
  user.write({ Dockerfile: ['FROM busybox', 'RUN echo begun; sleep 3; echo done'] })
  const building = user.docker('build', '--no-cache', '.')
  const [running] = await eventually('the build is listed', 20_000, async () => {
    const all = await builds()
    return all.length > 0 ? all : undefined
  })
  assert.equal(running?.status, 'Running')
  assert.match(await user.ok('buildx', 'history', 'inspect'), /\(running\)/)
  assert.match(await user.ok('buildx', 'history', 'logs'), /begun[^]*done/)
  assert.match((await building).stderr, /begun[^]*done/)
})
