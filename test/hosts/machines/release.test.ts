/**
 * `npm run release` with a throwaway key, and its folder served to bare machines and to a laptop. The tests build on
 * each other. The machines are system containers.
 */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { VERSION } from '../../../src/base/version.ts'
import { listener, WebReceiver } from '../../support/channel-servers.ts'
import { dispose } from '../../support/dispose.ts'
import { run, type Output } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { Machines, succeeded, TEST_MS, whyNoMachines } from './machines.ts'
import { turnIntoDnfHost } from './release/dnf-host.ts'
import { oldPackage } from './release/old-package.ts'
import { MAINTAINER, Publisher } from './release/publisher.ts'
import { SshUser } from './ssh-user.ts'

const URL = 'http://10.99.0.254:8000'
const NEXT = VERSION.replace(/\d+$/, patch => String(Number(patch) + 1))
const INSTALL = `curl -fsSL ${URL}/install.sh | sh`
const [FIRST, OLD, DNF, CLOUD] = [1, 4, 5, 6]
const WAIT_MS = 120_000

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let publisher: Publisher
let user: SshUser
let server: ChildProcess | undefined
let site: string
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalrelease', { areContainers: true })
  publisher = await Publisher.create(machines.folder)
  user = new SshUser(machines, 'laptop')
  site = join(machines.folder, 'site')
})
after(async () => {
  server?.kill()
  await dispose(publisher)
  await dispose(machines)
})

const root = (machine: number): string => `root@${machines.address(machine)}`
const boot = async (machine: number): Promise<string> => machines.machine(['boot', machine, 'debian12'])
const secondsSince = (beganMs: number): string => `${Math.round((performance.now() - beganMs) / 1000)} s`
const installCli = async (version: string): Promise<string> =>
  succeeded(
    user.run(['npm', 'install', '-g', '--prefix', user.home, '--no-audit', '--no-update-notifier', cli(version)]),
  )
const cli = (version: string): string => `${URL}/v${version}/shoal-cli-${version}.tgz`

/** On a computer whose only programs are Node.js, ssh and the npm package. */
async function laptop(...args: readonly string[]): Promise<Output> {
  return user.run(['env', '-C', user.home, `PATH=${join(user.home, 'bin')}`, 'shoal', ...args])
}

/** Starts a container with a published port; returns a check that the same process still serves it. */
async function startServer(machine: number): Promise<() => Promise<void>> {
  await machines.importImages(machine, 'busybox')
  await machines.sh(machine, `shoal run -d --name web -p 8080:80 busybox sh -c 'echo up >index.html; exec httpd -f'`)
  const state = async (): Promise<readonly string[]> => [
    await eventually('the page', WAIT_MS, async () => machines.fetch(machine, 8080)),
    await machines.sh(machine, `shoal inspect -f '{{.State.Pid}} {{.State.StartedAt}}' web`),
  ]
  const was = await state()
  return async () => assert.deepEqual(await state(), was)
}
const daemonVersion = async (machine: number): Promise<string> =>
  machines.sh(
    machine,
    `shoal version -f '{{range .Server.Components}}{{if eq .Name "Shoal"}}{{.Version}}{{end}}{{end}}'`,
  )

test('a release is refused unless tag, versions, changelog and key are right', options, async () => {
  const refusal = async (key?: string): Promise<string> => (await publisher.release(URL, site, { key })).stderr
  assert.match(await refusal(), /changes that are not committed/)
  await publisher.tag(VERSION)
  assert.match(await refusal('nobody@example.com'), /gpg has no secret key/)
  await publisher.sh(`gpg --batch --passphrase '' --quick-gen-key 'Curve <curve@example.com>' ed25519 sign never`)
  assert.match(await refusal('curve@example.com'), /is no RSA key/)
  for (const [path, pattern, text, message] of [
    ['package.json', /"version": ".*"/, '"version": "9.0.0"', /lacks the tag v9\.0\.0/],
    ['package.json', /"version": ".*"/, '"version": "9.0.0-rc.1"', /is not X\.Y\.Z/],
    ['src/base/version.ts', /VERSION = '.*'/, "VERSION = '9.0.0'", /version\.ts does not have/],
    ['CHANGELOG.md', /^## .*/m, '$& (unreleased)', /CHANGELOG\.md begins with/],
  ] as const) {
    publisher.edit(path, pattern, text)
    await publisher.sh(`git commit -qam wrong; git tag -f v${VERSION}`)
    assert.match(await refusal(), message)
    await publisher.sh(`git reset -q --hard HEAD^; git tag -f v${VERSION}`)
  }
})

test('a release is refused when its audit gets no answer', options, async () => {
  await using registry = new WebReceiver(await listener())
  registry.answer = (_request, response) => response.writeHead(404).end()
  const setup = `export npm_config_registry=http://${registry.place} npm_config_noproxy=127.0.0.1`
  const { status, stderr } = await publisher.release(URL, site, { before: setup, audit: true })
  assert.notEqual(status, 0)
  assert.match(stderr, /--skip-audit/)
})

test('two builds of one tag give the same bytes, with signed checksums and a bill of materials', options, async () => {
  const again = join(machines.folder, 'again')
  await succeeded(publisher.release(URL, site))
  await succeeded(publisher.release(URL, again, { before: 'umask 077; export TZ=Asia/Tokyo TMPDIR=/var/tmp LANG=C' }))
  await succeeded(run('diff', ['-r', site, again]))
  assert.deepEqual(readdirSync(site), ['dists', 'docs', 'install.sh', 'repodata', 'shoal.asc', `v${VERSION}`])
  assert.match(readFileSync(join(site, 'docs/index.html'), 'utf8'), /href="\/docs\/guide\/tutorial\.html"/)
  const files = join(site, `v${VERSION}`)
  await publisher.sh(`cd ${files}; gpg --verify SHA256SUMS.sig SHA256SUMS; sha256sum -c SHA256SUMS`)
  assert.equal(await publisher.sh(`dpkg-deb -f ${files}/*.deb Maintainer`), MAINTAINER)
  const bill = readFileSync(join(files, `shoal_${VERSION}_amd64.cdx.json`), 'utf8')
  for (const name of [
    'generic/node',
    'generic/openssl',
    'generic/shoal/raft-ts',
    'npm/koffi',
    'npm/classic-level',
    'npm/%40grpc/grpc-js',
    'npm/preact',
  ])
    assert.ok(bill.includes(`"purl": "pkg:${name}@`), name)
  // The lab's end stops it too.
  server = spawn('ip', ['netns', 'exec', machines.lan, 'busybox', 'httpd', '-f', '-p', '8000', '-h', site])
  await eventually('the site', WAIT_MS, async () => succeeded(machines.beside('curl', '-sfI', `${URL}/install.sh`)))
})

test('the install script refuses an unfit host and a changed index, and leaves nothing behind', options, async () => {
  await boot(FIRST)
  const oldKernel = `printf '#!/bin/sh\\n/bin/uname "$@" | sed "s/^[0-9].*/4.19.0/"' >/tmp/uname; chmod +x /tmp/uname`
  await assert.rejects(machines.sh(FIRST, `${oldKernel}; PATH=/tmp:$PATH; ${INSTALL}`), /- it runs Linux 4\.19\.0/)
  assert.match(await machines.sh(FIRST, `${INSTALL} -s -- --check`), /^Shoal can run on this host: Debian/m)
  const index = join(site, 'dists/stable/InRelease')
  await publisher.sh(`sed -i s/^Label:.Shoal/Label:.Other/ ${index}`)
  await assert.rejects(machines.sh(FIRST, INSTALL), /BADSIG[^]*apt cannot use Shoal's repository/)
  await publisher.sh(`sed -i 's/^Label:.Other/Label: Shoal/' ${index}`)
  const unknown = machines.sh(FIRST, `${INSTALL} -s -- --version=v0.0.1`)
  await assert.rejects(unknown, new RegExp(`has no version 0\\.0\\.1, only: ${VERSION}\\.`))
  const withoutRoot = machines.sh(FIRST, `runuser -u nobody -- sh -c '${INSTALL} -s -- --version ${VERSION}'`)
  await assert.rejects(withoutRoot, new RegExp(`sudo sh -s -- --version ${VERSION}$`, 'm'))
  const full = `unshare -m sh -c 'mount -t tmpfs -o size=20M none /var/cache; ${INSTALL} -s -- --check'`
  await assert.rejects(machines.sh(FIRST, full), /its disk is full: 20 MiB are free/)
  assert.equal(await machines.sh(FIRST, 'find /etc/apt /usr/bin -name "shoal*"'), '')
})

test('a bare machine runs a container after two commands, and two more make a cluster of three', options, async t => {
  await Promise.all([2, 3].map(boot))
  let beganMs = performance.now()
  assert.match(await machines.sh(FIRST, INSTALL), new RegExp(`Shoal version ${VERSION}, build \\w{8}$`))
  const isUndisturbed = await startServer(FIRST)
  t.diagnostic(`install script and container: ${secondsSince(beganMs)}`)

  beganMs = performance.now()
  await installCli(VERSION)
  symlinkSync(process.execPath, join(user.home, 'bin/node'))
  const said = await succeeded(laptop('machine', 'add', ...[1, 2, 3].map(root)))
  t.diagnostic(`npm install and machine add: ${secondsSince(beganMs)}\n${said}`)
  const nodes = await succeeded(laptop('-c', 'swarm', 'node', 'ls', '--format', '{{.Hostname}} {{.Status}}'))
  assert.equal(nodes, 'm1 Ready\nm2 Ready\nm3 Ready')
  await isUndisturbed()
})

test('a host with 0.1.0 is upgraded by one command, but not from a damaged mirror', options, async t => {
  await boot(OLD)
  await succeeded(laptop('machine', 'add', '--package', await oldPackage(), root(OLD)))
  const isUndisturbed = await startServer(OLD)
  await publisher.sh(`cp -r ../again ${site}/mirror; truncate -s -1 ${site}/mirror/v*/*.deb`)
  user.environment['SHOAL_RELEASE_URL'] = `${URL}/mirror`
  assert.match((await laptop('machine', 'upgrade', 'm4')).stderr, /mirror\S+ does not have the release's checksum/)
  delete user.environment['SHOAL_RELEASE_URL']
  const beganMs = performance.now()
  assert.match(await succeeded(laptop('machine', 'upgrade', 'm4')), new RegExp(`0\\.1\\.0 to ${VERSION}, ready`))
  t.diagnostic(`machine upgrade: ${secondsSince(beganMs)}`)
  await isUndisturbed()
})

test("the script of a release's cloud-init file takes the package of its host", options, async () => {
  await Promise.all([DNF, CLOUD].map(boot))
  await turnIntoDnfHost(machines, DNF)
  const { runcmd } = parse(await succeeded(laptop('machine', 'cloud-init'))) as { runcmd: string[][] }
  for (const machine of [CLOUD, DNF]) {
    await machines.sh(machine, `{\n${runcmd[0]?.[2] ?? ''}\n} </dev/null`)
    assert.equal(await daemonVersion(machine), VERSION)
  }
  await machines.sh(DNF, 'dnf -y remove shoal </dev/null')
})

test('apt and dnf go to the next release and back while containers run, and replace the manager', options, async () => {
  await machines.sh(DNF, `${INSTALL}; shoal swarm init`)
  await machines.sh(CLOUD, `${INSTALL}; shoal swarm init`)
  const checks = await Promise.all([DNF, CLOUD].map(startServer))
  await publisher.tag(NEXT)
  await succeeded(publisher.release(URL, site))
  const manager = async (machine: number): Promise<string> =>
    machines.sh(machine, 'shoal node ls -q; pgrep -f manager-main')
  for (const [machine, command, version] of [
    [DNF, 'dnf -y --refresh upgrade </dev/null', NEXT],
    [DNF, `${INSTALL} -s -- --version v${VERSION}`, VERSION],
    [DNF, INSTALL, NEXT],
    [CLOUD, INSTALL, NEXT],
    [CLOUD, `${INSTALL} -s -- --version ${VERSION}`, VERSION],
  ] as const) {
    const was = await eventually('the manager', WAIT_MS, async () => manager(machine))
    await machines.sh(machine, command)
    assert.equal(await daemonVersion(machine), version)
    await eventually('a new manager', WAIT_MS, async () => (await manager(machine)) !== was || undefined)
    for (const isUndisturbed of checks) await isUndisturbed()
  }
  assert.equal(await machines.sh(DNF, 'rpm -V shoal'), '')
})

test('dnf removes the rpm and its processes, and machine add brings it back with its data', options, async () => {
  await machines.sh(DNF, 'dnf -y remove shoal </dev/null')
  const left = `pgrep -fa '[s]hoal-monitor|[m]anager-main|[d]aemon/main' || true; find /usr /etc/systemd -name 'shoal*'`
  assert.equal(await machines.sh(DNF, left), '')
  assert.match(
    await succeeded(laptop('machine', 'add', '--alone', '--yes', root(DNF))),
    new RegExp(`m5 +install +${VERSION} in`),
  )
  assert.equal(await machines.sh(DNF, 'shoal ps -a --format {{.Names}}'), 'web')
  assert.match(await succeeded(laptop('machine', 'upgrade', 'm5')), /is there$/)
  await installCli(NEXT)
  assert.match(await succeeded(laptop('machine', 'upgrade', 'm5')), new RegExp(`${VERSION} to ${NEXT}, ready`))
  await installCli(VERSION)
  assert.match((await laptop('machine', 'upgrade', 'm5')).stderr, /this command line would install .* with --package/)
})

test("the script waits for apt's lock, and starts a daemon that was stopped", options, async () => {
  // Holds the lock as apt does, until the script says that it waits.
  const lock = `open F, ">/var/lib/apt/lists/lock"; fcntl F, 7, $l = pack("s x30", 1) or die; open M, ">/tmp/locked";
    sleep 1 while system "grep -qs Waiting /tmp/said"`
  await machines.sh(
    CLOUD,
    `timeout 120 perl -e '${lock}' </dev/null >/dev/null 2>&1 &
    timeout 60 sh -c 'until [ -e /tmp/locked ]; do sleep 0.1; done'
    systemctl stop shoal; ${INSTALL} -s -- --version ${VERSION} >/tmp/said
    grep -q '^Waiting for another apt' /tmp/said; systemctl is-active shoal`,
  )
})

test('script and package name a fault in daemon.json at once, and a purge leaves no unit', options, async () => {
  const broken = `systemctl stop shoal; echo '{"debug": true,}' >/etc/shoal/daemon.json`
  const install = machines.sh(CLOUD, `${broken}; ${INSTALL} -s -- --version ${VERSION}`)
  await assert.rejects(install, /daemon\.json[^]*its daemon does not start/)
  const upgrade = 'DEBIAN_FRONTEND=noninteractive timeout 240 apt-get -y install shoal </dev/null 2>&1'
  assert.match(await machines.sh(CLOUD, upgrade), /daemon\.json/)
  await machines.sh(CLOUD, 'rm /etc/shoal/daemon.json; apt-get -y purge shoal </dev/null')
  assert.equal(await machines.sh(CLOUD, `systemctl list-units -q 'shoal*'; find /run -maxdepth 1 -name shoal.sock`), '')
})
