/**
 * An emulated Debian 13, first with AppArmor, then with SELinux as a worker of a host without it.
 * The tests build on each other.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { unpackDebianPackages } from '../../support/debian-suite.ts'
import { dispose } from '../../support/dispose.ts'
import { run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { Machines, succeeded, TEST_MS, whyNoMachines } from './machines.ts'

const WAIT_MS = 600_000
const SECILC = join(homedir(), '.cache/shoal/secilc-bookworm')
const LABEL = 'any_u:object_r:any_t'
/**
 * Labels all files, and allows everything. The kernel refuses to remove a label under any policy, and Debian's own
 * must be compiled on the emulated machine.
 */
const POLICY = `(handleunknown allow) (class process (transition dyntransition)) (classorder (process))
(user any_u) (role any_r) (type any_t) (userrole any_u any_r) (roletype any_r any_t) (allow any_t self (process (all)))
(sensitivity s0) (sensitivityorder (s0)) (userlevel any_u (s0)) (userrange any_u ((s0) (s0)))
(context any (any_u any_r any_t ((s0) (s0)))) (fsuse xattr ext4 any) (sidorder (kernel security unlabeled fs file))
${['kernel', 'security', 'unlabeled', 'fs', 'file'].map(sid => `(sid ${sid}) (sidcontext ${sid} any)`).join('\n')}`

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
const file = (name: string): string => join(machines.folder, name)
const sh = (script: string): Promise<string> => machines.sh(1, `{\n${script}\n} </dev/null`)
const shoal = (...args: readonly string[]): Promise<string> =>
  succeeded(run('deploy/bin/shoal', ['-H', `unix://${machines.lab.socket(1)}`, ...args], { timeoutMs: WAIT_MS }))
const inVolume = (script: string): Promise<string> =>
  sh(`folder=$(docker volume inspect -f '{{.Mountpoint}}' data); cd "$folder"; ${script}`)

before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoallsm', { hosts: 1 })
  await machines.machine(['boot', 1, 'debian13'])
  await machines.install(1)
  await sh('for package in /srv/packages/{rsync,libpopt0,restic}_*; do dpkg -x $package /; done; rsync --version')
  await machines.machine(['put', 1, '/usr/bin/getfattr', '/usr/local/bin'])
  await machines.importImages(1, 'busybox')
})
after(async () => dispose(machines))

async function switchToSelinux(): Promise<void> {
  await unpackDebianPackages(SECILC, 'bookworm', ['secilc'])
  writeFileSync(file('policy.cil'), POLICY)
  await succeeded(run(join(SECILC, 'usr/bin/secilc'), ['-o', file('policy'), '-f', '/dev/null', file('policy.cil')]))
  await machines.machine(['put', 1, file('policy'), '/root'])
  await machines.machine(['kernel', 1, 'security=selinux'])
  await machines.reboot(1)
  await sh(`mountpoint -q /sys/fs/selinux || mount -t selinuxfs none /sys/fs/selinux
    cd /sys/fs/selinux; dd if=/root/policy of=load bs=1M; echo 1 >enforce`)
}

async function assertData(): Promise<void> {
  const read = (): Promise<string> => sh('docker exec $(docker ps -q -f name=db) cat /data/folder/rows')
  assert.equal(await eventually('the task on the machine', WAIT_MS, read, 2_000), 'first')
  assert.equal(
    await inVolume('stat -c %C folder/rows; getfattr --only-values -n user.own folder/rows'),
    `${LABEL}\nkept`,
  )
}

// crun's stacking: https://github.com/podman-container-tools/container-libs/issues/805
test(
  "a container signals its own processes, also when its AppArmor profile is stacked on crun's",
  options,
  async () => {
    const script = 'cat /proc/self/attr/current; sleep 99 & kill $!'
    const runWith = (option: string) => sh(`docker run --rm --security-opt '${option}' busybox sh -c '${script}'`)
    assert.match(await runWith('no-new-privileges'), /shoal-default/)
    assert.match(await runWith('apparmor=shoal-default//&crun'), /^crun\/\/&shoal-default/)
    await assert.rejects(sh('docker run --rm --pid host busybox kill -CONT 1'), /Permission denied/)
  },
)

test('a volume moves from a host without SELinux to one that enforces it', options, async () => {
  await switchToSelinux()
  await machines.lab.form(1, 1)
  // On a busy host, the emulated machine would miss heartbeats.
  await shoal('swarm', 'update', '--dispatcher-heartbeat', '1m')
  const flags = ['-q', '--init', '--no-resolve-image', '--name', 'db', '--mount', 'src=data,dst=/data']
  await shoal('service', 'create', ...flags, 'busybox', 'sleep', '9999')
  const folder = await shoal('volume', 'inspect', '-f', '{{.Mountpoint}}', 'data')
  const fill = `cd ${folder}; mkdir folder; echo first >folder/rows; setfattr -n user.own -v kept folder/rows`
  await succeeded(machines.lab.lab('exec', '1', 'sh', '-ec', fill))
  writeFileSync(file('settings'), `RESTIC_REPOSITORY=${file('backups')}\nRESTIC_PASSWORD=of-the-test\n`)
  await shoal('volume', 'backup', '--settings', file('settings'), 'data')

  await sh(`docker swarm join --token ${await shoal('swarm', 'join-token', '-q', 'worker')} 10.99.0.1:2377`)
  const isReady = async () => /m1 +Ready/.exec(await shoal('node', 'ls')) ?? undefined
  await eventually('the worker', WAIT_MS, isReady, 1_000)
  await shoal('volume', 'move', '--to', 'm1', 'data')
  await assertData()
})

test("the other host's backup is restored there by the restic of Debian 13, and of Debian 12", options, async () => {
  await sh(`mkdir -p ${machines.folder}`)
  await machines.machine(['put', 1, file('backups'), machines.folder])
  const restoreBy = async (version: RegExp): Promise<void> => {
    assert.match(await sh('restic version'), version)
    await inVolume('echo spoiled >folder/rows')
    await shoal('volume', 'restore', '--yes', '--settings', file('settings'), 'data')
    await assertData()
  }
  await restoreBy(/^restic 0\.18/)
  await machines.machine(['put', 1, '/usr/bin/restic', '/usr/local/bin'])
  await restoreBy(/^restic 0\.14/)
})

test('rsync and restic 0.18 fail on that machine unless they leave the labels alone', options, async () => {
  const restore = `RESTIC_PASSWORD=of-the-test /usr/bin/restic -r ${file('backups')} restore latest --target plain`
  await assert.rejects(sh(restore), /xattr\.LRemove .* security\.selinux: permission denied/)
  const ssh = `ssh -S ${file('m1/ssh')}`
  const copy = await machines.beside('rsync', '-aX', '-e', ssh, file('settings'), `root@${machines.address(1)}:`)
  assert.match(copy.stderr, /removexattr.*security\.selinux.*Permission denied/)
})
