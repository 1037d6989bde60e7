/**
 * Makes the Debian package, and installs, upgrades, removes and purges it on a copy of this machine's files (an
 * overlay). Whole machines, with systemd, install it in test/hosts/machines.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { shellQuote } from '../../../../src/client/shell-quote.ts'
import { TEXT as INSTALLED_VERSION } from '../../../../src/machine/scripts/installed-version.sh.js'
import { TEXT as REPACK } from '../../../../src/machine/scripts/repack.sh.js'
import { withArguments } from '../../../../src/machine/ssh/with-arguments.ts'
import { installScript } from '../../../../src/machine/steps/install.ts'
import { run } from '../../../support/lab.ts'
import { debianPackage } from '../../../support/debian-package.ts'

const skip = process.getuid?.() === 0 && process.arch === 'x64' ? false : 'needs root and an x86 processor'
const SIZE_MAX = 45e6
const COMMAND_MS = 300_000
const UNIT_TESTS_MS = 300_000

let file: string
let folder: string
before(async () => {
  folder = mkdtempSync(join(tmpdir(), 'shoal-deb-'))
  if (skip === false) file = await debianPackage()
})
after(() => {
  rmSync(folder, { recursive: true, force: true })
})

async function ok(program: string, args: readonly string[], input = ''): Promise<string> {
  const { status, stdout, stderr } = await run(program, args, { timeoutMs: COMMAND_MS, input })
  assert.equal(status, 0, `${program} ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout
}

test(
  'the Debian package has its own Node, the monitor, units, completion and a manual, in 45 MB',
  { skip },
  async () => {
    assert.ok(statSync(file).size <= SIZE_MAX, `${statSync(file).size} bytes`)
    const names = (await ok('dpkg', ['-c', file])).split('\n').map(line => line.split(/\s+/)[5] ?? '')
    for (const name of [
      './etc/shoal/',
      './usr/bin/shoal',
      './usr/lib/shoal/bin/node',
      './usr/lib/shoal/agent/monitor/shoal-monitor',
      './usr/lib/systemd/system/shoal.service',
      './usr/lib/systemd/system/shoal.socket',
      './usr/lib/systemd/system/shoal-containers.service',
      './usr/share/bash-completion/completions/shoal',
      './usr/share/zsh/vendor-completions/_shoal',
      './usr/share/fish/vendor_completions.d/shoal.fish',
      './usr/share/man/man1/shoal.1.gz',
    ])
      assert.ok(names.includes(name), `${name} is missing`)
  },
)

test("unit tests of HTTP, platform and certificates pass with the package's Node.js", { skip }, async () => {
  await ok('dpkg-deb', ['-x', file, folder])
  const files = ['http', 'platform', 'ca'].flatMap(area =>
    readdirSync(`dist/src/${area}`, { recursive: true, encoding: 'utf8' })
      .filter(name => name.endsWith('.test.js'))
      .map(name => `dist/src/${area}/${name}`),
  )
  // With the variable, a runner inside another one runs nothing and says that all is well.
  const node = ['-u', 'NODE_TEST_CONTEXT', join(folder, 'usr/lib/shoal/bin/node')]
  const { status, stdout } = await run(
    'env',
    [...node, '--test', '--test-concurrency=2', '--test-reporter=tap', ...files],
    {
      timeoutMs: UNIT_TESTS_MS,
    },
  )
  assert.equal(status, 0, stdout.replaceAll(/^ *(ok|#) .*\n/gm, ''))
  assert.ok(Number(/^# pass (\d+)$/m.exec(stdout)?.[1]) >= files.length, stdout.slice(-500))
})

test('shell completion offers commands and flags at the cursor', { skip }, async () => {
  await ok('dpkg-deb', ['-x', file, folder])
  const complete = async (...words: readonly string[]): Promise<string> =>
    ok('bash', [
      '-c',
      'source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _shoal; echo "${COMPREPLY[*]}"',
      join(folder, 'usr/share/bash-completion/completions/shoal'),
      ...words,
    ])
  assert.equal(await complete('shoal', '-H', 'unix:///x', 'swarm', 'join-'), 'join-token\n')
  assert.equal(await complete('shoal', 'service', 'create', '--replicas-'), '--replicas-max-per-node\n')
  assert.equal(await complete('shoal', 'daemon', '--exec-r'), '--exec-root\n')
})

const IN_COPY = `
set -e
mount -t tmpfs none "$0"; mkdir "$0"/up "$0"/work "$0"/root
mount -t overlay none -o "lowerdir=/,upperdir=$0/up,workdir=$0/work" "$0/root"
mount -t proc none "$0/root/proc"; mount --rbind /dev "$0/root/dev"
mount --rbind /sys "$0/root/sys"; mount -t tmpfs none "$0/root/run"
cp "$1" "$0/root/root/shoal.deb"
exec chroot "$0/root" sh -e -c "$2" 2>&1`

/** Runs a script in a copy of this machine's files, without a network. The package is /root/shoal.deb there. */
async function inCopy(script: string): Promise<string> {
  const namespaces = ['--mount', '--net', '--pid', '--fork', '--propagation', 'private']
  return ok('unshare', [...namespaces, 'sh', '-c', IN_COPY, mkdtempSync(join(folder, 'root-')), file, script])
}

const LIFE = `
  dpkg -i --force-depends /root/shoal.deb
  getent group docker; test -d /etc/shoal; shoal --help >/dev/null; shoal daemon --validate
  mkdir -p /var/lib/shoal/volumes; echo "{}" >/etc/shoal/daemon.json
  dpkg -i --force-depends /root/shoal.deb; test -d /var/lib/shoal/volumes
  dpkg -r shoal; test -d /var/lib/shoal/volumes; test -e /etc/shoal/daemon.json; ! test -e /usr/lib/shoal
  dpkg -P shoal; test -d /var/lib/shoal/volumes; test -e /etc/shoal/daemon.json; getent group docker
  find /etc /usr/lib /var/lib -xdev -name "shoal*.service" -o -name "shoal.*.dsh-also" | grep . && exit 1
  echo purged`

test('the Debian package can be installed, upgraded, removed and purged, and its data stays', { skip }, async () => {
  const said = await inCopy(LIFE)
  assert.match(said, /export DOCKER_HOST=unix:\/\/\/run\/shoal\.sock/)
  assert.equal(said.match(/Shoal is installed/g)?.length, 1, 'an upgrade says nothing')
  assert.doesNotMatch(said, /could not be stopped/)
  assert.match(said, /volumes, images and cluster state remain in \/var\/lib\/shoal[^]*purged\n$/)
})

test('the scripts of machine add install the package once, find it, and pack it again', { skip }, async () => {
  const step = (script: string, ...values: readonly (string | number)[]): string =>
    `sh -ec ${shellQuote(withArguments(script, ...values))}`
  const install = `${step(installScript('apt', statSync(file).size))} </root/shoal.deb`
  const repacked = `${step(REPACK, '/root/again')} >/dev/null 2>&1; dpkg-deb -f /root/again/shoal.deb Package`
  const said = await inCopy([install, install, step(INSTALLED_VERSION), 'mkdir /root/again', repacked].join('\n'))
  assert.match(said, /^installed (\S+)\nunchanged \1\nshoal=\1\nshoal\n$/)
})
