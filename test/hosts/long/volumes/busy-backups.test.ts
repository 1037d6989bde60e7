/** Backups of volumes that change all the time, on ext4. Host 1 has the system's restic, and host 2 the newest. */
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, statfsSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { missingPackages } from '../../../support/conda-packages.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { BIN, importPostgres, PostgresWriter } from '../../../support/postgres.ts'
import { eventually } from '../../../support/until.ts'
import { bash, VolumeLab, WAIT_MS } from '../../../support/volume-lab.ts'

const NEWEST_RESTIC = join(homedir(), '.cache/shoal/restic-newest')
const EXT4 = 0xef53
/** Each TRUNCATE and each VACUUM shortens files of several megabytes. */
const CHURN = [
  `insert into churn select n, repeat('x', 200) from generate_series(1, 20000) n`,
  'delete from churn where n > 100',
  'vacuum churn',
  `insert into churn select n, repeat('y', 200) from generate_series(101, 20000) n`,
  'truncate churn',
  'checkpoint',
]
let lab: Lab
let cluster: VolumeLab

before(async () => {
  assert.equal(await missingPackages(NEWEST_RESTIC, 'restic', ['restic']), false)
  lab = await Lab.up('shoalbusybackups', 2)
  // The daemon has a PATH of its own.
  assert.equal((await lab.lab('exec', '2', 'mount', '--bind', `${NEWEST_RESTIC}/bin`, '/usr/local/sbin')).stderr, '')
  await lab.form(2, 1)
  await importPostgres(lab, [1, 2])
  cluster = new VolumeLab(lab)
})
after(() => dispose(lab))

function settingsOf(name: string): readonly string[] {
  writeFileSync(join(lab.folder, `${name}.env`), `RESTIC_REPOSITORY=${lab.folder}/${name}\nRESTIC_PASSWORD=x\n`)
  return ['--settings', join(lab.folder, `${name}.env`)]
}

describe('PostgreSQL', { concurrency: true }, () => {
  for (const host of [1, 2])
    test(`is saved beside TRUNCATE, vacuum and a strict health check, and is whole: host ${host}`, async t => {
      t.diagnostic(
        (await lab.lab('exec', String(host), 'env', 'PATH=/usr/local/sbin:/usr/bin', 'restic', 'version')).stdout,
      )
      t.diagnostic(`on ext4: ${statfsSync(lab.folder).type === EXT4}`)
      const stack = `pg${host}`
      const port = 5430 + host
      const client = async (program: string, ...args: readonly string[]): Promise<string> => {
        const address = ['-h', `10.99.0.${host}`, '-p', String(port), '-U', 'postgres']
        const { status, stdout, stderr } = await lab.lab('client', `${BIN}/${program}`, ...address, ...args)
        assert.equal(status, 0, stdout + stderr)
        return stdout + stderr
      }
      const sql = (...commands: readonly string[]): Promise<string> =>
        client('psql', '-XqAt', '-v', 'ON_ERROR_STOP=1', ...commands.flatMap(command => ['-c', command]))
      // runc refuses to run a check in a frozen container, and one failure ends the task.
      const db = {
        image: 'postgres',
        runtime: 'runc',
        restart: 'unless-stopped',
        ports: [`${port}:5432`],
        volumes: ['data:/data'],
        healthcheck: {
          test: `psql -h 127.0.0.1 -U postgres -c 'select 1'`,
          ...{ interval: '200ms', timeout: '30s', retries: 1, start_period: '5m', start_interval: '1s' },
        },
        deploy: { placement: { constraints: [`node.hostname==h${host}`] } },
      }
      mkdirSync(join(lab.folder, stack))
      const file = join(lab.folder, stack, 'compose.yaml')
      writeFileSync(file, JSON.stringify({ services: { db }, volumes: { data: {} } }))
      await cluster.shoal('up', '-f', file, '-p', stack)
      await using writer = new PostgresWriter(lab, port, 50)
      writer.host = host
      await writer.progress()
      await sql('create extension amcheck', 'create table churn (n int primary key, pad text)')
      const tasks = (): Promise<string> =>
        cluster.docker('service', 'ps', '--format', '{{.ID}} {{.Error}}', `${stack}_db`)
      const tasksBefore = await tasks()

      const backups: { readonly id: string; readonly beganMs: number }[] = []
      const saving = { isOver: false, rounds: 0 }
      const churn = async (): Promise<void> => {
        for (; !saving.isOver; saving.rounds++) await sql(...CHURN)
      }
      const save = async (): Promise<void> => {
        while (backups.length < 2) {
          const beganMs = Date.now()
          backups.push({
            id: await cluster.shoal('volume', 'backup', '-q', `${stack}_data`, ...settingsOf(stack)),
            beganMs,
          })
        }
      }
      await Promise.all([churn(), save().finally(() => (saving.isOver = true))])
      await writer.progress()
      await writer[Symbol.asyncDispose]()
      assert.equal(await tasks(), tasksBefore)

      for (const { id, beganMs } of backups) {
        await cluster.shoal('volume', 'restore', `${stack}_data`, '--backup', id, '--yes', ...settingsOf(stack))
        const lost = await writer.lost()
        const keptUntilMs = Math.max(...[...writer.acknowledged.values()].filter(atMs => !lost.includes(atMs)))
        assert(lost.length >= 20 && Math.min(...lost) >= Math.max(beganMs, keptUntilMs), 'the rows of one instant')
        assert.equal(await client('pg_amcheck', '--heapallindexed', '--parent-check', 'postgres'), '')
        t.diagnostic(`${id}: ${writer.acknowledged.size - lost.length} rows, beside ${saving.rounds} rounds of churn`)
      }
      await cluster.docker('service', 'rm', `${stack}_db`)
    })
})

describe('many files', { concurrency: true }, () => {
  for (const host of [1, 2])
    test(`are read in place beside a writer, and restored as of one instant: host ${host}`, async () => {
      const name = `mail${host}`
      // The writer keeps `a` at most one ahead of `b`, by a rename in one folder and a write in another.
      const script =
        'cd /data; mkdir -p spool/a spool/b; n=0; while usleep 20000; do n=$((n + 1)); ' +
        'echo $n >spool/a/new; mv spool/a/new spool/a/count; echo $n >>spool/b/log; done'
      await cluster.create(
        name,
        [name],
        '--constraint',
        `node.hostname==h${host}`,
        '--init',
        'busybox',
        'sh',
        '-c',
        script,
      )
      await cluster.hostOf(name, host)
      const data = cluster.dataOf(host, name)
      for (let at = 0; at < 5_000; at++) {
        if (at % 1_000 === 0) mkdirSync(join(data, `old${at / 1_000}`))
        writeFileSync(join(data, `old${Math.floor(at / 1_000)}/${at}`), 'letter')
      }
      const read = (folder: string, path: string): number =>
        Number(readFileSync(join(folder, path), 'utf8').trim().split('\n').at(-1))
      const start = await eventually('the writer runs', WAIT_MS, async () => read(data, 'spool/a/count'))
      await eventually(
        'the letters are idle',
        WAIT_MS,
        async () => read(data, 'spool/a/count') > start + 100 || undefined,
      )
      await cluster.shoal('volume', 'backup', name, ...settingsOf(name))
      // Only its ctime shows this change.
      await bash('t=$(stat -c %y "$1"); printf edited >"$1"; touch -d "$t" "$1"', join(data, 'old3/3000'))
      await cluster.shoal('volume', 'backup', name, ...settingsOf(name))

      const listed = await bash('RESTIC_PASSWORD=x restic --no-cache -r "$1" snapshots --json', join(lab.folder, name))
      const snapshots = JSON.parse(listed) as readonly { tags: readonly string[] }[]
      assert.deepEqual(
        snapshots.map(({ tags }) => tags.includes('in-place') && tags.includes('complete')),
        [true, true],
      )
      await cluster.shoal(
        'volume',
        'restore',
        `${name}-back`,
        '--source',
        name,
        '--node',
        `h${host}`,
        ...settingsOf(name),
      )
      const back = cluster.dataOf(host, `${name}-back`)
      await eventually('the files are back', WAIT_MS, async () => readdirSync(join(back, 'old4')))
      assert([0, 1].includes(read(back, 'spool/a/count') - read(back, 'spool/b/log')))
      assert.equal(await bash('diff -r -x spool "$1" "$2"', data, back), '')
      await cluster.docker('service', 'rm', name)
    })
})
