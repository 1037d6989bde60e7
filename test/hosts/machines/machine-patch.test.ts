/**
 * `shoal machine patch` on system containers with the real ssh, apt, dnf and systemd, and repositories of their own.
 * The tests build on each other.
 */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, packageFile, TEST_MS, whyNoMachines } from './machines.ts'
import { turnIntoDnfHost } from './release/dnf-host.ts'
import { SshUser } from './ssh-user.ts'

const [MANAGER, WORKER, OTHER, DNF] = [1, 2, 3, 4]
const WAIT_MS = 180_000
const PORT = 8080
/** Of an image that only one node has. */
const LOCAL = '--init localhost:9/local sleep 900'
/** `offer NAME VERSION [POSTINST]` puts an empty package into a repository. */
const OFFER = `offer() {
  mkdir -p /srv/updates /tmp/deb/DEBIAN; cd /srv/updates
  printf '%s\\n' "Package: $1" "Version: $2" Architecture:all Maintainer:test Description:test >/tmp/deb/DEBIAN/control
  printf '#!/bin/sh\\n%s\\n' "\${3:-true}" >/tmp/deb/DEBIAN/postinst; chmod 755 /tmp/deb/DEBIAN/postinst
  dpkg-deb -b /tmp/deb $1.deb >/dev/null
  for file in *.deb; do
    dpkg-deb -f $file
    printf '%s\\n' "Filename: ./$file" "Size: $(stat -c %s $file)" "SHA256: $(sha256sum <$file | cut -c1-64)" ''
  done >Packages
  echo 'deb [trusted=yes] file:/srv/updates ./' >/etc/apt/sources.list.d/updates.list
  rm -f /var/lib/apt/lists/_srv_updates*
}`
/** Installs three empty packages, and offers their next versions. */
const RPM_UPDATES = String.raw`mkdir -p /srv/rpms/repodata; cd /srv/rpms
for name in kernel-core shoal tool; do
  for version in 1 2; do
    printf '%s\n' "Name: $name" "Version: $version" Release:1 Summary:test License:none BuildArch:noarch \
      %description %files >spec
    rpmbuild -bb --define "_rpmdir $PWD" spec </dev/null >&2
  done
  rpm -i noarch/$name-1-1.noarch.rpm; file=noarch/$name-2-1.noarch.rpm
  echo "<package type='rpm'><name>$name</name><arch>noarch</arch><version epoch='0' ver='2' rel='1'/>
    <checksum type='sha256' pkgid='YES'>$(sha256sum <$file | cut -c1-64)</checksum>
    <size package='$(stat -c %s $file)'/><location href='$file'/></package>"
done >packages
echo "<metadata xmlns='http://linux.duke.edu/metadata/common'>$(cat packages)</metadata>" >repodata/primary.xml
echo "<repomd xmlns='http://linux.duke.edu/metadata/repo'><data type='primary'><location href='repodata/primary.xml'/>
  <checksum type='sha256'>$(sha256sum <repodata/primary.xml | cut -c1-64)</checksum></data>
  </repomd>" >repodata/repomd.xml
printf '%s\n' '[updates]' baseurl=file:///srv/rpms gpgcheck=0 >/etc/yum.repos.d/updates.repo`

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let user: SshUser
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalpatch', { areContainers: true })
  user = new SshUser(machines, 'admin')
  await Promise.all([MANAGER, WORKER, OTHER].map(boot))
})
after(async () => {
  await dispose(machines)
})

async function boot(machine: number): Promise<void> {
  await machines.machine(['boot', machine, 'debian12'])
  await machines.sh(machine, `${OFFER}; offer tool 1; dpkg -i tool.deb`)
}

async function add(machine: number, ...flags: readonly string[]): Promise<void> {
  await user.ok('machine', 'add', '--package', await packageFile(), ...flags, `root@${machines.address(machine)}`)
  await machines.importImages(machine, 'busybox')
}

const offer = (machine: number, words: string): Promise<string> => machines.sh(machine, `${OFFER}; offer ${words}`)
const version = (machine: number, name: string): Promise<string> =>
  machines.sh(machine, `dpkg-query -W -f='\${Version}' ${name}`)
const docker = (...args: readonly string[]): Promise<string> => machines.sh(MANAGER, `docker ${args.join(' ')}`)
const NODE = '{{.Description.Hostname}} {{.Spec.Availability}}{{index .Spec.Labels "shoal.patch"}}'
const nodes = (): Promise<string> => docker(`node inspect $(docker node ls -q) -f '${NODE}' | sort`)

async function create(name: string, ...flags: readonly string[]): Promise<void> {
  const serve = `sh -c 'mkdir -p /data; cd /data; test -e index.html || hostname >index.html; exec httpd -f'`
  await docker(
    'service create -q --init --no-resolve-image --update-monitor 1s --name',
    name,
    ...flags,
    'busybox',
    serve,
  )
}

/** A reboot ends a system container: this starts it again. */
async function rebooting(...order: readonly number[]): Promise<void> {
  for (const machine of order) {
    await machines.machine(['await-off', machine])
    await machines.machine(['boot', machine])
  }
}

async function patch(reboots: readonly number[], ...args: readonly string[]): Promise<string> {
  const [said] = await Promise.all([user.ok('machine', 'patch', ...args), rebooting(...reboots)])
  return said
}

test('a single node keeps its tasks during updates, keeps its Shoal, and asks before it reboots', options, async t => {
  await add(MANAGER)
  await create('db', '-p', `${PORT + 1}:80`, '--mount', 'src=data,dst=/data')
  const [task, own] = [await docker('ps -q'), await version(MANAGER, 'shoal')]
  await offer(MANAGER, 'tool 2; offer shoal 99')
  const dry = await user.shoal('machine', 'patch', '--dry-run')
  assert.deepEqual([dry.status, await version(MANAGER, 'tool')], [2, '1'], dry.stderr)
  assert.match(dry.stdout, /^m1 +plan +1 update \(tool\)\n$/)
  await patch([])
  assert.deepEqual(
    [await version(MANAGER, 'tool'), await version(MANAGER, 'shoal'), await docker('ps -q')],
    ['2', own, task],
  )
  assert.equal(await machines.sh(MANAGER, 'apt-mark showhold'), '')
  assert.match(await user.ok('machine', 'patch', '--dry-run'), /up to date\n?$/)

  await docker('swarm update --autolock=true')
  await machines.sh(MANAGER, 'touch /run/reboot-required')
  const asked = await user.shoal('machine', 'patch')
  assert.equal(asked.status, 1)
  assert.match(asked.stdout, /during its reboot tasks of db stop[^]*it is locked[^]*Go on\?/)
  t.diagnostic(await patch([MANAGER], '--yes'))
  assert.match(await docker('service ls'), /db .* 1\/1/)
  assert.equal(await nodes(), 'm1 active')
  await docker('swarm update --autolock=false')
})

test('nodes are patched in turn, the leader last, with their volumes and no lost request', options, async t => {
  for (const machine of [WORKER, OTHER]) await add(machine, '--worker')
  await create('web', '--replicas 3', '-p', `${PORT}:80`)
  await create('pinned', '--constraint node.hostname==m2')
  await docker('node update --availability pause m3')
  const data = await machines.fetch(MANAGER, PORT + 1)
  // Debian has no flag file for a new kernel.
  await machines.sh(WORKER, `${OFFER}; offer linux-image-test 1; dpkg -i linux-image-test.deb`)
  await offer(OTHER, 'tool 2')
  await offer(MANAGER, `tool 3 'touch /run/reboot-required'`)
  let said = ''
  const load = { addresses: [machines.address(OTHER)], perSecond: 10, ports: { new: PORT, kept: PORT } }
  const report = await machines.underHttpLoad(load, async () => void (said = await patch([WORKER, MANAGER], '--yes')))
  t.diagnostic(said)
  assert.deepEqual(report.failures, [])
  assert.match(said, /^m2 +plan +reboot for linux-image-test$[^]*^m2 +outage +during its reboot tasks of pinned stop/m)
  assert.match(said, /m2 +reboot +done[^]*m2 +patch +done[^]*m3 +drain[^]*m3 +patch +done[^]*m1 +drain[^]*m1 +reboot/)
  assert.doesNotMatch(said, /m3 +reboot/)
  assert.equal(await nodes(), 'm1 active\nm2 active\nm3 pause')
  assert.equal(await docker(`service ls --format '{{.Replicas}}'`), '1/1\n1/1\n3/3')
  assert.equal(await machines.fetch(MANAGER, PORT + 1), data)
  assert.equal((await user.ok('machine', 'patch', '--dry-run')).match(/up to date$/gm)?.length, 3)
  await docker('node update --availability active m3')
})

test('a run that is killed during the installation is finished by the next', options, async () => {
  await offer(OTHER, `tool 3 'touch /tmp/begun; until test -e /tmp/go; do sleep 0.2; done'`)
  const begun = () => eventually('dpkg', WAIT_MS, () => machines.sh(OTHER, 'ls /tmp/begun'), 500)
  await user.killAt(/installing/, ['machine', 'patch'], begun)
  assert.match(await nodes(), /^m3 drainactive,2\d{3}-/m)
  await machines.sh(OTHER, 'touch /tmp/go')
  assert.match(await patch([], 'm1'), /m3 +plan +resume the last patch[^]*m3 +patch +done/)
  assert.deepEqual([await version(OTHER, 'tool'), await nodes()], ['3', 'm1 active\nm2 active\nm3 active'])
})

test('a failed installation puts the node back and stops; so do a lost repository and a trouble', options, async () => {
  const refusal = async (...args: readonly string[]): Promise<string> => {
    const { status, stdout, stderr } = await user.shoal('machine', 'patch', ...args)
    assert.equal(status, 1, stdout + stderr)
    return stderr
  }
  await offer(OTHER, `tool 4 'test -e /tmp/mended'`)
  await offer(MANAGER, 'tool 4')
  assert.match(await refusal(), /m3: apt cannot install the updates:[^]*tool/)
  assert.deepEqual([await version(MANAGER, 'tool'), await nodes()], ['3', 'm1 active\nm2 active\nm3 active'])
  await machines.sh(OTHER, 'touch /tmp/mended; echo "deb http://127.0.0.1:9/ ./" >/etc/apt/sources.list.d/gone.list')
  assert.match(await refusal(), /m3: apt cannot read its repositories/)
  await machines.sh(OTHER, 'rm /etc/apt/sources.list.d/gone.list')

  await docker('service create -qd --no-resolve-image --name big --reserve-memory 1000g busybox true')
  await eventually('the trouble', WAIT_MS, () => machines.sh(MANAGER, '! shoal status'), 2_000)
  assert.match(await refusal(), /has troubles:\n +1 task of big is pending.* \(tasks-pending\/\w+\)/)
  assert.equal((await user.shoal('machine', 'patch', '--ignore', 'pending')).status, 125)
  assert.match(await patch([], '--ignore', 'tasks-pending', 'm3'), /m3 +plan +1 update \(tool\)[^]*m3 +patch +done/)
  assert.equal(await machines.sh(OTHER, 'dpkg --audit'), '')
})

test('a drain is given up when its tasks cannot start elsewhere', options, async () => {
  await docker('service rm big pinned')
  await machines.importImages(OTHER, 'localhost:9/local')
  for (const name of ['m1', 'm2']) await docker('node update --availability pause', name)
  await docker('service create -qd --no-resolve-image --name local', LOCAL)
  await eventually('its task', WAIT_MS, () => docker('service ls | grep "local .* 1/1"'), 1_000)
  for (const name of ['m1', 'm2']) await docker('node update --availability active', name)
  await eventually('no trouble', WAIT_MS, () => machines.sh(MANAGER, 'shoal status'), 1_000)
  const { status, stdout, stderr } = await user.shoal('machine', 'patch', '--reboot', 'm3')
  assert.match(stderr, /m3: its drain was given up\. Service local cannot start/, stdout + stderr)
  assert.deepEqual([status, await nodes()], [1, 'm1 active\nm2 active\nm3 active'])
  await docker('service rm local')
})

test('three managers reboot without a question, and the leader is the last', options, async () => {
  await docker('node promote m2 m3')
  const isCalm = 'shoal status | tr -d "\\n" | grep "3 of 3 reachable, m1 leads.*No troubles"'
  await eventually('three managers', WAIT_MS, () => machines.sh(MANAGER, isCalm), 1_000)
  const [said] = await Promise.all([patch([], '--reboot'), ...[MANAGER, WORKER, OTHER].map(each => rebooting(each))])
  assert.deepEqual(said.match(/^m\d(?= +reboot +done)/gm), ['m2', 'm3', 'm1'])
  assert.equal(await nodes(), 'm1 active\nm2 active\nm3 active')
  assert.match(await machines.sh(MANAGER, 'shoal status'), /3 of 3 reachable.*\nServices: 2, with 4 running tasks/)
})

test('dnf installs the updates but not Shoal, and a new kernel is followed by a reboot', options, async () => {
  await boot(DNF)
  await add(DNF, '--alone')
  await turnIntoDnfHost(machines, DNF)
  await machines.sh(DNF, RPM_UPDATES)
  const dry = await user.shoal('machine', 'patch', '--dry-run', 'm4')
  assert.match(dry.stdout, /^m4 +plan +2 updates \(kernel-core, tool\), reboot for kernel-core$/m, dry.stderr)
  assert.match(await patch([], '--no-reboot', 'm4'), /left out, but needed for kernel-core/)
  assert.equal(await machines.sh(DNF, 'rpm -q --qf "%{VERSION} " tool shoal'), '2 1')
  assert.match(await patch([DNF], '--yes', 'm4'), /plan +reboot for kernel-core[^]*reboot +done/)
  assert.match(await user.ok('machine', 'patch', '--dry-run', 'm4'), /up to date$/)
})

// Each release has a repository that never changes: https://github.com/awslabs/amazon-eks-ami/pull/2350
test("dnf on Amazon Linux gets the latest release's updates, unless the owner has set a release", options, async () => {
  await machines.sh(
    DNF,
    `echo 'ID="amzn"' >/etc/os-release; rpm -U --oldpackage /srv/rpms/noarch/tool-1-1.noarch.rpm
    cd /srv; cp -r rpms latest; cp -r rpms 10; cd 10/repodata
    old=$(sha256sum <primary.xml | cut -c1-64); sed -i "s/ver='2'/ver='1'/" primary.xml
    sed -i "s/$old/$(sha256sum <primary.xml | cut -c1-64)/" repomd.xml
    sed -i 's/rpms/$releasever/' /etc/yum.repos.d/updates.repo
    dnf -y --refresh check-update </dev/null
    mkdir -p /etc/dnf/vars; echo 10 >/etc/dnf/vars/releasever`,
  )
  assert.match(await user.ok('machine', 'patch', '--dry-run', 'm4'), /up to date$/)
  await machines.sh(DNF, 'rm /etc/dnf/vars/releasever')
  assert.match(await patch([], 'm4'), /plan +1 update \(tool\)/)
  assert.equal(await machines.sh(DNF, 'rpm -q --qf "%{VERSION} " tool shoal'), '2 1')
})
