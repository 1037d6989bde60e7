/** How `shoal up` treats the habits of real servers, which busybox imitates here. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const DATA = { volumes: { data: {} } }
const running = (script: string) => ({ ...SLEEPER, command: ['sh', '-c', script], volumes: ['data:/data'] })

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalservers', 2)
  await lab.form(2, 1)
})
after(async () => dispose(lab))

describe('servers under shoal up', { concurrency: 3 }, () => {
  test('an update that never becomes healthy is still rolled back', async () => {
    const project = new LabProject(lab, 'broken')
    const checked = (check: string) => ({ ...running('exec httpd -f'), healthcheck: { test: check, interval: '2s' } })
    project.save({ services: { app: checked('true') }, ...DATA })
    await project.run('up -q')
    project.save({ services: { app: checked('false') }, ...DATA })
    assert.match(await project.run('up -q', 1), /is unavailable from the stop[^]*was rolled back to revision 1/)
  })

  test('neither a rollback nor a change interrupts an import', async () => {
    const project = new LabProject(lab, 'import')
    const healthcheck = { test: 'test -e /data/done', interval: '1s', retries: 1 }
    const db = { ...running('mkdir /data/begun && exec sleep 900'), healthcheck }
    project.save({ services: { web: SLEEPER } })
    await project.run('up -q')
    project.save({ services: { web: { ...SLEEPER, command: 'sh -c "sleep 4; false"' }, db }, ...DATA })
    const failing = project.run('up', 1)
    const status = async () =>
      /import_db[^]*initialising or recovering/.exec((await lab.shoal(1, 'status')).stdout) ?? undefined
    await eventually('status names the import', WAIT_MS, status, 3_000)
    project.save({ services: { web: SLEEPER, db: { ...db, environment: ['A=1'] } }, ...DATA })
    assert.match(await project.run('up --dry-run', 2), /import_db is still initialising its data/)
    await project.run('compose exec db touch /data/done')
    assert.match(await failing, /Waiting for import_db to finish initialising[^]*was rolled back/)
  })

  test('a server on its host name answers, and one on localhost is not up', async () => {
    const project = new LabProject(lab, 'listen')
    const on = (address: string, port: number) => ({
      ...SLEEPER,
      command: ['sh', '-c', `echo hello >/tmp/index.html; exec httpd -f -h /tmp -p ${address}:80`],
      ports: [`${port}:80`],
    })
    const local = { ...on('127.0.0.1', 8081), deploy: { labels: { 'shoal.update.listen-timeout': '3s' } } }
    project.save({ services: { named: on('$$(hostname -i)', 8080), local } })
    const said = await project.run('up -q', 1)
    assert.match(said, /is deployed, but listen_local does not answer on 0\.0\.0\.0:80: it listens on 127\.0\.0\.1:80 /)
    assert.match(said, /:8081\/ \(does not answer\)/)
    for (const host of [1, 2]) assert.equal(await lab.fetch(host, 8080), 'hello')
  })

  test('a built database gets no second replica, one-off server or container, but its client runs', async () => {
    const project = new LabProject(lab, 'built')
    project.save('FROM busybox\nCOPY --chmod=755 redis-server /bin/\nCMD ["redis-server"]\n', 'Dockerfile')
    project.save('#!/bin/sh\nexec sleep ${1:-900}\n', 'redis-server')
    const deploy = { placement: { constraints: ['node.hostname==h1'] } }
    project.save({ services: { cache: { build: '.', init: true, volumes: ['data:/data'], deploy } }, ...DATA })
    await project.run('up -q')
    assert.match(await project.run('service scale built_cache=2', 1), /two Redis servers on built_data/)
    assert.match(await project.run('compose run cache redis-server', 125), /a second Redis server/)
    await project.run('compose run cache touch /data/dump')
    const image = await project.run('service inspect -f {{.Spec.TaskTemplate.ContainerSpec.Image}} built_cache')
    const second = `-v built_data:/data ${image} redis-server 0`
    assert.match(await project.run(`run ${second}`, 125), /container built_cache\.1\.\w+ already runs Redis/)
    // The docker CLI waits for the removal of a container that failed to start.
    assert.equal((await lab.docker(1, 'run', '--rm', ...second.split(' '))).status, 125)
    await project.run(`run -l shoal.volume.single-writer=false ${second}`)
  })

  test('a backup that is restored into another stack brings its host name along, which peers resolve', async () => {
    const [live, trial] = [new LabProject(lab, 'live'), new LabProject(lab, 'trial')]
    for (const project of [live, trial]) {
      project.save({ services: { mq: running('touch /data/$$(hostname); exec sleep 900'), peer: SLEEPER }, ...DATA })
      project.save(`RESTIC_REPOSITORY=${join(lab.folder, 'backups')}\nRESTIC_PASSWORD=secret\n`, 'backups.env')
    }
    await live.run('up -q')
    await live.run('volume backup --settings backups.env live_data')
    await trial.run('volume restore --settings backups.env --source live_data trial_data')
    await trial.run('up -q')
    assert.equal(await trial.run('compose exec mq ls /data'), 'live-mq-1')
    await trial.run('compose exec peer ping -c 1 live-mq-1')
  })
})
