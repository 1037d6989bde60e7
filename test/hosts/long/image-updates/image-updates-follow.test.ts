/** Image updates in a stack that follows a repository. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { eventually } from '../../../support/until.ts'
import { FollowLab, LIMIT_MS, REGISTRY, sleeperFile } from '../follow/follow/follow-lab.ts'

const skip = hasRegistry() ? false : 'needs docker-registry and skopeo (deploy/setup/install.sh test)'

test('an updated image is no drift, and neither a sync nor the next commit takes it back', { skip }, async () => {
  await using world = await FollowLab.up('shoalimagesf', 1)
  await using _registry = await DebianRegistry.start(world.lab, 1, { address: '127.0.0.1', port: 5000 })
  const { lab } = world
  const push = async (tag: string): Promise<void> => {
    await lab.ok(1, 'import', '-c', `ENV TAG=${tag}`, join(lab.folder, 'busybox.tar'), `${REGISTRY}/app:${tag}`)
    await lab.ok(1, 'push', `${REGISTRY}/app:${tag}`)
  }
  const inspect = async (format: string): Promise<string> => lab.ok(1, 'service', 'inspect', '-f', format, 'shop_app')
  const fileWith = (keys: string) => ({
    'compose.yaml': sleeperFile(keys)
      .replace('busybox', `${REGISTRY}/app:1.4.0`)
      .replace('deploy: {', 'deploy: { labels: { shoal.update: "~1.4", shoal.update.every: 1s },'),
  })
  await push('1.4.0')
  const repository = world.server.create('shop')
  const first = repository.push('First', fileWith(''))
  await world.follow('shop', repository)
  await world.reaches('shop', 'synced', first)

  await push('1.4.1')
  await eventually('the update has completed', LIMIT_MS, async () => {
    assert.match(
      await inspect('{{.Spec.TaskTemplate.ContainerSpec.Image}} {{.UpdateStatus.State}}'),
      /1\.4\.1@.* completed/,
    )
    return true
  })
  const tasks = await world.tasks('shop')
  await world.afterChecks('shop', 2)
  await world.reaches('shop', 'synced', first)
  assert.deepEqual([await world.troubles('shop'), await world.history('shop')], [[], [first, first]])
  await world.shoal(0, ['stack', 'sync', '--wait', 'shop'])
  assert.equal(await world.tasks('shop'), tasks)

  await world.reaches('shop', 'synced', repository.push('Second', fileWith('hostname: second')))
  assert.match(
    await inspect('{{with .Spec.TaskTemplate.ContainerSpec}}{{.Hostname}} {{.Image}}{{end}}'),
    /^second .*1\.4\.1@/,
  )

  for (const label of ['"off"', '"=1.4.0"']) {
    const file = fileWith('hostname: second')['compose.yaml'].replace('"~1.4"', label)
    const { Reason } = await world.reaches('shop', 'unconfirmed', repository.push(label, { 'compose.yaml': file }))
    assert.match(Reason, /back to an older version than it runs/)
  }
  await world.shoal(0, ['stack', 'sync', '--wait', '--yes', 'shop'])
  assert.match(await inspect('{{.Spec.TaskTemplate.ContainerSpec.Image}}'), /1\.4\.0@/)

  await lab.ok(1, 'service', 'update', '-d', '--label-add', 'shoal.update=notify *', 'shop_app')
  await push('2.0.0-alpine')
  await lab.ok(1, 'service', 'update', '-d', '--image', `${REGISTRY}/app:1.4.1`, 'shop_app')
  await eventually('the tag of another form is reported', LIMIT_MS, async () => {
    assert.match(await world.shoal(0, ['service', 'updates']), /stuck[^]*has 2.0.0-alpine, but only tags of the form/)
    return true
  })

  repository.save({ 'old/Dockerfile': 'FROM busybox\nLABEL numbering=old\n' })
  const old = `${REGISTRY}/app:20.04.1`
  await world.shoal(0, [
    'build',
    '--build-arg',
    'SOURCE_DATE_EPOCH=1600000000',
    '-t',
    old,
    join(repository.clone, 'old'),
  ])
  await lab.ok(1, 'push', old)
  await eventually('the tag of an older image is passed over', LIMIT_MS, async () => {
    assert.match(await world.shoal(0, ['service', 'updates']), /Ignored, since built more than a year .*: 20.04.1/)
    return true
  })
})
