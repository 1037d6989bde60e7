/** Services with data that 0.3.0 has deployed, after the upgrade. */
import assert from 'node:assert/strict'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { LabProject, SLEEPER } from '../../support/lab-project.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_3 } from './released-build.ts'

test('running replicas keep their host names, and two servers on one volume are reported but not stopped', async () => {
  const released = await releasedBuild(VERSION_0_3)
  await using lab = await Lab.up('shoalolddata', 0, { idleHosts: 1, images: false })
  await startBuild(lab, released, 1)
  await Promise.all([lab.form(1, 1), lab.importBusybox([1])])
  const project = new LabProject(lab, 'shop')
  const mq = { ...SLEEPER, volumes: ['queues:/data'] }
  const bound = { ...SLEEPER, volumes: [`${join(lab.folder, 'files')}:/data`] }
  const db = { ...SLEEPER, volumes: ['rows:/var/lib/mysql'], scale: 2 }
  project.save({ services: { mq, bound, db }, volumes: { queues: {}, rows: {} } })
  project.program = join(released, 'deploy/bin/shoal')
  await project.run('up -q')
  const hostnames = async () =>
    Promise.all(['mq', 'bound'].map(async name => project.run(`compose exec ${name} hostname`)))
  // Containers of the same millisecond are listed in any order.
  const containerIds = async (): Promise<readonly string[]> => (await lab.ok(1, 'ps', '-q')).split('\n').sort()
  const [before, containers] = [await hostnames(), await containerIds()]

  await lab.lab('kill', '1')
  await lab.start(1)
  project.program = resolve('deploy/bin/shoal')
  const isReported = async () => /shop_db is at risk/.exec((await lab.shoal(1, 'status')).stdout) ?? undefined
  await eventually('the database is reported', 90_000, isReported, 1_000)
  assert.match(await project.run('up -q'), /is up to date/)
  assert.deepEqual(await containerIds(), containers)
  await project.run('up -q --force-recreate mq bound')
  assert.deepEqual(await hostnames(), before)
  await project.run('compose down')
  await project.run('up -q mq')
  assert.equal(await project.run('compose exec mq hostname'), before[0])
})
