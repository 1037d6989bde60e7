/** A database that began on the only node, in a folder of its project, after a second node has joined. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { importPostgres, PostgresWriter } from '../../../support/postgres.ts'

const FAST = { update_config: { monitor: '2s' }, rollback_config: { monitor: '1s' } }
const DB = { image: 'postgres', pull_policy: 'never', ports: ['5433:5432'], volumes: ['./postgres:/data'] }

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalbound', 2)
  await Promise.all([importPostgres(lab, [1, 2]), lab.form(1, 1)])
})
after(async () => dispose(lab))

test('no commit is lost by the next deployment, by one that fails, or by the move into a volume', async () => {
  const project = new LabProject(lab, 'shop')
  const mountType = (): Promise<string> =>
    project.run(`service inspect -f '{{(index .Spec.TaskTemplate.ContainerSpec.Mounts 0).Type}}' shop_db`)
  project.save({ services: { db: { ...DB, deploy: FAST } } })
  const script = `cd "$0" && exec "$1" -H "unix://$2" up -q`
  const first = await lab.lab('exec', '1', 'sh', '-c', script, project.folder, project.program, lab.socket(1))
  assert.equal(first.status, 0, first.stderr)
  assert.equal(await mountType(), 'bind')
  await lab.ok(2, 'swarm', 'join', '--token', await lab.ok(1, 'swarm', 'join-token', '-q', 'worker'), '10.99.0.1')
  await using writer = new PostgresWriter(lab, 5433)
  const assertNothingLost = async (): Promise<void> => {
    await writer.progress()
    assert.equal((await writer.lost()).length, 0)
  }
  await writer.progress()

  const said = await project.run('up -q --yes')
  await assertNothingLost()
  assert.match(said, /\.\/postgres stays a bind mount on node h1/)

  const broken = { ...SLEEPER, command: 'false', depends_on: ['db'], deploy: FAST }
  project.save({ services: { db: { ...DB, environment: ['A=1'], deploy: FAST }, broken } })
  assert.match(await project.run('up -q', 1), /was rolled back/)
  await assertNothingLost()

  project.save({ services: { db: { ...DB, deploy: FAST } } })
  await project.run('compose down --remove-orphans')
  assert.match(await project.run('up -q', 1), /has its data of \.\/postgres in \S+ on node h1[^]*add --yes/)
  const last = await lab.lab('exec', '1', 'sh', '-c', script, project.folder, project.program, lab.socket(1))
  assert.equal(last.status, 0, last.stderr)
  assert.equal(await mountType(), 'volume')
  await assertNothingLost()
})

test('up on the only node names the volume that a folder had become', async () => {
  await using alone = await Lab.up('shoalbound1', 1)
  await alone.form(1, 1)
  const project = new LabProject(alone, 'notes')
  project.save({ services: { app: { ...SLEEPER, volumes: ['./data:/data'], deploy: FAST } } })
  await project.run('up -q')
  await project.run('compose down')
  const script = `cd "$0" && mkdir -p data && exec "$1" -H "unix://$2" up -q`
  const { stderr } = await alone.lab('exec', '1', 'sh', '-c', script, project.folder, project.program, alone.socket(1))
  assert.match(stderr, /the data of \.\/data from an earlier deployment is in the volume notes_data-/)
})
