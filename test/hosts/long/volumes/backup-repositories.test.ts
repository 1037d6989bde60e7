import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { make } from '../../../../src/api/codec/codec.ts'
import { forgetEntries } from '../../../../src/features/cluster-backups/node/snapshots.ts'
import { findBackups, findSnapshots } from '../../../../src/features/volumes/node/backup/backup-tags.ts'
import { Restic, type ResticDeps } from '../../../../src/daemon/restic/restic.ts'
import { restoreBackup } from '../../../../src/features/volumes/node/backup/repository.ts'
import {
  saveBackup,
  type SaveBackupRequest,
  type SavedBackup,
} from '../../../../src/features/volumes/node/backup/save-backup.ts'
import { createLinuxKernel } from '../../../../agent/kernel/linux/linux-kernel.ts'
import {
  formatVariables,
  parseBackupSettings,
  type Variables,
} from '../../../../src/api/swarm/volume/backup-settings.ts'
import type { Timer } from '../../../../src/base/clock.ts'
import { SystemClock } from '../../../../src/platform/clock/system-clock.ts'
import {
  missingBackupTools,
  NEWER_RESTIC,
  shell,
  startS3Server,
  startSftpServer,
  type BackupServer,
  type Cable,
} from '../../../support/backup-targets.ts'
import { dispose } from '../../../support/dispose.ts'
import { eventually, until } from '../../../support/until.ts'

const skip = await missingBackupTools()
const PASSPHRASE = `it's a "long" $ecret é`
const ALL = { volume: '', backupId: '' }
const signal = new AbortController().signal
const kernel = createLinuxKernel()

const MAKE_ODD_FILES = String.raw`cd "$1"
mkdir -p dir/empty; echo text >dir/file; ln dir/file hard; ln -s dir/file soft; ln -s /nowhere dangling
chown -h 70000:70001 dir/file soft; chmod 4751 dir/file; chmod 2770 dir; mkfifo fifo; mknod null c 1 3
echo x >$'line\nend'; echo y >'-rf *'
for name in sparse 'sparse two'; do truncate -s 48M "$name"; echo data | dd of="$name" bs=1M seek=9 conv=notrunc; done
ln sparse dir/sparse-link; head -c 1M /dev/zero >zeros
setfattr -n user.note -v hello dir/file sparse dir .
setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 sparse
setfacl -m u:1234:rw dir/file sparse; setfacl -d -m g:4321:rx dir
touch -d '2001-02-03 04:05:06.123456789' sparse dir/file; chown 999:998 .; chmod 700 .`
const DESCRIBE = String.raw`cd "$1"
find . -printf '%p %y %m %U:%G %n %l %T@\n' | sort
find . -type f -print0 | sort -z | xargs -0 md5sum --
find . ! -type l -print0 | sort -z | xargs -0 getfattr -d -m - -e hex --`

/** Its timers fire only once the cable has failed, so that a restic on a busy machine is not taken for stalled. */
class WaitingClock extends SystemClock {
  readonly #cable: Cable
  constructor(cable: Cable) {
    super()
    this.#cable = cable
  }

  override after(delayMs: number, callback: () => void): Timer {
    const arm = (): Timer => super.after(delayMs, () => (this.#cable.hasFailed ? callback() : void (timer = arm())))
    let timer = arm()
    return { cancel: () => timer.cancel() }
  }
}

// Each restic has folders and servers of its own, and mostly waits or derives its key on one core.
describe('repositories', { concurrency: true }, () => {
  describe("with the host's restic", { concurrency: 1 }, () => testRepositories('restic'))
  describe("with Debian 13's restic", { concurrency: 1 }, () => testRepositories(NEWER_RESTIC))
})

function testRepositories(program: string): void {
  const writesHoles = skip === false && execFileSync(program, ['restore', '--help']).includes('--sparse')
  const top = mkdtempSync(join(tmpdir(), 'backups-'))
  const [root, small, odd, bulk] = ['root', 'root/small', 'odd', 'bulk'].map(name => join(top, name)) as [
    string,
    string,
    string,
    string,
  ]
  const servers = {} as Record<'sftp' | 's3', BackupServer>

  before(async () => {
    if (skip !== false) return
    for (const folder of [small, odd, bulk]) mkdirSync(folder, { recursive: true })
    await shell(MAKE_ODD_FILES, odd)
    // Less than a pack: restic 0.14 can deadlock when an upload fails before it has queued its last pack.
    await shell('head -c 12M /dev/urandom >"$1/random"; mount -t tmpfs -o size=8m tmpfs "$2"', bulk, small)
    servers.sftp = await startSftpServer(top, root)
    servers.s3 = await startS3Server(top, root)
  })
  after(async () => {
    await dispose(servers.sftp, servers.s3)
    await kernel.mounts.unmount(small)
    await shell('rm -rf "$1"', top)
  })

  function resticFor(variables: Variables, host: Partial<ResticDeps> = {}): Restic {
    return new Restic(
      {
        processes: kernel.processes,
        clock: new SystemClock(),
        folders: { stage: join(top, 'stage'), cache: join(top, 'cache') },
        program,
        limits: { retryMs: 2_000, stallMs: 60_000, lockMs: 0 },
        ...host,
      },
      parseBackupSettings(formatVariables({ RESTIC_PASSWORD: PASSPHRASE, ...variables })),
    )
  }

  function place(kind: 'folder' | 'sftp' | 's3', folder: string): Variables {
    return kind === 'folder' ? { RESTIC_REPOSITORY: join(root, folder) } : servers[kind].variables(folder)
  }

  async function save(restic: Restic, folder: string, order: Partial<SaveBackupRequest> = {}): Promise<SavedBackup> {
    const labels = {
      hostname: 'a',
      clusterId: 'c1',
      series: 's1',
      volumeIds: ['v1'],
      services: ['db'],
      images: ['pg:15'],
      hostnames: [],
    }
    const source = {
      volumes: new Map([['data', folder]]),
      atMs: Date.now(),
      [Symbol.asyncDispose]: async () => undefined,
    }
    const defaults = { labels, keep: '', expectsRepository: false, onProgress: () => undefined }
    return saveBackup(restic, { ...defaults, takeSource: async () => source, ...order }, signal)
  }

  async function backupIds(restic: Restic): Promise<readonly string[]> {
    return (await findBackups(restic, ALL, signal)).backups.map(({ id }) => id)
  }

  for (const kind of ['folder', 'sftp', 's3'] as const) {
    test(`owners, modes, links, holes, attributes and ACLs survive a backup: ${kind}`, { skip }, async () => {
      const restic = resticFor(place(kind, `odd-${kind}`))
      await assert.rejects(backupIds(restic), { code: 'no-backup-repository' })
      const saved = await save(restic, odd)
      const [backup] = (await findBackups(restic, { volume: 'data', backupId: saved.id.slice(0, 8) }, signal)).backups
      assert.deepEqual([backup?.atMs, backup?.services, backup?.images], [saved.atMs, ['db'], ['pg:15']])
      const target = join(top, `restored-${kind}`)
      mkdirSync(join(target, 'left-by-an-earlier-attempt'), { recursive: true })
      await restoreBackup(restic, kernel, backup!, new Map([['data', target]]), signal)
      assert.equal(await shell(DESCRIBE, target), await shell(DESCRIBE, odd))
      for (const file of ['sparse', 'sparse two']) assert(statSync(join(target, file)).blocks * 512 < 2 ** 22, file)
      if (!writesHoles) assert.equal(statSync(join(target, 'zeros')).blocks * 512, 2 ** 20)
      assert.deepEqual(readdirSync(join(top, 'stage')), [], 'no credential reaches the disk')

      const wrong = resticFor({ ...place(kind, `odd-${kind}`), RESTIC_PASSWORD: 'other' })
      await assert.rejects(save(wrong, odd), { code: 'wrong-backup-passphrase' })
    })
  }

  test('a server that is not trusted, or does not trust, is an error that names the setting', { skip }, async () => {
    const [sftp, s3] = [place('sftp', 'refused'), place('s3', 'refused')]
    const otherHost = `${sftp['SSH_KNOWN_HOSTS']?.split(' ')[0]} ${readFileSync(join(top, 'user.pub'), 'utf8')}`
    for (const [variables, message] of [
      [{ ...sftp, SSH_KNOWN_HOSTS: otherHost }, /host key of repository .* is not in SSH_KNOWN_HOSTS/],
      [{ ...sftp, SSH_PRIVATE_KEY: readFileSync(join(top, 'host'), 'utf8') }, /refused SSH_PRIVATE_KEY/],
      [{ ...s3, AWS_SECRET_ACCESS_KEY: 'other' }, /refused access/],
      [{ ...s3, CA_CERTIFICATE: '' }, /not trusted .* set CA_CERTIFICATE/],
    ] as const)
      await assert.rejects(save(resticFor(variables), odd), { code: 'backup-repository-refused', message })
    assert(!existsSync(join(root, 'refused')))
  })

  test("ssh's reason is named though restic exits without passing it on", { skip }, async () => {
    const hasty = join(top, 'hasty-restic')
    const script = 'for arg; do case $arg in sftp.command=*) ${arg#*=} </dev/null 2>/dev/null ;; esac; done'
    writeFileSync(hasty, `#!/bin/sh\n${script}\necho 'Fatal: unable to start the sftp session' >&2; exit 1\n`)
    chmodSync(hasty, 0o755)
    const variables = { ...place('sftp', 'refused'), SSH_PRIVATE_KEY: readFileSync(join(top, 'host'), 'utf8') }
    await assert.rejects(save(resticFor(variables, { program: hasty }), odd), /refused SSH_PRIVATE_KEY/)
  })

  test(
    'a missing restic names its package, and a repository that has vanished is not made anew',
    { skip },
    async () => {
      const variables = place('folder', 'vanished')
      await assert.rejects(save(resticFor(variables, { program: join(top, 'restic') }), odd), /get install restic/)
      await assert.rejects(save(resticFor(variables), odd, { expectsRepository: true }), /mount its disk/)
      assert(!existsSync(join(root, 'vanished')))
    },
  )

  for (const kind of ['folder', 'sftp', 's3'] as const)
    test(`a full target is an error, and keeps its earlier backup: ${kind}`, { skip }, async t => {
      t.after(() => rmSync(join(small, kind), { recursive: true }))
      const restic = resticFor(place(kind, `small/${kind}`))
      const first = await save(restic, join(odd, 'dir/empty'))
      const startMs = performance.now()
      // rclone answers "internal error", which does not tell why.
      const expected =
        kind === 's3'
          ? /internal error; .* whether its disk is full/
          : { code: 'backup-repository-full', message: /is full; make room/ }
      await assert.rejects(save(restic, bulk), expected)
      t.diagnostic(`failed after ${Math.round(performance.now() - startMs)} ms`)
      if (kind === 's3') await servers.s3.restart()
      assert.deepEqual(await backupIds(restic), [first.id])
    })

  for (const [kind, fault] of [
    ['sftp', 'cut'],
    ['s3', 'cut'],
    ['s3', 'silent'],
  ] as const)
    test(`a lost connection is an error, and the next backup succeeds: ${kind}, ${fault}`, { skip }, async t => {
      const variables = place(kind, `lost-${kind}-${fault}`)
      const limits = { retryMs: 2_000, stallMs: fault === 'silent' ? 6_000 : 60_000, lockMs: 0 }
      const clock = new WaitingClock(servers[kind].cable)
      t.after(() => servers[kind].cable.mend())
      servers[kind].cable.fail(fault, 4 * 2 ** 20)
      const startMs = performance.now()
      await assert.rejects(save(resticFor(variables, { limits, clock }), bulk), {
        code: 'backup-repository-unreachable',
      })
      t.diagnostic(`failed after ${Math.round(performance.now() - startMs)} ms`)
      servers[kind].cable.mend()
      await servers[kind].restart()
      const restic = resticFor(variables)
      assert.deepEqual(await backupIds(restic), [])
      assert.notDeepEqual(readdirSync(join(root, `lost-${kind}-${fault}`, 'locks')), [], 'a stale lock is left')
      const saved = await save(restic, bulk, { keep: 'last=1' })
      assert.deepEqual([await backupIds(restic), saved.warning], [[saved.id], ''])
    })

  test('a snapshot that lacks files never counts, and retention removes only its own series', { skip }, async () => {
    const restic = resticFor(place('folder', 'kept'))
    const source = join(top, 'deep')
    mkdirSync(source)
    const labels = {
      hostname: 'b',
      clusterId: 'c2',
      series: 's2',
      volumeIds: [],
      services: [],
      images: [],
      hostnames: [],
    }
    const foreign = await save(restic, source, { labels })
    const first = await save(restic, source)
    // A path longer than PATH_MAX makes restic exit with status 3.
    await shell('cd "$1"; for i in $(seq 20); do mkdir "$2"; cd "$2"; done', source, 'd'.repeat(250))
    await assert.rejects(save(restic, source, { keep: 'last=1' }), { code: 'backup-incomplete', message: /"data\/ddd/ })
    assert.equal((await findSnapshots(restic, [], signal)).snapshots.length, 2)

    // As left by a daemon that died before it had seen restic's exit status.
    const volumes = new Map([['data', bulk]])
    await restic.run(['backup', '--tag', 'shoal,series=s1,volume=data,incomplete', 'data'], signal, { volumes })
    assert.deepEqual(await backupIds(restic), [foreign.id, first.id])
    const last = await save(restic, odd, { keep: 'last=1' })
    assert.deepEqual(
      (await findSnapshots(restic, [], signal)).snapshots.map(({ id }) => id),
      [foreign.id, last.id],
    )
  })

  test("a backup counts beside another restic's lock, and says that retention had to wait", { skip }, async t => {
    const restic = resticFor(place('folder', 'locked'))
    await save(restic, bulk)
    const reader = shell(
      'RESTIC_PASSWORD="$2" restic -q --no-cache -r "$1" dump latest /data/random | ' +
        '{ until [ -e "$3" ]; do sleep .1; done; cat >/dev/null; }',
      ...[join(root, 'locked'), PASSPHRASE, join(top, 'release')],
    )
    const release = async (): Promise<void> => {
      mkdirSync(join(top, 'release'), { recursive: true })
      await reader
    }
    t.after(release)
    await eventually('the lock', 30_000, async () => readdirSync(join(root, 'locked/locks'))[0])
    const saved = await save(restic, bulk, { keep: 'last=1' })
    assert.match(saved.warning, /old backups were not removed: another restic uses/)
    assert.equal((await backupIds(restic)).at(-1), saved.id)

    await release()
    const last = await save(restic, odd, { keep: 'last=2' })
    const [kept] = (await findBackups(restic, { volume: 'data', backupId: saved.id }, signal)).backups
    assert.deepEqual(
      (await findSnapshots(restic, [], signal)).snapshots.map(({ id, tags }) => [id, tags?.includes('complete')]),
      [
        [kept?.id, true],
        [last.id, true],
      ],
    )
  })

  test('the lock of another host with the same name stays, and nothing is pruned', { skip }, async t => {
    const restic = resticFor(place('folder', 'namesake'))
    await save(restic, odd)
    // The other host's process ids do not exist here.
    const other = shell(
      'until [ -e "$3" ]; do sleep .1; done | RESTIC_PASSWORD="$2" unshare --pid --fork --mount-proc sh -c ' +
        `'echo $(($(cat /proc/sys/kernel/pid_max) - 9)) >/proc/sys/kernel/ns_last_pid; ` +
        `restic -q --no-cache -r "$0" backup --stdin; true' "$1"`,
      ...[join(root, 'namesake'), PASSPHRASE, join(top, 'namesake-ends')],
    )
    t.after(() => Promise.all([shell('touch "$1"', join(top, 'namesake-ends')), other]))
    const locks = (): readonly string[] => readdirSync(join(root, 'namesake/locks')).filter(name => name.length === 64)
    const lock = await eventually('the lock', 30_000, async () => locks()[0])
    assert.match((await save(restic, odd, { keep: 'last=1' })).warning, /another restic uses/)
    assert.deepEqual(locks(), [lock])
  })

  test('a prune that is stopped just after it has taken its lock leaves none', { skip }, async () => {
    const restic = resticFor(place('folder', 'stopped'))
    await restic.run(['init', '-q'], signal)
    const locks = (): readonly string[] => readdirSync(join(root, 'stopped/locks')).filter(name => name.length === 64)
    const stop = new AbortController()
    const ended = assert.rejects(restic.run(['prune', '-q'], stop.signal), /another run/)
    await until(() => locks().length > 0)
    stop.abort(new Error('another run needs the repository'))
    await ended
    assert.deepEqual(locks(), [])
  })

  // Newer versions deal with it themselves.
  if (!writesHoles)
    test('a lock that vanishes between its listing and its reading fails no command', { skip }, async () => {
      const restic = resticFor(place('folder', 'vanishing'))
      await restic.run(['init', '-q'], signal)
      const lock = join(root, 'vanishing/locks', 'a'.repeat(64))
      symlinkSync('nowhere', lock)
      await assert.rejects(restic.run(['cat', 'config'], signal), /a lock .* is listed, but cannot be read/)
      const { stdout } = await restic.run(['cat', 'config'], signal, {
        onErrorLine: () => rmSync(lock, { force: true }),
      })
      assert.match(stdout.toString(), /chunker_polynomial/)
      assert.deepEqual(readdirSync(join(root, 'vanishing/locks')), [])
    })

  test('an unreadable snapshot makes a list incomplete, and then nothing is deleted', { skip }, async () => {
    const restic = resticFor(place('folder', 'unreadable'))
    const first = await save(restic, odd)
    const damaged = await save(restic, odd)
    const damage = 'printf XXXX | dd of="$1" bs=1 seek=40 conv=notrunc; rm -f "$2"/*/snapshots/*/"$3"'
    await shell(damage, join(root, 'unreadable/snapshots', damaged.id), join(top, 'cache'), damaged.id)
    assert.match((await findBackups(restic, ALL, signal)).warnings.join(), /cannot list all backups/)
    const last = await save(restic, odd, { keep: 'last=1' })
    assert.match(last.warning, /old backups were not removed: restic cannot list all backups/)
    await assert.rejects(forgetEntries(restic, make('BackupEntry', {}), [first.id], signal), /cannot list all backups/)
    assert.deepEqual(await backupIds(restic), [first.id, last.id])
  })

  test("a restore outlasts an outage, and another backup's retention waits for it", { skip }, async t => {
    const { cable } = servers.s3
    t.after(() => cable.mend())
    const writer = resticFor(place('folder', 'restoring'))
    await save(writer, bulk)
    const [backup] = (await findBackups(writer, ALL, signal)).backups
    const target = join(top, 'restored-slowly')
    mkdirSync(target)
    const reader = resticFor(place('s3', 'restoring'), {
      clock: new WaitingClock(cable),
      folders: { stage: join(top, 'reader-stage'), cache: join(top, 'reader-cache') },
      limits: { retryMs: 500, stallMs: 500, lockMs: 0, restoreMs: 300_000 },
    })
    cable.fail('silent', 4 * 2 ** 20)
    const saveMeanwhile = async (): Promise<SavedBackup> => {
      await eventually('the download stalls', 60_000, async () => cable.hasFailed || undefined)
      return save(writer, join(odd, 'dir/empty'), { keep: 'last=1' }).finally(() => cable.mend())
    }
    const [saved] = await Promise.all([
      saveMeanwhile(),
      restoreBackup(reader, kernel, backup!, new Map([['data', target]]), signal),
    ])
    assert.match(saved.warning, /old backups were not removed: another restic uses/)
    await shell('cmp "$1/random" "$2/random"', bulk, target)
  })

  test('an error of a command with --json is told in plain words', { skip }, async () => {
    const restic = resticFor(place('folder', 'odd-folder'))
    await assert.rejects(restic.run(['backup', '--json', 'absent'], signal), {
      code: 'restic-failed',
      message: /^[^{}]*all (target|source) directories\/files do not exist$/,
    })
    await assert.rejects(backupIds(resticFor(place('folder', 'none'))), { code: 'no-backup-repository' })
  })

  // Holes need no room.
  if (!writesHoles)
    test('a restore that does not fit is refused before it writes', { skip }, async () => {
      const restic = resticFor(place('folder', 'odd-folder'))
      const [backup] = (await findBackups(restic, ALL, signal)).backups
      await assert.rejects(restoreBackup(restic, kernel, backup!, new Map([['data', small]]), signal), {
        code: 'backup-no-room',
        message: /needs 98 MiB .* has 8 MiB free; make room, or install restic 0.15/,
      })
    })
}
