/** What sets other distributions apart, made on Debian: their files, their tools, and what their kernels report. */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { release, tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { MODULES } from '../../../../src/base/host-needs.ts'
import { PRINT_TIME, readTime } from '../../../../src/machine/steps/clock.ts'
import { readFacts, type HostFacts } from '../../../../src/machine/steps/host-facts.ts'
import { Lab, run } from '../../../support/lab.ts'
import { unpackPrograms, withPrograms } from '../../../support/other-programs.ts'
import { eventually } from '../../../support/until.ts'

const top = mkdtempSync(join(tmpdir(), 'other-systems-'))
after(() => rmSync(top, { recursive: true }))

type Files = Readonly<Record<string, string>>

/** A shell command that lays files over /usr, /etc and /boot. Only for a mount namespace of its own. */
function overlay(files: Files): string {
  const root = mkdtempSync(join(top, 'files-'))
  const folders = ['usr', 'etc', 'boot']
  for (const folder of folders) mkdirSync(join(root, folder))
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text, { mode: 0o755 })
  }
  return folders.map(name => `mount -t overlay overlay -o lowerdir=${root}/${name}:/${name} /${name}`).join(' && ')
}

function modulesWithout(missing?: string, kernel = release()): Files {
  const lines = Object.keys(MODULES).flatMap(name => (name === missing ? [] : `kernel/net/${name}.ko.xz:\n`))
  const lists = `usr/lib/modules/${kernel}/modules`
  return { [`${lists}.dep`]: lines.join(''), [`${lists}.builtin`]: '' }
}

const NO_LOADED_MODULES = 'mount -t tmpfs tmpfs /sys/module'
const RHEL: Files = {
  'etc/os-release': 'PRETTY_NAME="AlmaLinux 10.0"\nID="almalinux"\nID_LIKE="rhel centos fedora"\n',
  'usr/bin/dnf': '#!/bin/sh\n',
  'etc/group': 'root:x:0:\nnobody:x:65534:\n',
}

/** What `machine add` learns of a host with systemd and these files. @param shell runs the script */
async function factsOf(files: Files, setUp = 'true', shell: readonly string[] = ['sh']): Promise<HostFacts> {
  const prepare = `mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system && ${overlay(files)} && ${setUp}`
  return readFacts({
    run: async script => {
      const words = ['--mount', 'sh', '-c', `${prepare} && exec "$@"`, 'sh', ...shell, '-ec', script]
      const { status, stdout, stderr } = await run('unshare', words)
      assert.equal(status, 0, stderr)
      return stdout.trim()
    },
  })
}

test('Debian and a relative of RHEL are fit, and have the same name for their architecture', async () => {
  const [debian, rhel] = [await factsOf({}), await factsOf({ ...RHEL, ...modulesWithout() }, NO_LOADED_MODULES)]
  assert.deepEqual([debian.family, debian.problems, debian.notes], ['apt', [], []])
  assert.deepEqual([rhel.family, rhel.problems, rhel.architecture], ['dnf', [], debian.architecture])
})

test('an os-release that is no valid shell is read all the same', async () => {
  const { system, problems } = await factsOf({ 'etc/os-release': 'ID=debian\r\nPRETTY_NAME=Acme (prod)\r\n' })
  assert.deepEqual([system, problems], ['Acme (prod)', []])
})

test('missing modules are named with the package for the running kernel', async () => {
  const rhel = await factsOf({ ...RHEL, ...modulesWithout('br_netfilter') }, NO_LOADED_MODULES)
  assert.deepEqual(rhel.problems, [
    `its kernel lacks the module(s) br_netfilter. Run: dnf install kernel-modules-extra-${release()}`,
  ])
  const onUbuntu = async (kernel: string): Promise<string> => {
    const files = { 'etc/os-release': 'ID=ubuntu\n', 'usr/bin/uname': `#!/bin/sh\necho ${kernel}\n` }
    return (await factsOf({ ...files, ...modulesWithout('vxlan', kernel) }, NO_LOADED_MODULES)).problems.join()
  }
  assert.match(await onUbuntu('6.8.0-50-generic'), /vxlan\. Run: apt-get install linux-modules-extra-6\.8/)
  assert.match(await onUbuntu('7.0.0-38-generic'), /vxlan\. Boot the distribution's standard kernel/)
})

// dockerd is a service without a command: `apps` in snap/snapcraft.yaml of https://github.com/canonical/docker-snap
test('Docker from a snap is noticed, with its containers', async () => {
  const unit = 'snap.docker.dockerd.service'
  const snap = {
    [`etc/systemd/system/${unit}`]: '',
    'usr/bin/systemctl': `#!/bin/sh\necho "$@" | grep -q 'is-active.* ${unit}'\n`,
    'usr/bin/docker': '#!/bin/sh\necho one; echo two\n',
  }
  const hideDockerd = '{ [ ! -e /usr/bin/dockerd ] || mount --bind /dev/null /usr/bin/dockerd; }'
  const shell = ['env', 'PATH=/usr/bin', 'sh']
  const [without, facts] = [await factsOf({}, hideDockerd, shell), await factsOf(snap, hideDockerd, shell)]
  assert.deepEqual([without.hasDockerd, facts.hasDockerd, facts.dockerContainers], [false, true, 2])
})

test('a system with only BusyBox is refused for its C library', async () => {
  const path = mkdtempSync(join(top, 'busybox-'))
  const applets = (await run('busybox', ['--list'])).stdout.split('\n').filter(name => /^(?!dpkg|rpm)\w/.test(name))
  for (const name of applets) symlinkSync('/bin/busybox', join(path, name))
  const alpine = { 'etc/os-release': 'ID=alpine\nPRETTY_NAME="Alpine Linux v3.22"\n' }
  const { problems } = await factsOf(alpine, 'true', ['env', `PATH=${path}`, 'sh'])
  assert.match(problems.join('\n'), /^Alpine Linux v3\.22 has no glibc, and Shoal does not run with musl\. Use .*$/)
})

test('a system whose apt would install a libnftables that is too old is refused', async () => {
  const files = {
    'usr/bin/dpkg-query': '#!/bin/sh\nexit 1\n',
    'usr/bin/apt-cache': '#!/bin/sh\necho Version: 0.9.3-2\n',
  }
  assert.match((await factsOf(files)).problems.join(), /has nftables 0\.9\.3, and Shoal needs 1\.0\.2\. Use /)
})

test('a 32-bit system on a 64-bit kernel, and an old kernel, are refused', async () => {
  const pi = await factsOf({ 'usr/bin/dpkg': '#!/bin/sh\necho armhf\n' }, 'true')
  assert.match(pi.problems.join(), /^there is no package for armhf\. Install a 64-bit system/)
  const old = ['setarch', '--uname-2.6']
  assert.match((await factsOf({}, 'true', [...old, 'sh'])).problems.join(), /^it runs Linux 2\.6\..*needs 5\.14/)
  const places = ['--data-root', top, '--exec-root', top, '--pidfile', `${top}/pid`, '-H', `unix://${top}/socket`]
  const daemon = await run('unshare', ['--net', '--mount', ...old, 'deploy/bin/shoal', 'daemon', ...places])
  assert.match(daemon.stderr, /this host runs Linux 2\.6\..*needs 5\.14/)
})

test('a Raspberry Pi without the memory controller is accepted, and told what to do', async () => {
  const controllers =
    'mount -t tmpfs tmpfs /sys/fs/cgroup && echo cpuset cpu io pids >/sys/fs/cgroup/cgroup.controllers'
  const { problems, notes } = await factsOf({ 'boot/firmware/cmdline.txt': 'rootwait\n' }, controllers)
  assert.deepEqual(problems, [])
  assert.match(notes.join(), /Add cgroup_enable=memory to the line in \/boot\/firmware\/cmdline\.txt, and reboot/)
})

test("the time and the facts of a host are read with uutils' coreutils, and the time with BusyBox", async () => {
  const path = `PATH=${await unpackPrograms('uutils')}/usr/lib/cargo/bin/coreutils:/usr/sbin:/usr/bin`
  const uutils = [...(await withPrograms('uutils')), 'env', path, 'sh']
  assert.match((await run('env', [...uutils, '-c', 'date --version'])).stdout, /uutils|^date 0\./)
  for (const [program = '', ...args] of [uutils, ['busybox', 'sh']]) {
    const beforeMs = Date.now()
    const printed = (await run(program, [...args, '-c', PRINT_TIME])).stdout.trim()
    const { ms, errorMs } = readTime(printed)
    assert.ok(ms + errorMs >= beforeMs && ms - errorMs <= Date.now(), printed)
  }
  const [gnu, rust] = [await factsOf({}), await factsOf({}, 'true', uutils)]
  assert.deepEqual({ ...rust, freeMib: rust.freeMib > 0 }, { ...gnu, freeMib: true })
})

test('on a relative of RHEL the HTTP ingress serves without the group nogroup, and remedies name dnf', async () => {
  await using lab = await Lab.up('shoalothersystem', 0, { idleHosts: 1, images: false })
  const setUp = `${overlay({ ...RHEL, ...modulesWithout('nft_masq') })} && ${NO_LOADED_MODULES}`
  assert.equal((await lab.lab('exec', '1', 'sh', '-c', setUp)).stderr, '')
  await lab.start(1)
  await lab.importBusybox([1])
  assert.match(
    (await lab.docker(1, 'info')).stderr,
    /lacks the module\(s\) nft_masq .*dnf install kernel-modules-extra-/,
  )
  await lab.form(1, 1)
  await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')
  const labels = ['shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(each => ['-l', each])
  const web = ['busybox', 'sh', '-c', 'echo hello >/tmp/index.html; exec httpd -f -h /tmp']
  await lab.ok(1, 'service', 'create', '-qd', '--init', '--no-resolve-image', ...labels, ...web)
  await eventually('the ingress serves', 60_000, async () => {
    assert.equal((await lab.lab('client', 'curl', '-sm5', '-H', 'Host: web.test', '10.99.0.1')).stdout, 'hello\n')
    return true
  })
})
