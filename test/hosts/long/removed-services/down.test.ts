/** What `compose down` and `--remove-orphans` remove, beside Compose, and what the next `up` gets back. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'

let lab: Lab
let peer: Peer
before(async () => {
  ;[lab, peer] = await Promise.all([Lab.up('shoaldown', 2), Peer.up('peerdown')])
  await lab.form(2, 2)
  await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')
})
after(async () => dispose(lab, peer))

describe('compose down', { concurrency: true }, () => {
  test('the same services and volumes are left as under Compose', async () => {
    const [ours, theirs, docker] = [
      new LabProject(lab, 'both'),
      new LabProject(peer, 'both'),
      new LabProject(peer, 'both'),
    ]
    theirs.program = CURRENT_DOCKER.compose
    docker.program = CURRENT_DOCKER.docker
    const writing = (name: string) => ({ ...SLEEPER, volumes: [`${name}:/data`] })
    for (const project of [ours, theirs]) {
      const services = { db: writing('db'), backup: { ...writing('backup'), profiles: ['ops'] } }
      project.save({ services, volumes: { db: {}, backup: {} } })
      for (const name of ['cache', 'old'])
        project.save({ services: { [name]: writing(name) }, volumes: { [name]: {} } }, `${name}.yaml`)
    }
    const names = (text: string) =>
      [...text.matchAll(/^both[-_]([a-z]+)(?:-1)?$/gm)].map(([, name = '']) => name).sort()
    for (const words of [
      '-f compose.yaml -f cache.yaml -f old.yaml --profile ops up --wait',
      '-p both -f cache.yaml down -v',
      '--profile opps up --wait --remove-orphans --yes',
      'down -v --remove-orphans',
      '--profile ops down',
      '-p both down -v',
    ]) {
      await Promise.all([ours.run(`compose ${words}`), theirs.run(words)])
      const volumes = await Promise.all([1, 2].map(async host => lab.ok(host, 'volume', 'ls', '-q')))
      assert.deepEqual(
        [await ours.run('service ls --format {{.Name}}'), volumes.join('\n')].map(names),
        [await docker.run('ps --format {{.Names}}'), await docker.run('volume ls -q')].map(names),
        words,
      )
    }
  })

  test('a worker stops before its database, and the printed command brings a removed volume back', async () => {
    const project = new LabProject(lab, 'order')
    const script = 'trap "sleep 4; wget -qO /out/saved http://db/hostname; exit" TERM; while :; do sleep 1; done'
    const worker = {
      ...SLEEPER,
      command: ['sh', '-c', script],
      stop_grace_period: '1m',
      depends_on: ['db'],
      volumes: ['out:/out'],
    }
    project.save({
      services: { db: { ...SLEEPER, hostname: 'saved', command: 'httpd -f -h /etc' }, worker },
      volumes: { out: {} },
    })
    await project.run('up -q')
    const [, remedy = ''] = /To get it back: shoal (.*)/.exec(await project.run('compose down -v')) ?? assert.fail()
    await project.run(remedy)
    await project.run('up -q')
    assert.equal(await project.run('compose exec worker cat /out/saved'), 'saved')
    assert.match(await project.run('compose down -v'), /Keeping volume order_out: it was restored/)
  })

  test('through another manager, a site gets its domain back, and a renamed service its host path', async () => {
    const project = new LabProject(lab, 'site')
    const web = { ...SLEEPER, command: 'httpd -f', expose: [80] }
    const db = { ...SLEEPER, volumes: [`${join(lab.folder, 'rows')}:/data`] }
    project.save({ services: { web, db } })
    await project.run('up -q --host web=site.test')
    await project.run('compose down')
    project.save({ services: { web, renamed: db } })
    project.host = 2
    assert.match(await project.run('up -q'), /site_web +https:\/\/site\.test/)
    assert.equal(await project.run('service ps --format {{.Node}} site_renamed'), 'h1')
  })
})
