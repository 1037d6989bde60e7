/** Folders of a project that its containers write too: their changes arrive, and what the containers wrote stays. */
import assert from 'node:assert/strict'
import { chmodSync, chownSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, run } from '../../../support/lab.ts'
import { importPostgres, PostgresWriter } from '../../../support/postgres.ts'

const FAST = { update_config: { monitor: '1s' }, rollback_config: { monitor: '1s' } }

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalfolders', 2)
  await Promise.all([importPostgres(lab, [1, 2]), lab.form(2, 1)])
})
after(async () => dispose(lab))

test('changes arrive beside what the container writes, also after a move, and a rollback leaves them', async () => {
  const project = new LabProject(lab, 'flow')
  const inApp = (script: string): Promise<string> => project.run(`compose exec -T app sh -c '${script}'`)
  for (const name of ['dags', 'consume']) mkdirSync(join(project.folder, name))
  for (const name of ['dags', 'consume']) chownSync(join(project.folder, name), 1000, 1001)
  chmodSync(join(project.folder, 'consume'), 0o770)
  for (const name of ['a', 'b']) project.save(`${name}1`, `dags/${name}`)
  const command = ['sh', '-c', 'while :; do echo line; sleep 0.1; done >>/dags/log']
  // The image has an empty /tmp, whose owner and mode a new volume would get.
  const app = { ...SLEEPER, user: '1000', command, volumes: ['./dags:/dags', './consume:/tmp'], deploy: FAST }
  project.save({ services: { app } })
  const said = await project.run('up -q')
  assert.match(said, /Copy in: shoal volume cp FILE flow_consume-\w+:\/ +Copy out: .* \.\/consume/)
  assert.equal(await inApp('touch /tmp/new; stat -c "%u:%g %a" /tmp'), '1000:1001 770')
  assert.match(await project.run('up -q'), /is up to date/)

  project.save('a2', 'dags/a')
  project.save('c2', 'dags/c')
  rmSync(join(project.folder, 'dags/b'))
  assert.match(await project.run('up --dry-run', 2), /~ a\n +- b\n +\+ c\n[^]*a mounted folder have changed/)
  assert.equal(await inApp('cat /dags/?'), 'a1b1')
  await project.run('up -q')
  assert.equal(await inApp('cat /dags/?; head -n 1 /dags/log'), 'a2c2line')

  const [volume = ''] = /flow_dags-\w+/.exec(said) ?? []
  const other = (await project.run("compose ps --format '{{.Node}}'")) === 'h1' ? 'h2' : 'h1'
  await project.run(`volume move ${volume} --to ${other}`)
  project.save('a3', 'dags/a')
  await project.run('up -q')
  assert.match(await project.run('stack rollback -q --detach=false flow'), /A rollback leaves the files in flow_/)
  assert.equal(await inApp('cat /dags/?; echo theirs >/dags/d'), 'a3c2')

  project.save('a4', 'dags/a')
  project.save('d4', 'dags/d')
  assert.match(
    await project.run('up -q'),
    /nothing of \.\/dags is sent: that would replace or delete d,[^]*is up, without the changes of \.\/dags/,
  )
  assert.equal(await inApp('cat /dags/?'), 'a3c2theirs')

  // Shoal 0.4.0 kept no record.
  rmSync(join(project.folder, 'dags/d'))
  rmSync(join(lab.folder, other, 'data/volumes', volume, 'sent.json'))
  project.save('a3', 'dags/a')
  project.save('e5', 'dags/e')
  assert.match(await project.run('up -q --yes'), /shoal up --send \.\/dags[^]*is up, without the changes/)
  await project.run('up -q --send ./dags')
  assert.equal(await inApp('cat /dags/?'), 'a3c2theirs\ne5')
  await project.run('compose down')
})

test('a group with the Docker socket is drained, and its folder gets changes again after a restore', async () => {
  const project = new LabProject(lab, 'kept')
  const content = (): Promise<string> => project.run("compose exec -T app sh -c 'cat /site/*'")
  const nodes = (): Promise<string> => project.run("compose ps --format '{{.Node}}'")
  mkdirSync(join(project.folder, 'site'))
  for (const name of ['a', 'b']) project.save(`${name}1`, `site/${name}`)
  const app = { ...SLEEPER, volumes: ['./site:/site'], deploy: FAST }
  project.save({ services: { app, watcher: { ...SLEEPER, use_api_socket: true, deploy: FAST } } })
  await project.run('up -q')
  const [home = ''] = (await nodes()).split('\n')
  await project.run(`node drain ${home}`)
  assert.doesNotMatch(await nodes(), new RegExp(home))
  await project.run(`node update --availability active ${home}`)

  project.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n`, 'backups.env')
  await project.run('backup enable backups.env')
  project.save('a2', 'site/a')
  rmSync(join(project.folder, 'site/b'))
  await project.run('up -q')
  await project.run('backup restore --stack kept --yes')
  assert.equal(await content(), 'a1b1')
  await project.run('up -q')
  assert.equal(await content(), 'a2')
  await project.run('backup disable')
  await project.run('compose down')
})

test('source code is copied only after a yes, and a folder that is deployed read-only stays so', async () => {
  const project = new LabProject(lab, 'code')
  const mount = (text: string): void =>
    project.save({ services: { app: { ...SLEEPER, volumes: [text], deploy: FAST } } })
  mount('.:/app')
  assert.match(await project.run('up -q', 1), /\. is the project's source code[^]*add --yes/)
  mkdirSync(join(project.folder, 'conf.d'))
  project.save('1', 'conf.d/a.conf')
  mount('./conf.d:/etc/nginx/conf.d:ro')
  await project.run('up -q')
  // Shoal 0.4.0 deployed this mount as the one above.
  mount('./conf.d:/etc/nginx/conf.d')
  assert.match(await project.run('up -q'), /is sent as a read-only copy[^]*is up to date/)
  await project.run('compose down')
})

test('a preview gets only the files that git tracks, and build output', async () => {
  const project = new LabProject(lab, 'site')
  mkdirSync(join(project.folder, 'pages'))
  for (const name of ['tracked', 'upload']) project.save(name, `pages/${name}`)
  mkdirSync(join(project.folder, 'dist'))
  project.save('built', 'dist/index.html')
  project.save('dist\n', '.gitignore')
  project.save({ services: { app: { ...SLEEPER, volumes: ['./pages:/pages', './dist:/site'], deploy: FAST } } })
  assert.equal((await run('sh', ['-c', 'cd "$0" && git init -q && git add pages/tracked', project.folder])).status, 0)
  await project.run('up -q --preview pr-1')
  assert.equal(await project.run('compose -p site-pr-1 exec -T app ls /pages'), 'tracked')
  project.save('rebuilt', 'dist/index.html')
  await project.run('up -q --preview pr-1')
  assert.equal(await project.run('compose -p site-pr-1 exec -T app cat /site/index.html'), 'rebuilt')
})

test("a laptop's PostgreSQL folder does not reach the one in production", async () => {
  const project = new LabProject(lab, 'shop')
  const db = { image: 'postgres', pull_policy: 'never', ports: ['5433:5432'], volumes: ['./postgres:/data'] }
  project.save({ services: { db: { ...db, deploy: FAST } } })
  await project.run('up -q')
  await using writer = new PostgresWriter(lab, 5433)
  await writer.progress()

  const local = join(project.folder, 'postgres')
  mkdirSync(local)
  const bind = ['run', '--rm', '-v', `${local}:/data`, '--network', 'none', 'postgres', 'sh', '-c']
  await lab.ok(
    1,
    ...bind,
    'chown postgres /data; su postgres -c "/usr/lib/postgresql/15/bin/initdb --no-sync /data/pg"',
  )
  const container = await project.run('compose ps -q')
  assert.match(
    await project.run('up -q --yes'),
    /nothing of \.\/postgres is sent: that would replace[^]*without the changes/,
  )

  project.save('postgres\n', '.gitignore')
  assert.equal((await run('git', ['init', '-q', project.folder])).status, 0)
  const said = await project.run('up -q --yes')
  assert.match(said, /Not sent: \.\/postgres, since git ignores it[^]*without the changes/)
  assert.doesNotMatch(said, /gets the changes/)
  assert.match(
    await project.run('up -q --yes --send ./postgres'),
    /nothing of \.\/postgres is sent: that would replace/,
  )
  assert.equal(await project.run('compose ps -q'), container)
  await writer.progress()
  assert.equal((await writer.lost()).length, 0)
})
