/** Two stacks with built images, a job and a service outside any stack move to a new host through a backup. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Lab } from '../../../support/lab.ts'
import { LabProject } from '../../../support/lab-project.ts'

test('each stack gets its image and its labelled volume, and a finished job does not run again', async () => {
  await using lab = await Lab.up('shoalseveral', 2)
  for (const host of [1, 2]) await lab.ok(host, 'swarm', 'init', '--advertise-addr', `10.99.0.${host}`)
  const [a, b] = [new LabProject(lab, 'a'), new LabProject(lab, 'b')]
  const app = { build: '.', init: true, command: 'sleep 900', deploy: { update_config: { monitor: '100ms' } } }
  a.save({ services: { app: { ...app, volumes: ['data:/d'] } }, volumes: { data: {} } })
  b.save({ services: { app } })
  for (const project of [a, b]) {
    project.save(`FROM busybox\nRUN echo ${project.folder} >/built\n`, 'Dockerfile')
    await project.run('up')
  }
  await a.run(
    'service create --detach=false --no-resolve-image --name seed --mode replicated-job ' +
      "--mount src=a_data,dst=/d busybox sh -c 'echo row >>/d/rows'",
  )
  a.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n`, '../backups.env')
  await a.run('backup enable ../backups.env')

  a.host = 2
  await a.run('backup restore ../backups.env')
  assert.deepEqual([await a.run('exec a_app.1 cat /d/rows'), await a.run('exec b_app.1 cat /built')], ['row', b.folder])
  await a.run('service rm seed')
  await a.run('compose down -v')
  await a.run('volume inspect a_data', 1)
})
