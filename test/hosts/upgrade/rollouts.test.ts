/** Deployments of the shop while its managers are upgraded from 0.3.0. */
import assert from 'node:assert/strict'
import { join, resolve } from 'node:path'
import test from 'node:test'
import { SHOP } from '../../support/applications/examples.ts'
import { clusterPlatform, loadImages } from '../../support/applications/platforms.ts'
import { Project } from '../../support/applications/project.ts'
import { Lab } from '../../support/lab.ts'
import { releasedBuild, startBuild, VERSION_0_3 } from './released-build.ts'

test('an update outlasts the upgrade, and both command lines roll back before and after it', async t => {
  const released = await releasedBuild(VERSION_0_3)
  await using lab = await Lab.up('shoaloldrollout', 0, { idleHosts: 1, images: false })
  await startBuild(lab, released, 1)
  await lab.form(1, 1)
  const [oldClient, newClient] = [join(released, 'deploy/bin/shoal'), resolve('deploy/bin/shoal')]
  const platform = { ...clusterPlatform(lab), workers: [1], program: oldClient }
  await loadImages(platform, [1], SHOP.images)
  const shop = new Project(platform, SHOP)
  await shop.ok('swarm', 'update', '--http-ingress', 'true')
  const web = { deploy: { replicas: 3, update_config: { order: 'start-first', delay: '5s' } } }
  const version = (VERSION: string, worker = {}): void =>
    void shop.override({ services: { web: { ...web, environment: { VERSION } }, worker } })
  const failWith = async (program: string, kept: string, target: number): Promise<void> => {
    platform.program = program
    version(kept, { command: 'false' })
    assert.match((await shop.run('up', '-q')).said, new RegExp(`was rolled back to revision ${target}`))
  }
  version('one')
  await shop.up(...shop.hostFlags())
  await failWith(newClient, 'one', 1)

  platform.program = oldClient
  const updated = async (): Promise<readonly string[]> => {
    const ids = (await lab.ok(1, 'service', 'ps', '-q', 'shop_web')).split('\n')
    const tasks = await lab.ok(1, 'inspect', '-f', '{{.Status.State}} {{.Spec.ContainerSpec.Env}}', ...ids)
    return tasks.split('\n').flatMap(line => (line.includes('VERSION=two') ? line.split(' ', 1) : []))
  }
  const database = await shop.container('db')
  const traffic = await shop.underTraffic(async () => {
    version('two')
    await shop.up('--detach')
    await shop.waitFor('one new task runs', async () => assert.deepEqual(await updated(), ['running']))
    await lab.lab('kill', '1')
    await lab.start(1)
    await shop.waitFor('three new tasks run', async () =>
      assert.equal((await updated()).join(), 'running,running,running'),
    )
    platform.program = newClient
    await shop.waitFor('revision 4 succeeds', async () =>
      assert.match(await shop.ok('stack', 'history', 'shop'), /^4 .* succeeded/m),
    )
  })
  t.diagnostic([traffic.summary(), ...traffic.failures.slice(0, 1)].join(': '))
  assert.deepEqual(await shop.container('db'), database)
  await failWith(newClient, 'two', 4)
  await failWith(oldClient, 'two', 6)
  await shop.verify()
})
