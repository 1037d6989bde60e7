/** Backups of volumes on real hosts. backup-repositories.test.ts has the kinds of repositories and their failures. */
import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import type { BackupStatusJson } from '../../../../src/features/volumes/model.ts'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { NEWER_RESTIC, unpackNewerRestic } from '../../../support/backup-targets.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { importPostgres, PostgresWriter } from '../../../support/postgres.ts'
import { Terminal } from '../../../support/terminal.ts'
import { eventually } from '../../../support/until.ts'
import { bash, describeFiles, MAKE_FILES, VolumeLab, WAIT_MS } from '../../../support/volume-lab.ts'

const PASSPHRASE = 'correct $horse staple'
const ON_WORKER = ['--constraint', 'node.role==worker']
const top = mkdtempSync(join(tmpdir(), 'volume-backups-'))
/** Host 1 manages, 2 and 3 work. Host 4 is alone, and becomes the fresh cluster. 2 and 4 have Debian 13's restic. */
let lab: Lab
let cluster: VolumeLab

before(async () => {
  lab = await Lab.up('shoalbackups', 4)
  await unpackNewerRestic()
  // The daemon has a PATH of its own.
  for (const host of ['2', '4'])
    assert.equal((await lab.lab('exec', host, 'mount', '--bind', dirname(NEWER_RESTIC), '/usr/local/sbin')).stderr, '')
  await lab.form(3, 1)
  cluster = new VolumeLab(lab)
})
afterEach(async () => {
  const services = (await cluster.docker('service', 'ls', '-q')).split('\n').filter(id => id !== '')
  if (services.length > 0) await cluster.docker('service', 'rm', ...services)
})
after(async () => {
  await dispose(lab)
  rmSync(top, { recursive: true })
})

/** A file of settings, as an editor on Windows saves it, for a repository in a folder of that name. */
function settingsFile(name: string, passphrase = PASSPHRASE): string {
  const path = join(top, `${name}${passphrase === PASSPHRASE ? '' : '-wrong'}.env`)
  writeFileSync(path, `\uFEFFexport RESTIC_REPOSITORY="${join(top, name)}"\r\nRESTIC_PASSWORD='${passphrase}'\r\n`)
  return path
}

async function plainRestic(name: string, ...args: readonly string[]): Promise<string> {
  return bash('RESTIC_PASSWORD="$1" restic --no-cache --no-lock -r "${@:2}"', PASSPHRASE, join(top, name), ...args)
}

async function statusOf(name: string, holds: (status: BackupStatusJson) => unknown): Promise<BackupStatusJson> {
  return eventually(`backups of ${name}: ${holds.toString()}`, WAIT_MS, async () => {
    const all = await new ApiClient({ kind: 'unix', path: lab.socket(1) }).get('/shoal/backups')
    const status = all.find(({ Name }) => Name === name)
    assert(status !== undefined && holds(status), JSON.stringify(status))
    return status
  })
}

const read = (host: number, name: string, file: string): string =>
  readFileSync(join(cluster.dataOf(host, name), file), 'utf8')

test('PostgreSQL under writes is restored with all that was acknowledged, here and on a fresh cluster', async t => {
  const settings = ['--settings', settingsFile('pg')]
  const fresh = new VolumeLab(lab)
  fresh.manager = 4
  await importPostgres(lab, [2, 4])
  await cluster.create('db', ['pg'], '--constraint', 'node.hostname==h2', '-p', '5432:5432', 'postgres')
  await using writer = new PostgresWriter(lab, 5432)
  await writer.progress()
  t.diagnostic(await cluster.shoal('volume', 'backup', 'pg', ...settings))
  const atMs = Date.parse((await statusOf('pg', ({ Last }) => Last)).Last?.Time ?? '')
  await writer.progress()
  await writer[Symbol.asyncDispose]()
  const checkRestored = async (where: string): Promise<void> => {
    const lost = await writer.lost()
    const earlier = [...writer.acknowledged.values()].filter(ms => ms < atMs).length
    assert.deepEqual(
      lost.filter(ms => ms < atMs),
      [],
    )
    assert(lost.length >= 20 && earlier >= 20, 'the data is that of the backup')
    t.diagnostic(`${where}: all ${earlier} writes from before the snapshot; ${lost.length} later ones are gone`)
  }
  t.diagnostic(await cluster.shoal('volume', 'restore', 'pg', '--yes', ...settings))
  await cluster.hostOf('db', 2)
  await checkRestored('same cluster')

  assert.match(await fresh.refusal('volume', 'restore', 'pg', ...settings), /swarm init/)
  await fresh.docker('swarm', 'init', '--advertise-addr', '10.99.0.4')
  await fresh.untilReady(4)
  const wrong = await fresh.refusal('volume', 'restore', 'pg', '--settings', settingsFile('pg', 'wrong'))
  assert.match(wrong, /wrong passphrase for repository/)
  assert.match(await fresh.refusal('volume', 'restore', 'pg', '--settings', settingsFile('typo')), /no repository at/)
  assert.match(await fresh.refusal('volume', 'restore', 'gp', ...settings), /has no backup of volume gp/)
  assert.deepEqual([(await fresh.list()).Volumes, existsSync(join(top, 'typo'))], [[], false])
  t.diagnostic(await fresh.shoal('volume', 'backups', ...settings))
  assert.match(await fresh.shoal('volume', 'restore', 'pg', ...settings), /^Restored pg on node h4 from backup/)
  await fresh.create('db', ['pg'], '-p', '5432:5432', 'postgres')
  writer.host = 4
  await checkRestored('fresh cluster')

  t.diagnostic(await plainRestic('pg', 'snapshots'))
  const tags = 'complete,volume=pg,service=db,image=postgres:latest'
  await plainRestic('pg', 'restore', 'latest', '--tag', tags, '--target', join(top, 'plain'))
  assert.equal(readFileSync(join(top, 'plain/pg/pg/PG_VERSION'), 'utf8'), '15\n')
  assert.match(await plainRestic('pg', 'check', '--read-data'), /no errors were found/)
})

test("a stack's volumes are saved together with their hooks, and restored with all attributes", async () => {
  const stack = `
services:
  app:
    image: busybox
    init: true
    command: sleep 900
    volumes: [files:/files, more:/more]
    deploy:
      placement: { constraints: [node.role==worker] }
      labels:
        shoal.volume.backup: backups
        shoal.volume.before: echo dump >/more/dump
        shoal.volume.after: rm /more/dump
volumes: { files: {}, more: {} }
secrets:
  backups: { file: ${settingsFile('stack')} }`
  writeFileSync(join(top, 'stack.yml'), stack)
  await cluster.shoal('stack', 'deploy', '-d', '--resolve-image', 'never', '-c', join(top, 'stack.yml'), 'shop')
  const host = await cluster.hostOf('shop_app')
  await bash(MAKE_FILES, cluster.dataOf(host, 'shop_files'))
  const files = await describeFiles(cluster.dataOf(host, 'shop_files'))
  assert.match(await cluster.shoal('volume', 'backup', 'shop_files'), /^Saved shop_\w+, shop_\w+ from node/)
  assert.deepEqual(readdirSync(cluster.dataOf(host, 'shop_more')), [])

  writeFileSync(join(cluster.dataOf(host, 'shop_files'), 'later'), 'later')
  assert.match(await cluster.refusal('volume', 'restore', 'shop_files'), /nothing was restored; --yes/)
  assert.match(await cluster.shoal('volume', 'restore', '-y', 'shop_files'), /^Restored shop_files, shop_more on/)
  await cluster.hostOf('shop_app', host)
  assert.equal(await describeFiles(cluster.dataOf(host, 'shop_files')), files)
  assert.deepEqual([read(host, 'shop_more', 'dump'), read(host, 'shop_files.epoch-1', 'later')], ['dump\n', 'later'])

  await cluster.shoal('volume', 'restore', 'trial', '--source', 'shop_more', '--secret', 'shop_backups', '--node', 'h1')
  await eventually('the trial is installed', WAIT_MS, async () => read(1, 'trial', 'dump'))
  const said = [
    await cluster.docker('events', '--since', '10m', '--until', '0s'),
    await cluster.shoal('volume', 'backup-status', '--format', 'json'),
    ...[1, 2, 3].map(each => lab.log(each)),
  ].join()
  assert.match(said, /volume backup shop_files/)
  assert(!said.includes('horse'))
})

test('a schedule keeps as many backups as its label says, and a failure shows in the status', async () => {
  const label = (text: string): string[] => ['--label', `shoal.volume.backup${text}`]
  await assert.rejects(cluster.create('bad', ['bad'], ...label('=x'), ...label('.schedule=25:00')), /five fields/)
  const labels = ['=nightly', '.schedule=@every 2s', '.keep=last=2'].flatMap(label)
  await cluster.create('timed', ['timed'], ...ON_WORKER, ...labels)
  await statusOf('timed', ({ Failure }) => Failure)
  assert.match(await cluster.shoal('volume', 'backup-status', 'timed'), /never .* there is no secret nightly/)
  assert.match((await cluster.until('timed')).Problem ?? '', /the last backup failed/)
  await cluster.docker('secret', 'create', 'nightly', settingsFile('timed'))
  const ids = new Set<string>()
  await statusOf('timed', ({ Last }) => Last && ids.add(Last.ID.slice(0, 8)).size >= 3)
  await cluster.docker('service', 'update', '-d', '--label-rm', 'shoal.volume.backup.schedule', 'timed')
  const { Last } = await statusOf('timed', ({ Running, Next }) => Running === undefined && Next === '')
  const kept = (await cluster.shoal('volume', 'backups', '-q', 'timed')).split('\n')
  assert.deepEqual(kept, [...ids.add(Last?.ID.slice(0, 8) ?? '')].slice(-2))
})

test('a daemon that is killed in a backup takes restic with it, and finishes the backup when it is back', async () => {
  await lab.ok(
    3,
    'run',
    '--rm',
    '-v',
    'plain:/data',
    'busybox',
    'dd',
    'if=/dev/urandom',
    'of=/data/f',
    'bs=1M',
    'count=100',
  )
  const args = ['plain', '--settings', settingsFile('killed')]
  await eventually('the leader knows the volume', WAIT_MS, () => cluster.shoal('volume', 'backup', '-d', ...args))
  const pid = await eventually(
    'restic saves',
    WAIT_MS,
    async () => {
      assert.notDeepEqual(readdirSync(join(top, 'killed/locks')), [])
      return (await bash('pgrep -P "$1" -x restic', String(lab.pid(3, 'daemon')))).trim()
    },
    10,
  )
  assert.doesNotMatch(['cmdline', 'environ'].map(file => readFileSync(`/proc/${pid}/${file}`, 'utf8')).join(), /horse/)
  await lab.lab('kill', '3')
  await eventually(
    'restic has ended',
    WAIT_MS,
    async () => (await bash('ps -o stat= -p "$1" || true', pid)).replace(/Z.*/s, '') === '' || undefined,
  )
  assert.equal(await cluster.shoal('volume', 'backups', '-q', '--node', 'h1', ...args), '')
  await lab.start(3)
  const { Last } = await statusOf('plain', ({ Running }) => Running === undefined)
  // A node that was away for long enough counts as down, which fails the job.
  if (Last === undefined) await cluster.shoal('volume', 'backup', ...args)
  assert.match(await cluster.shoal('volume', 'backups', '-q', ...args), /^\w{8}$/)
  assert.deepEqual(readdirSync(join(top, 'killed/locks')), [])
  await lab.ok(3, 'run', '-d', '--name', 'user', '-v', 'plain:/data', 'busybox', 'sleep', '900')
  assert.match(await cluster.refusal('volume', 'restore', '-y', ...args), /container user uses it; stop it first/)
})

test('a backup that is cancelled leaves no snapshot, and the next one can begin', async () => {
  const hook = 'shoal.volume.before=[ -e /data/began ] || { touch /data/began; sleep 900; }'
  await cluster.create('slow', ['slow'], ...ON_WORKER, '--label', hook)
  const host = await cluster.hostOf('slow')
  const args = ['slow', '--settings', settingsFile('slow')]
  const waiting = cluster.refusal('volume', 'backup', ...args)
  await eventually('the hook runs', WAIT_MS, async () => read(host, 'slow', 'began'))
  await cluster.shoal('volume', 'backup', '--cancel', 'slow')
  assert.match(await waiting, /cancelled on request/)
  const id = await cluster.shoal('volume', 'backup', '-q', '--keep', 'last=5', ...args)
  assert.equal(await cluster.shoal('volume', 'backups', '-q', ...args), id)
})

test('a failed restore replaces nothing, and a service waits instead of starting empty', async () => {
  await cluster.create('small', ['small'], ...ON_WORKER)
  const host = await cluster.hostOf('small')
  writeFileSync(join(cluster.dataOf(host, 'small'), 'file'), 'mine')
  const command = `deploy/bin/shoal -H unix://${lab.socket(1)} volume backup small --to ${join(top, 'damaged')}`
  await using terminal = await Terminal.open(command, { rows: 24, columns: 100, env: {} })
  for (const prompt of ['Passphrase: ', 'again: ']) {
    await terminal.shows(prompt)
    terminal.type(`${PASSPHRASE}\r`)
  }
  assert.equal(await terminal.ended(), 0, terminal.output)
  await bash(
    'find "$1" -type f -exec sh -c \'head -c 99 /dev/zero | dd of="$0" conv=notrunc\' {} \\;',
    join(top, 'damaged/data'),
  )
  const settings = ['--settings', settingsFile('damaged')]
  assert.match(
    await cluster.refusal('volume', 'restore', '-y', 'small', ...settings),
    /failed, and has replaced nothing/,
  )
  assert.equal(read(host, 'small', 'file'), 'mine')
  await cluster.refusal('volume', 'restore', 'copy', '--source', 'small', ...settings)
  await cluster.create('copy', ['copy'])
  await cluster.errorOf('copy', /its restore did not finish/)
})

test('a manager that does not lead passes the commands on, and gets a new volume itself', async () => {
  const follower = new VolumeLab(lab)
  follower.manager = 2
  const settings = ['--settings', settingsFile('slow')]
  await cluster.docker('node', 'promote', 'h2')
  assert.match(await eventually('h2 manages', WAIT_MS, () => follower.shoal('volume', 'backups', ...settings)), /slow/)
  assert.match(await follower.shoal('volume', 'restore', 'again', '--source', 'slow', ...settings), /on node h2/)
  await cluster.docker('node', 'demote', 'h2')
  await eventually('h2 only works', WAIT_MS, async () => {
    assert.equal(await lab.ok(2, 'info', '-f', '{{.Swarm.ControlAvailable}}'), 'false')
    return true
  })
  await cluster.untilReady(2)
})

test('the volume of a dead node is restored on another one, once the node is said to be off', async () => {
  await cluster.create('moved', ['moved'], ...ON_WORKER)
  const host = await cluster.hostOf('moved')
  writeFileSync(join(cluster.dataOf(host, 'moved'), 'file'), 'saved')
  writeFileSync(join(top, 'passphrase'), `${PASSPHRASE}\r\n`)
  const args = ['moved', '-r', join(top, 'dead'), '--passphrase-file', join(top, 'passphrase')]
  await cluster.shoal('volume', 'backup', ...args)
  await lab.lab('reboot', String(host))
  await cluster.until('moved', ({ State }) => State === 'away')
  assert.match(await cluster.refusal('volume', 'backup', ...args), /its node h\d is down/)
  assert.match(await cluster.refusal('volume', 'restore', '-y', ...args), /add --force/)
  await cluster.shoal('volume', 'restore', '-y', '--force', ...args)
  assert.equal(read(await cluster.hostOf('moved', 5 - host), 'moved', 'file'), 'saved')
})
