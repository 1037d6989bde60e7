/** How `shoal up` treats the habits of real servers, which busybox imitates here. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { importPostgres } from '../../../support/postgres.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const DATA = { volumes: { data: {} } }
const running = (script: string) => ({ ...SLEEPER, command: ['sh', '-c', script], volumes: ['data:/data'] })

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalservers', 2)
  await Promise.all([importPostgres(lab, [1, 2]), lab.form(2, 1)])
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--http-ingress=true')).status, 0)
})
after(async () => dispose(lab))

describe('servers under shoal up', { concurrency: 4 }, () => {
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
    const db = {
      ...running('mkdir /data/begun && while :; do date >>/data/rows; sync /data/rows; sleep 1; done'),
      healthcheck,
    }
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

  const on = (address: string, port: number) => ({
    ...SLEEPER,
    command: ['sh', '-c', `echo hello >/tmp/index.html; exec httpd -f -h /tmp -p ${address}:80`],
    ports: [`${port}:80`, `${port + 1000}:443`],
    healthcheck: { test: 'pidof httpd', interval: '1s' },
    deploy: { labels: { 'shoal.update.listen-timeout': '12s' } },
  })

  test('a server on its host name answers, and a healthy version on localhost does not replace it', async () => {
    const project = new LabProject(lab, 'listen')
    project.save({ services: { web: on('$$(hostname -i)', 8080) } })
    await project.run('up -q')
    const task = await project.run('service ps -q listen_web')
    project.save({ services: { web: on('127.0.0.1', 8080) } })
    assert.match(
      await project.run('up -q', 1),
      /no connection to port 80[^]*it listens on 127\.0\.0\.1:80[^]*rolled back/,
    )
    assert.equal(await project.run('service ps -q -f desired-state=running listen_web'), task)
    for (const host of [1, 2]) assert.equal(await lab.fetch(host, 8080), 'hello')
  })

  test('a first deployment on localhost is stored as failed', async () => {
    const project = new LabProject(lab, 'local')
    project.save({ services: { web: on('127.0.0.1', 8081) } })
    assert.match(await project.run('up -q --no-rollback', 1), /within 3 s: it listens on 127\.0\.0\.1:80/)
    assert.match(await project.run('stack history local'), /failed/)
  })

  for (const [name, host, reason] of [
    ['passes', '/tmp', /no connection to port 5432 within 30 s: it listens on 127\.0\.0\.1:5432/],
    ['fails', '$$(hostname -i)', /keeps failing[^]*Connection refused/],
  ] as const)
    test(`a PostgreSQL on the wrong address is rolled back if its health check ${name}`, async context => {
      const project = new LabProject(lab, name)
      const db = (address: string) => ({
        ...{ image: 'postgres', pull_policy: 'never', volumes: ['data:/data'], expose: [5432] },
        command: ['sh', '-c', `sed s/0.0.0.0/${address}/ /entrypoint >/entrypoint2; exec sh /entrypoint2 postgres`],
        environment: { PGDATA: '/data/pg' },
        healthcheck: { test: `psql -U postgres -h ${host} -c 'select 1'`, interval: '2s' },
      })
      project.save({ services: { db: db('0.0.0.0') }, ...DATA })
      await project.run('up -q')
      project.save({ services: { db: db('127.0.0.1') }, ...DATA })
      const beganMs = Date.now()
      const said = await project.run('up -q', 1)
      context.diagnostic(`failed and rolled back in ${Date.now() - beganMs} ms\n${said}`)
      assert.match(said, reason)
      assert.match(said, /was rolled back to revision 1/)
    })

  test('a migration that waits for its database outlasts its health check and the idle deadline', async () => {
    const project = new LabProject(lab, 'migrate')
    const db = running('exec nc -ll -p 5432 -e sh -c "cat >>/data/log"')
    const migrate = 'until echo | nc db 5432; do sleep 1; done; (echo begin; sleep 70; echo end) | nc db 5432'
    const healthcheck = { test: 'pidof httpd || ! echo still migrating', interval: '1s', retries: 1 }
    const web = { ...SLEEPER, command: ['sh', '-c', `${migrate}; exec httpd -f`], healthcheck }
    project.save({ services: { db, web }, ...DATA })
    assert.match(await project.run('up'), /migrate_web: 0 of 1 \(starting; health check: still migrating\)/)
    assert.equal(await project.run('compose exec db cat /data/log'), 'begin\nend')
  })

  test('a replica that restarts and stays unhealthy is reported, and reached except by the HTTP ingress', async () => {
    const project = new LabProject(lab, 'setup')
    const web = {
      ...running('echo hello >/data/index.html; exec httpd -f -h /data'),
      ports: ['8082:80'],
      healthcheck: { test: '! cat /data/broken', interval: '1s', retries: 1 },
      deploy: { labels: { 'shoal.http': 'setup.test', 'shoal.http.tls': 'off' } },
    }
    project.save({ services: { web, peer: SLEEPER }, ...DATA })
    await project.run('up -q')
    await project.run('compose exec web sh -c "echo not installed >/data/broken"')
    const hasRestarted = async () => /Starting/.exec(await project.run('service ps setup_web')) ?? undefined
    await eventually('the restart', WAIT_MS, hasRestarted, 1_000)
    await eventually('its port', WAIT_MS, async () => (await lab.fetch(2, 8082)) === 'hello' || undefined)
    for (const host of [1, 2]) assert.equal(await lab.fetch(host, 8082), 'hello')
    for (const name of ['web', 'tasks.web'])
      assert.equal(await project.run(`compose exec peer wget -qO- ${name}`), 'hello')
    const curl = ['curl', '-si', '-H', 'Host: setup.test', 'http://10.99.0.1/']
    assert.match((await lab.lab('client', ...curl)).stdout, /^HTTP\S+ 503/)
    // Its version has run well, so it is replaced after a minute, and then ever more rarely.
    const status = async () =>
      /setup_web (is down|keeps failing)[^]*not installed/.exec((await lab.shoal(1, 'status')).stdout) ?? undefined
    await eventually('status names the check', WAIT_MS, status, 3_000)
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
