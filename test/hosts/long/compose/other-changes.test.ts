/** Changes that do not come from `shoal up` get its warnings, and its check of the addresses. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const QUICK = { update_config: { monitor: '100ms' } }
/** Like a database, the site keeps its first password, and answers 500 while its secret is another. */
const LOGIN = String.raw`#!/bin/sh
cmp -s /data/password /run/secrets/password || printf 'Status: 500 Broken\r\n'
printf 'Content-Type: text/plain\r\n\r\n'
`
const SERVE = 'test -e /data/password || cp /run/secrets/password /data; exec httpd -f -h /www'
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalotherchanges', 1)
  await lab.form(1, 1)
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')).status, 0)
})
after(async () => dispose(lab))

async function setSecret(project: LabProject, words: string, value: string, status = 0): Promise<string> {
  project.save(value, '../value')
  return project.run(`secret ${words} ../value`, status)
}

async function deploySite(name: string): Promise<LabProject> {
  const site = new LabProject(lab, name)
  site.save(LOGIN, 'login')
  site.save('FROM busybox\nCOPY login /www/cgi-bin/index.cgi\nRUN chmod +x /www/cgi-bin/*\n', 'Dockerfile')
  const labels = { 'shoal.http': `${name}.test`, 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
  const web = { build: '.', init: true, restart: 'always', command: ['sh', '-c', SERVE], deploy: { ...QUICK, labels } }
  site.save({
    services: { web: { ...web, volumes: ['data:/data'], secrets: ['password'] } },
    volumes: { data: {} },
    secrets: { password: { external: true, name } },
  })
  await setSecret(site, `create ${name}`, 'first')
  await site.run('up')
  return site
}

// It comes first, since a restore of everything needs a cluster without services.
test('a stack of which the backup has only volumes is not called restored', async () => {
  const gone = new LabProject(lab, 'gone')
  gone.save({ services: { db: { ...SLEEPER, volumes: ['data:/data'], deploy: QUICK } }, volumes: { data: {} } })
  gone.save(`RESTIC_REPOSITORY=${lab.folder}/other\nRESTIC_PASSWORD=x\n`, '../other.env')
  await gone.run('up')
  await gone.run('stack rm --detach=false gone')
  const id = /as backup (\w+)/.exec(await gone.run('backup enable ../other.env'))?.[1]
  const dataOnly = await gone.run(`backup restore --backup ${id} --yes ../other.env`)
  await gone.run('backup disable')
  assert.match(dataOnly, /No service was started for gone/)
  assert.doesNotMatch(dataOnly, /^Restored/m)
})

test('a rotation fails if the site then answers 500, and its rollback mends the site', async t => {
  const site = await deploySite('rotated')
  const said = await setSecret(site, 'update --restart rotated', 'second', 1)
  t.diagnostic(said)
  assert.match(said, /rotated is not up with it: rotated_web answers 500/)
  await site.run(`${/To go back: shoal (.*)/.exec(said)?.[1]} --detach=false`)
  assert.equal(await site.run('compose exec -T web cat /run/secrets/password'), 'first')
  await site.run('compose down -v')
})

test('a restore names the changed secret, fails by the address, and a volume restore can be undone', async t => {
  const site = await deploySite('restored')
  site.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n`, '../backups.env')
  const id = /as backup (\w+)/.exec(await site.run('backup enable ../backups.env'))?.[1]
  const restore = `backup restore --stack restored --backup ${id} --yes`
  assert.match(await site.run(restore), /^Restored restored/m)
  assert.match(await site.run('stack history restored'), /succeeded +restored from backup/)

  await site.run(`compose exec -T web sh -c 'printf second >/data/password'`)
  assert.doesNotMatch(await setSecret(site, 'update --restart restored', 'second'), /WARNING/)
  const said = await site.run(restore, 1)
  t.diagnostic(said)
  assert.match(said, /secret restored has changed since the backup[^]*restored_web answers 500/)
  assert.doesNotMatch(said, /^Restored/m)

  await site.run(`compose exec -T web sh -c 'printf third >/data/password'`)
  const undo = /To undo this restore, scale restored_web to 0 and run: shoal (.*)/.exec(
    await site.run('volume restore --yes restored_data'),
  )
  await site.run('service scale restored_web=0')
  const command = undo?.[1] ?? assert.fail('no undo')
  await eventually('the undo, once the task has stopped', 30_000, async () => site.run(command))
  assert.equal(await lab.ok(1, 'run', '--rm', '-v', 'restored_data:/d', 'busybox', 'cat', '/d/password'), 'third')
  await site.run('backup disable')
})

test('a rotation warns of a password that a database reads only at its first start', async () => {
  const shop = new LabProject(lab, 'shop')
  await lab.ok(1, 'tag', 'busybox', 'test/postgres')
  const environment = { POSTGRES_PASSWORD: 'secret://database' }
  const db = { ...SLEEPER, image: 'test/postgres', environment, volumes: ['data:/var/lib/postgresql/data'] }
  shop.save({ services: { db: { ...db, pull_policy: 'never', deploy: QUICK } }, volumes: { data: {} } })
  await setSecret(shop, 'create database', 'first')
  await shop.run('up')
  for (const flag of ['', '--restart'])
    assert.match(await setSecret(shop, `update ${flag} database`, `new${flag}`), /shop_db: .*only at its first start/)
})

test('a refused drain names the host path that ties a service to the node', async () => {
  const media = new LabProject(lab, 'media')
  media.save({ services: { web: { ...SLEEPER, volumes: [`${lab.folder}/films:/films`], deploy: QUICK } } })
  await media.run('up')
  assert.match(await media.run('node drain h1', 1), /media_web would lose .*tied to h1, .* host path \S+\/films$/m)
})
