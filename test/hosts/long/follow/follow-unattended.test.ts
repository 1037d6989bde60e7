/** A followed stack keeps to its ref and its files, and is deployed only by commits that change it. */
import assert from 'node:assert/strict'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { AuditEntry } from '../../../../src/api/dashboard/access.ts'
import { dispose } from '../../../support/dispose.ts'
import { FollowLab, sleeperFile } from './follow/follow-lab.ts'

let world: FollowLab
before(async () => {
  world = await FollowLab.up('shoalfollowu', 1)
})
after(() => dispose(world))

const idle = (version: string, keys = 'image: busybox'): string =>
  `services: { web: { ${keys}, hostname: ${version}, deploy: { replicas: 0, update_config: { monitor: 100ms } } } }`
const inspect = async (stack: string, field = 'Hostname'): Promise<string> =>
  world.lab.ok(1, 'service', 'inspect', '-f', `{{.Spec.TaskTemplate.ContainerSpec.${field}}}`, `${stack}_web`)

test('a branch does not take the place of the followed tag, and a commit can be followed by its id', async () => {
  const repository = world.server.create('refs')
  const release = repository.push('Release', { 'compose.yaml': idle('release') })
  repository.git('tag', '-am', 'Release', 'v1')
  repository.git('push', '-q', 'origin', 'v1')
  await world.follow('refs', `${repository.https}#v1`)
  await world.reaches('refs', 'synced', release)
  const later = repository.push('Unreviewed', { 'compose.yaml': idle('unreviewed') })
  repository.git('push', '-q', 'origin', 'HEAD:refs/heads/v1')
  await world.shoal(0, ['stack', 'sync', '--wait', 'refs'])
  repository.git('push', '-q', 'origin', ':refs/tags/v1')
  assert.equal((await world.reaches('refs', 'unreachable')).Reason, 'The repository has no tag v1.')
  assert.equal(await inspect('refs'), 'release')
  const said = await world.shoal(0, ['stack', 'follow', 'refs', `${repository.https}#mian`])
  assert.match(said, /Warning: The repository has no branch or tag mian/)
  await world.follow('refs', `${repository.https}#${later}`)
  await world.reaches('refs', 'synced', later)
  await world.remove('refs')
})

test('a commit that would be read from other files is refused until they are named', async () => {
  const repository = world.server.create('files')
  const first = { 'docker-compose.yml': idle('first', 'build: .'), Dockerfile: 'FROM busybox\n' }
  repository.push('First', first)
  await world.follow('files', repository, '--prune', '--yes')
  await world.reaches('files', 'synced')
  for (const [changes, found] of [
    [{ 'docker-compose.yml': null }, 'Dockerfile'],
    [{ ...first, 'compose.override.yml': idle('laptop') }, 'docker-compose.yml and compose.override.yml'],
    [{ 'compose.override.yml': null, 'compose.yaml': idle('second') }, 'compose.yaml'],
  ] as const) {
    const { Reason } = await world.reaches('files', 'failed', repository.push(found, changes))
    assert(Reason.includes(`from docker-compose.yml, but this commit would be deployed from ${found}.`), Reason)
    assert.equal(await inspect('files'), 'first')
  }
  await world.follow('files', repository, '-f', 'compose.yaml')
  await world.reaches('files', 'synced')
  assert.equal(await inspect('files'), 'second')
  await world.remove('files')
})

test("another team's commits and submodules leave a rollback, a hotfix and a rebuilt image alone", async () => {
  const repository = world.server.create('mono')
  const version = (name: string) => ({ 'shop/compose.yaml': idle(name, 'build: { context: ., no_cache: true }') })
  const good = repository.push('Good', {
    ...version('good'),
    'shop/Dockerfile': 'FROM busybox\nRUN date +%s >/built\n',
  })
  await world.follow('mono', `${repository.https}#main:shop`)
  await world.reaches('mono', 'synced', good)
  mkdirSync(join(repository.clone, 'billing/theme'), { recursive: true })
  repository.git('update-index', '--add', '--cacheinfo', `160000,${good},billing/theme`)
  await world.reaches('mono', 'synced', repository.push('A submodule'))
  assert.deepEqual(await world.history('mono'), [good])

  await world.reaches('mono', 'synced', repository.push('Bad', version('bad')))
  await world.shoal(0, ['stack', 'rollback', 'mono'])
  await world.reaches('mono', 'held', repository.push('Notes', { 'billing/README': 'one' }))
  assert.deepEqual([await inspect('mono'), await world.troubles('mono')], ['good', []])
  await world.reaches('mono', 'synced', repository.push('A new file in the image', { 'shop/file': 'x' }))

  repository.save({ 'billing/hotfix.yaml': idle('hotfix') })
  const said = await world.shoal(0, ['up', '-p', 'mono', '-f', join(repository.clone, 'billing/hotfix.yaml')])
  assert.match(said, /Warning: this stack follows https:/)
  await world.reaches('mono', 'drifted', repository.push('More notes'))
  assert.equal(await inspect('mono'), 'hotfix')
  await world.shoal(0, ['stack', 'sync', '--wait', 'mono'])
  assert.equal(await inspect('mono'), 'bad')
  await world.remove('mono')
})

test('a crashing version is not tried again for a file of its context that the image lacks', async () => {
  const repository = world.server.create('crash')
  const file = sleeperFile().replace('image: busybox', 'build: .').replace('monitor: 100ms', 'monitor: 2s')
  repository.push('Good', { 'compose.yaml': file, Dockerfile: 'FROM busybox\n' })
  await world.follow('crash', repository)
  await world.reaches('crash', 'synced')
  const bad = repository.push('Crashes', { Dockerfile: 'FROM busybox\nENTRYPOINT ["false"]\n' })
  await world.reaches('crash', 'rolled back', bad)
  const state = async () => [await world.history('crash'), (await world.trouble('crash', 'sync-failed')).ID]
  const earlier = await state()
  const { Reason } = await world.reaches('crash', 'rolled back', repository.push('Notes', { README: 'x' }))
  assert(Reason.startsWith(`Commit ${bad.slice(0, 7)} is not deployed`), Reason)
  assert.deepEqual(await state(), earlier)
  await world.remove('crash')
})

test('the volume of a removed stack with a longer name stays closed, and no new stack gets such a name', async () => {
  const repository = world.server.create('prefix')
  const mounting = (volume: string): string => sleeperFile(`volumes: ["${volume}:/data"]`, `volumes: { ${volume}: {} }`)
  repository.push('Theirs', { 'compose.yaml': mounting('admin_data'), 'admin.yaml': mounting('data') })
  const deploy = ['stack', 'deploy', '--detach=false', '-c', join(repository.clone, 'admin.yaml'), 'shop_admin']
  await world.shoal(0, deploy)
  await world.shoal(0, ['stack', 'rm', 'shop_admin'])
  await world.follow('shop', repository)
  assert.match((await world.reaches('shop', 'failed')).Output ?? '', /shop_admin_data is used by .* somebody else/)
  assert.match(await world.shoal(1, deploy), /would begin with shop_, and a followed repository may use such names/)
  await world.remove('shop')
})

test('a refused commit is in the audit log, and its output names the line of the file', async () => {
  const repository = world.server.create('audit')
  const commit = repository.push('Binds', { 'compose.yaml': sleeperFile('volumes: ["/etc/localtime:/etc/localtime"]') })
  await world.follow('audit', repository)
  const { Output = '' } = await world.reaches('audit', 'failed', commit)
  assert.match(Output, /^a deployer may not do this:\ncompose.yaml:7:\d+: services.app.volumes: not bind.*TZ/m)
  const entries = await world.get<readonly AuditEntry[]>('/shoal/audit')
  const refusal = entries.find(({ Who }) => Who === `commit ${commit.slice(0, 7)}`)
  assert.deepEqual([refusal?.Via, refusal?.Action, refusal?.Status], ['git', 'stack plan', 403])
  const missing = sleeperFile('secrets: [key]', 'secrets: { key: { external: true } }')
  const failed = await world.reaches('audit', 'failed', repository.push('Missing', { 'compose.yaml': missing }))
  assert.match(failed.Output ?? '', /secret not found: key/)
  await world.remove('audit')
})

test('a followed stack deploys a job without its backup if it is told to, once or always', async () => {
  const repository = world.server.create('jobs')
  const file = (version: string) => ({
    'compose.yaml': sleeperFile(
      'volumes: [data:/d]',
      `  job: { image: busybox, command: [echo, ${version}], deploy: { mode: replicated-job } }\nvolumes: { data: {} }`,
    ),
  })
  const first = repository.push('First', file('one'))
  await world.follow('jobs', repository)
  await world.reaches('jobs', 'synced', first)
  const folder = join(world.lab.folder, 'backups')
  const settings = `RESTIC_REPOSITORY=${folder}\nRESTIC_PASSWORD=x\nSHOAL_STATE_KEY=0123456789abcdef\n`
  await world.shoal(0, ['backup', 'enable', '-'], settings)
  rmSync(folder, { recursive: true })
  const { Output } = await world.reaches('jobs', 'failed', repository.push('Second', file('two')))
  assert.match(Output ?? '', /Nothing was deployed[^]*shoal stack sync --no-backup/)
  await world.shoal(0, ['stack', 'sync', '--no-backup', '--wait', 'jobs'])
  await world.follow('jobs', repository, '--no-backup')
  await world.reaches('jobs', 'synced', repository.push('Third', file('three')))
  await world.shoal(0, ['backup', 'disable'])
  await world.remove('jobs')
})
