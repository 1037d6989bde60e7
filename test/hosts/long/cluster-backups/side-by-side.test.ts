/** The stack app has its database in the stack pg, and the stack slow has a hook that can be made to hang. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { eventually } from '../../../support/until.ts'
import { bash } from '../../../support/volume-lab.ts'

const WAIT_MS = 60_000
const DATA = '/var/lib/postgresql/data'
const SHARED = { default: { external: true, name: 'data' } }
const QUICK = { update_config: { monitor: '100ms' } }
let lab: Lab
let app: LabProject

function saveApp(migration: string): void {
  const migrate = { ...SLEEPER, command: ['sh', '-c', migration] }
  const web = { ...SLEEPER, deploy: QUICK, depends_on: { migrate: { condition: 'service_completed_successfully' } } }
  app.save({ services: { migrate, web }, networks: SHARED })
}

before(async () => {
  lab = await Lab.up('shoalsidebyside', 1)
  await lab.form(1, 1)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'data')
  app = new LabProject(lab, 'app')
  saveApp('true')
  const pg = new LabProject(lab, 'pg')
  const memory = Number(await lab.ok(1, 'info', '--format', '{{.MemTotal}}'))
  const deploy = { ...QUICK, resources: { reservations: { memory: String(Math.floor(memory * 0.6)) } } }
  const db = { ...SLEEPER, command: `httpd -f -p 5432 -h ${DATA}`, volumes: [`data:${DATA}`], deploy }
  pg.save({ services: { db }, volumes: { data: {} }, networks: SHARED })
  const slow = new LabProject(lab, 'slow')
  const hook = { 'shoal.volume.before': '[ ! -e /d/hang ] || { touch /d/busy; sleep 777; true; }' }
  slow.save({
    services: {
      db: { ...SLEEPER, volumes: ['data:/d'], deploy: { ...QUICK, labels: hook } },
      cache: { ...SLEEPER, volumes: ['cache:/c'], deploy: { ...QUICK, labels: { 'shoal.volume.backup': '${UNSET}' } } },
    },
    volumes: { data: {}, cache: {} },
  })
  await Promise.all([app, pg, slow].map(project => project.run('up')))
  app.save('#!/bin/sh\necho; : >../rows\n', 'drop')
  await app.run(`exec -w ${DATA} pg_db.1 sh -c "echo orders >rows; mkdir cgi-bin; echo '$(cat drop)' >cgi-bin/drop"`)
  await app.run(`exec pg_db.1 chmod +x ${DATA}/cgi-bin/drop`)
  app.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n`, '../backups.env')
})
after(() => dispose(lab))

const rows = (): Promise<string> => app.run(`exec pg_db.1 cat ${DATA}/rows`)

test('the volumes of docker run and of an unset variable are named as left out', async () => {
  await app.run('run --rm -v loose:/d busybox touch /d/file')
  await app.run('backup enable ../backups.env')
  const named = /Left out: volume slow_cache \(shoal.volume.backup is empty\) .*\nLeft out: volume loose on h1/
  await eventually('both are named', WAIT_MS, async () => named.exec(await app.run('backup status')) ?? undefined)
})

test("a migration's backup and its way back cover another stack's database, while a third backup hangs", async () => {
  await app.run('exec slow_db.1 touch /d/hang')
  const hanging = app.run('backup create slow', 1)
  await eventually('the hook runs', WAIT_MS, () => app.run('exec slow_db.1 ls /d/busy'))
  saveApp('wget -qO- db:5432/cgi-bin/drop; exit 1')
  const said = await app.run('up', 1)
  assert.match(said, /Saving pg pauses its containers with volumes for about \d[^]*Saved the stacks app, pg/)
  assert.equal(await rows(), '')
  await app.run(`${/shoal (backup restore --stack pg .*)/.exec(said)?.[1] ?? assert.fail(said)} --yes`)
  assert.equal(await rows(), 'orders')

  assert.match(await app.run('backup status'), /A backup of slow is running: Saving slow_data/)
  assert.equal(await app.run('backup create --cancel slow'), 'slow: the backup was cancelled')
  assert.match(await hanging, /the backup was cancelled/)
  await eventually(
    'the hook has ended',
    WAIT_MS,
    async () => !/777/.test(await app.run('exec slow_db.1 ps')) || undefined,
  )
  assert.match(await app.run('backup create --cancel', 1), /no backup is running/)
})

test('a database that reserves most of its node passes its test there', async () => {
  assert.match(await app.run('backup test pg'), /pg: passed/)
})

test('an incomplete backup displaces no complete one', async () => {
  const list = async (): Promise<readonly string[]> =>
    (await app.run("backup ls --format '{{.ID}} {{.Reason}}'")).split('\n').filter(line => line.endsWith('scheduled'))
  const script = `cd "$(mktemp -d -p "$1/..")"; export RESTIC_REPOSITORY=$1 RESTIC_PASSWORD=x; touch file
    for n in 0 0 1 1; do restic -q backup --tag "shoal-cluster,series=$2,reason=scheduled,failures=$n" file; done`
  await bash(script, `${lab.folder}/repository`, await lab.ok(1, 'info', '--format', '{{.Swarm.Cluster.ID}}'))
  const [, complete, , incomplete] = await list()
  await app.run('exec slow_db.1 rm /d/hang')
  await app.run('backup enable --keep last=1 ../backups.env')
  assert.deepEqual(await list(), [complete, incomplete])
})
