/** A single server keeps its cluster when its data disk is mounted late, and for a week after it has left. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { folderContents } from '../../support/folder-contents.ts'
import { LabSshd } from '../../support/lab-sshd.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { SshUser } from '../machines/ssh-user.ts'
import { canRunContainers } from './engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
const INIT = ['swarm', 'init', '--advertise-addr', '10.99.0.1']
const WAIT_MS = 60_000
let lab: Lab
/** The data root, as seen from outside the host. */
let disk: string
let contents: readonly string[]

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalkept', 2)
  await lab.form(1, 1)
  await lab.dockerWith({ input: 'sesame' }, 1, 'secret', 'create', 'only-copy', '-')
  const flags = ['-d', '--init', '--no-resolve-image', '--secret', 'only-copy', '--name', 'web']
  await lab.ok(1, 'service', 'create', ...flags, 'busybox', 'sleep', '900')
  await untilServing()
  await lab.lab('reboot', '1')
  const data = join(lab.folder, 'h1/data')
  disk = join(lab.folder, 'disk')
  renameSync(data, disk)
  mkdirSync(data)
  await lab.start(1)
  await lab.lab('exec', '1', 'mount', '--bind', disk, data)
  contents = folderContents(join(disk, 'swarm'))
})
after(async () => dispose(lab))

async function untilServing(): Promise<void> {
  await eventually('web has its secret', WAIT_MS, async () => {
    const container = await lab.ok(1, 'ps', '-q')
    return (await lab.ok(1, 'exec', container, 'cat', '/run/secrets/only-copy')) === 'sesame' || undefined
  })
}

async function restart(): Promise<void> {
  await lab.lab('stop', '1')
  await lab.start(1)
}

const leftFolders = (data: string): string[] => readdirSync(data).filter(name => name.startsWith('swarm'))

test('on a late disk, commands advise a restart of the daemon and found no cluster', { skip }, async () => {
  for (const command of [['service', 'ls'], INIT, [...INIT, '--force-new-cluster'], ['swarm', 'leave']]) {
    const { stderr } = await lab.docker(1, ...command)
    assert.match(stderr, /has a cluster on its disk that is not loaded.*systemctl restart shoal/)
    assert.doesNotMatch(stderr, /swarm init/)
  }
  const { stdout } = await lab.shoal(1, 'status')
  assert.match(stdout, /^This host is a manager[^]*has not loaded the cluster[^]*Remedy: .*systemctl restart shoal/)
  assert.equal(await lab.ok(1, 'volume', 'ls', '-q'), '')
  assert.deepEqual(folderContents(join(disk, 'swarm')), contents)
})

test('machine add leaves that cluster alone, whichever of its SSH commands fails', { skip }, async () => {
  using sshd = await LabSshd.start(lab, 1)
  const user = new SshUser({ folder: lab.folder, lan: `${lab.name}-lan` }, 'admin')
  user.configure(`  IdentityFile ${sshd.key}`)
  // The lab has no systemd. Both changes are in the mount namespace of sshd.
  const fakeSystemd = 'mkdir -p /run/systemd/system; mount --bind /bin/true /usr/bin/systemctl'
  assert.equal((await user.run(['ssh', 'root@10.99.0.1', fakeSystemd])).status, 0)
  const [ssh, calls] = [join(user.home, 'bin/ssh'), join(user.home, 'calls')]
  const fault = `echo >>${calls}; [ "$(wc -l <${calls})" != "$STEP" ] || { echo injected >&2; exit 255; }`
  writeFileSync(
    ssh,
    readFileSync(ssh, 'utf8').replace('exec', () => `${fault}\nexec`),
  )
  for (let step = 1; ; step++) {
    writeFileSync(calls, '')
    user.environment['STEP'] = String(step)
    const { status, stderr } = await user.shoal('machine', 'add', '--yes', 'root@10.99.0.1')
    assert.equal(status, 1, stderr)
    assert.deepEqual(folderContents(join(disk, 'swarm')), contents, `step ${step}`)
    if (readFileSync(calls, 'utf8').length >= step) continue
    assert.match(stderr, /h1: .*a disk is mounted late\. Run "systemctl restart shoal" there/)
    return assert.doesNotMatch(stderr, /leave/)
  }
})

test('a restart of the daemon loads that cluster', { skip }, async () => {
  await restart()
  await untilServing()
})

test('the last manager sets its state aside when it leaves, and the manual brings it back', { skip }, async () => {
  await lab.ok(1, 'swarm', 'update', '--autolock=true')
  const key = await lab.ok(1, 'swarm', 'unlock-key', '-q')
  await eventually('the keys are sealed', WAIT_MS, async () => existsSync(join(disk, 'swarm/lock.json')) || undefined)
  const { stdout, stderr } = await lab.shoal(1, 'swarm', 'leave', '--force')
  assert.equal(stdout, 'Node left the swarm.\n')
  const [, path = ''] =
    /^WARNING: .*for a week, in (\S+)\. To delete it sooner, run there: rm -r '\1'\n$/.exec(stderr) ?? []
  assert.notEqual(path, '', stderr)

  await lab.ok(1, ...INIT)
  assert.equal(await lab.ok(1, 'secret', 'ls', '-q'), '')
  const left = await lab.docker(1, 'swarm', 'leave', '--force')
  assert.deepEqual(left, { status: 0, stdout: 'Node left the swarm.\n', stderr: '' })

  const [move = ''] = /^mv -T .*/m.exec(readFileSync('docs/reference/backups.md', 'utf8')) ?? []
  const command = move.replace(/\S+swarm\.left-\S+/, path).replace('/var/lib/shoal/', `${lab.folder}/h1/data/`)
  assert.equal((await lab.lab('exec', '1', 'sh', '-c', command)).stderr, '')
  await restart()
  assert.equal((await lab.dockerWith({ input: key }, 1, 'swarm', 'unlock')).stderr, '')
  await untilServing()
})

test('a removed worker is told to leave before it joins again', { skip }, async () => {
  const joining = ['swarm', 'join', '--token', await lab.ok(1, 'swarm', 'join-token', '-q', 'worker'), '10.99.0.1:2377']
  await lab.ok(2, ...joining)
  await lab.ok(1, 'node', 'rm', '--force', 'h2')
  await eventually(
    'h2 is refused',
    WAIT_MS,
    async () => (await lab.ok(2, 'info', '-f', '{{.Swarm.Error}}')) || undefined,
  )
  assert.match((await lab.docker(2, ...joining)).stderr, /already part of a swarm\. Use "docker swarm leave"/)
  await lab.ok(2, 'swarm', 'leave')
})

test('a worker, and a manager whose cluster goes on, keep nothing when they leave', { skip }, async () => {
  const joinAs = async (role: string): Promise<string> =>
    lab.ok(2, 'swarm', 'join', '--token', await lab.ok(1, 'swarm', 'join-token', '-q', role), '10.99.0.1:2377')
  for (const role of ['worker', 'manager']) {
    await joinAs(role)
    assert.equal((await lab.shoal(2, 'swarm', 'leave', '--force')).stderr, '')
    assert.deepEqual(leftFolders(join(lab.folder, 'h2/data')), [], role)
  }
  const logged = lab.log(1).length
  await joinAs('manager')
  await eventually('h2 votes', WAIT_MS, async () => lab.log(1).includes('"change":"add-node"', logged) || undefined)
  const earlier = leftFolders(disk).filter(name => name !== 'swarm')
  assert.equal((await lab.shoal(1, 'swarm', 'leave', '--force')).stderr, '')
  assert.deepEqual(leftFolders(disk), earlier, 'the leader')
})

test('machine rm of the last manager says where its state is', { skip }, async () => {
  using sshd = await LabSshd.start(lab, 2)
  const user = new SshUser({ folder: lab.folder, lan: `${lab.name}-lan` }, 'owner')
  user.configure(`  IdentityFile ${sshd.key}`)
  await lab.ok(2, 'swarm', 'leave', '--force')
  await lab.ok(2, 'swarm', 'init', '--advertise-addr', '10.99.0.2')
  await user.ok('machine', 'attach', 'root@10.99.0.2')
  const [, path = ''] = /h2 +remove .* rm -r '(.*)'/.exec(await user.ok('machine', 'rm', '--yes', 'swarm')) ?? []
  assert.ok(existsSync(join(path, 'manager/raft')), path)
})
