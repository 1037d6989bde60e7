/** The shop's only manager is upgraded from 0.4.0, whose tasks have no verdicts, in the middle of an update. */
import assert from 'node:assert/strict'
import { join, resolve } from 'node:path'
import test from 'node:test'
import { SHOP } from '../../support/applications/examples.ts'
import { clusterPlatform, loadImages } from '../../support/applications/platforms.ts'
import { Project } from '../../support/applications/project.ts'
import { Lab } from '../../support/lab.ts'
import { releasedBuild, startBuild, VERSION_0_4 } from './released-build.ts'

test('the update goes on with the tasks that it has, and no request fails once the daemon is back', async t => {
  const released = await releasedBuild(VERSION_0_4)
  await using lab = await Lab.up('shoaloldupdate', 0, { idleHosts: 1, images: false })
  await startBuild(lab, released, 1)
  await lab.form(1, 1)
  const platform = { ...clusterPlatform(lab), workers: [1], program: join(released, 'deploy/bin/shoal') }
  await loadImages(platform, [1], SHOP.images)
  const shop = new Project(platform, SHOP)
  await shop.ok('swarm', 'update', '--http-ingress', 'true')
  const deploy = { replicas: 3, update_config: { order: 'start-first', delay: '8s' } }
  shop.override({ services: { web: { deploy } } })
  await shop.up(...shop.hostFlags())

  /** The id and state of each task that the update has created. */
  const updated = async (): Promise<readonly string[]> => {
    const ids = (await lab.ok(1, 'service', 'ps', '-q', 'shop_web')).split('\n')
    const tasks = await lab.ok(1, 'inspect', '-f', '{{.ID}} {{.Status.State}}|{{.Spec.ContainerSpec.Env}}', ...ids)
    return tasks.split('\n').flatMap(line => (line.includes('VERSION=two') ? line.split('|', 1) : []))
  }
  let first = ''
  const restart = { fromMs: 0, toMs: 0 }
  const traffic = await shop.underTraffic(async () => {
    shop.override({ services: { web: { deploy, environment: { VERSION: 'two' } } } })
    await shop.up('--detach')
    await shop.waitFor('one new task runs', async () =>
      assert.match((first = (await updated()).join()), /^\w+ running$/),
    )
    restart.fromMs = Date.now()
    await lab.lab('kill', '1')
    await lab.start(1)
    await shop.waitFor('names resolve again', async () => shop.site.json('/orders'))
    restart.toMs = Date.now()
    platform.program = resolve('deploy/bin/shoal')
    await shop.waitFor('revision 2 succeeds', async () =>
      assert.match(await shop.ok('stack', 'history', 'shop'), /^2 .* succeeded/m),
    )
  })
  t.diagnostic(traffic.summary())
  // The shop looks up its database for each request, and the daemon is its name server. A lookup that was lost fails
  // five seconds later, when the daemon may be back.
  const isOutsideRestart = (failure: string): boolean => {
    const [ended = '', , tookMs] = failure.split(' ')
    return Date.parse(ended) < restart.fromMs || Date.parse(ended) - Number(tookMs) > restart.toMs
  }
  assert.deepEqual(traffic.failures.filter(isOutsideRestart), [])
  const tasks = await updated()
  assert.deepEqual([tasks.map(task => task.split(' ')[1]), tasks.includes(first)], [Array(3).fill('running'), true])
  await shop.verify()
})
