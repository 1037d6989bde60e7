/**
 * What accounts of the host that have no rights see of a daemon: nothing, whatever umask it was started with and what
 * was open before; and where secrets lie.
 */
import assert from 'node:assert/strict'
import { chmodSync, existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const WAIT_MS = 20_000
const NOBODY = '65534'
/** Everybody may read this file: an answer without it means that the search did not run. */
const OPEN = '/etc/passwd'
/** The folders that version 0.1.0 made readable to all; its installations still have them. */
const OLD_MODES = {
  data: 0o711,
  'data/agent': 0o755,
  'data/layers': 0o711,
  'data/snapshots': 0o755,
  'data/volumes': 0o701,
  exec: 0o711,
}
/** Of accounts that may use the API. */
const GROUP = '12345'
/** Shown of a long list. */
const SHOWN_MAX = 10
const FOREVER = 'trap exit TERM; while :; do sleep 0.2; done'

let lab: Lab
before(async () => {
  if (skip === false) lab = await Lab.up('shoalusers', 0, { idleHosts: 1, images: false })
})
after(async () => {
  await dispose(lab)
})

const folder = (name = ''): string => join(lab.folder, 'h1', name)

async function start(umask: string, ...flags: readonly string[]): Promise<void> {
  const started = await run('sh', ['-c', 'umask "$0" && exec bash "$@"', umask, lab.script, 'start', '1', ...flags], {
    env: { LAB: lab.name },
  })
  assert.equal(started.status, 0, started.stderr)
}

/** All files of the daemon, mounts included, that the account `nobody` can read, write, enter or run. */
async function openToNobody(): Promise<readonly string[]> {
  const look =
    `{ printf '%s\\0' ${OPEN}; find "$@" -print0; } | setpriv --reuid ${NOBODY} --regid ${NOBODY} --clear-groups ` +
    `find -files0-from - -maxdepth 0 '(' -readable -o -writable -o -executable ')'`
  const { stdout } = await lab.lab('exec', '1', 'sh', '-c', look, 'sh', folder('data'), folder('exec'))
  const [control, ...found] = stdout.trim().split('\n')
  assert.equal(control, OPEN)
  return found.map(path => path.slice(folder().length)).slice(0, SHOWN_MAX)
}

/** Whether the API answers an account without rights that is in this group. */
async function answers(group: string): Promise<boolean> {
  const { stdout } = await lab.lab(
    'exec',
    '1',
    'setpriv',
    '--reuid',
    NOBODY,
    '--regid',
    group,
    '--clear-groups',
    'curl',
    '-s',
    '--unix-socket',
    folder('exec/api.sock'),
    'http://localhost/_ping',
  )
  return stdout === 'OK'
}

async function makeSecret(name: string): Promise<void> {
  const made = await lab.dockerWith({ input: 'hush' }, 1, 'secret', 'create', name, '-')
  assert.equal(made.status, 0, made.stderr)
}

async function build(dockerfile: string): Promise<string> {
  const built = await lab.dockerWith({ input: dockerfile }, 1, 'build', '-q', '-')
  assert.equal(built.status, 0, built.stderr)
  return built.stdout.trim()
}

/** Of its only task. */
async function containerOf(service: string): Promise<string> {
  return await eventually(
    `${service} runs`,
    WAIT_MS,
    async () => (await lab.ok(1, 'ps', '-q', '--filter', `name=${service}.`)) || undefined,
  )
}

/** File systems that hold the files of tasks. */
async function taskMounts(): Promise<readonly string[]> {
  const { stdout } = await lab.lab('exec', '1', 'cat', '/proc/self/mounts')
  return stdout
    .split('\n')
    .map(line => line.split(' '))
    .filter(([, target = '']) => target.startsWith(`${folder('exec/task-files')}/`))
    .map(([, , type = '']) => type)
}

const seenFiles = async (container: string): Promise<string> =>
  lab.ok(
    1,
    'exec',
    container,
    'sh',
    '-c',
    'cat /run/secrets/key; /etc/run; grep -E " (/run/secrets/key|/etc/run) " /proc/mounts | cut -d" " -f3,4 | ' +
      'cut -d, -f1-3',
  )
const FILES_IN_MEMORY = 'hushran\ntmpfs ro,nosuid,nodev\ntmpfs ro,nosuid,nodev'

test(
  'a daemon started with umask 0 leaves no file open to local users, and containers have their usual modes',
  { skip },
  async () => {
    await start('0')
    await lab.importBusybox([1])
    await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
    await makeSecret('key')
    assert.equal(
      (await lab.dockerWith({ input: '#!/bin/sh\necho ran\n' }, 1, 'config', 'create', 'script', '-')).status,
      0,
    )
    await lab.ok(
      1,
      'service',
      'create',
      '-q',
      '--detach',
      '--no-resolve-image',
      '--name',
      'web',
      '--env',
      'PASSWORD=hush',
      '--secret',
      'source=key,mode=0440,uid=1000',
      '--config',
      'source=script,target=/etc/run,mode=0755',
      '--mount',
      'type=volume,source=data,target=/v',
      'busybox:latest',
      'sh',
      '-c',
      FOREVER,
    )
    await lab.ok(
      1,
      'run',
      '-d',
      '--name',
      'open',
      'busybox',
      'sh',
      '-c',
      `mkdir -m 777 /open; cp /bin/busybox /open/su; chmod 4755 /open/su; ${FOREVER}`,
    )
    const image = await build('FROM busybox\nRUN mkdir -m 1777 /made; touch /made/file')
    const web = await containerOf('web')
    const modes = 'umask; stat -c "%a %u %n" /etc/hosts /etc/hostname /etc/resolv.conf /run/secrets/key /etc/run /v'
    assert.deepEqual((await lab.ok(1, 'exec', web, 'sh', '-c', modes)).split('\n'), [
      '0022',
      '644 0 /etc/hosts',
      '644 0 /etc/hostname',
      '644 0 /etc/resolv.conf',
      '440 1000 /run/secrets/key',
      '755 0 /etc/run',
      '755 0 /v',
    ])
    assert.equal(
      await lab.ok(1, 'run', '--rm', image, 'stat', '-c', '%a', '/', '/tmp', '/made', '/made/file'),
      '755\n1777\n1777\n644',
    )
    assert.equal(statSync(folder('exec/manager.sock')).mode & 0o777, 0o755)
    assert.deepEqual(await openToNobody(), [])
  },
)

test('secrets and configs of tasks lie in memory, and a script among them can be run', { skip }, async () => {
  assert.equal(await seenFiles(await containerOf('web')), FILES_IN_MEMORY)
  assert.deepEqual(await taskMounts(), ['tmpfs'])
})

test(
  'a start closes the folders that an older version left open, and umask 077 does not reach containers',
  { skip },
  async () => {
    await lab.lab('stop', '1')
    for (const [name, mode] of Object.entries(OLD_MODES)) chmodSync(folder(name), mode)
    assert.notDeepEqual(await openToNobody(), [])
    await start('077', '-H', `unix://${folder('exec/api.sock')}`, '--group', GROUP)
    assert.deepEqual(await openToNobody(), [])
    assert.deepEqual(
      [await answers(GROUP), await answers(NOBODY)],
      [true, false],
      "members of the socket's group reach it in any folder",
    )
    assert.equal(
      await lab.ok(
        1,
        'run',
        '--rm',
        '-u',
        '1000',
        '-v',
        'new:/v',
        'busybox',
        'sh',
        '-c',
        'cat /etc/hosts /etc/hostname /etc/resolv.conf >/dev/null && ls /v && stat -c %a / /v',
      ),
      '755\n755',
    )
  },
)

test('secrets of tasks outlive a daemon restart, and leave no mount behind', { skip }, async () => {
  assert.equal(await seenFiles(await containerOf('web')), FILES_IN_MEMORY)
  assert.deepEqual(await taskMounts(), ['tmpfs'])
  await lab.ok(1, 'swarm', 'leave', '--force')
  assert.deepEqual([await taskMounts(), readdirSync(folder('exec/task-files'))], [[], []])
})

test('userns-remap lets containers reach their files, and local users none', { skip }, async () => {
  await lab.lab('stop', '1')
  const ready = await lab.lab(
    'exec',
    '1',
    'sh',
    '-c',
    `echo games:300000:65536 >${folder('subids')} && mount --bind ${folder('subids')} /etc/subuid && mount ` +
      `--bind ${folder('subids')} /etc/subgid`,
  )
  assert.equal(ready.status, 0, ready.stderr)
  await start('0', '--userns-remap', 'games')
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await makeSecret('key')
  await lab.ok(
    1,
    'service',
    'create',
    '-q',
    '--detach',
    '--no-resolve-image',
    '--name',
    'mapped',
    '--user',
    '1000',
    '--secret',
    'source=key,mode=0400,uid=1000',
    '--mount',
    'type=volume,source=data,target=/v',
    'busybox:latest',
    'sh',
    '-c',
    FOREVER,
  )
  const seen = await lab.ok(
    1,
    'exec',
    await containerOf('mapped'),
    'sh',
    '-c',
    'cat /run/secrets/key; echo; cat /etc/hosts >/dev/null && ls -d /v; cat /proc/self/uid_map',
  )
  assert.deepEqual(seen.split(/\s+/), ['hush', '/v', '0', '300000', '65536'])
  await lab.ok(1, 'run', '--rm', '--ipc', 'shareable', '-v', 'data:/v', 'busybox', 'mkdir', '/v/part')
  assert.equal(
    await lab.ok(
      1,
      'run',
      '--rm',
      '--mount',
      'type=volume,source=data,target=/p,volume-subpath=part',
      'busybox',
      'sh',
      '-c',
      'touch /p/file && stat -c %u /p/file',
    ),
    '0',
  )
  await build('FROM busybox\nRUN --mount=type=cache,target=/c touch /c/file /made\nRUN rm /made')
  assert.deepEqual(await openToNobody(), [])
})
