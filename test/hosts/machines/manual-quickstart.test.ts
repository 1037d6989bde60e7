/**
 * From a clone to an application on a bare server, as a user without root, a compiler, dpkg or bash. An imported image
 * stands in for Docker Hub. The tests build on each other.
 */
import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { run, type Output } from '../../support/lab.ts'
import { AS_NOBODY, cloneForNobody, linkPrograms } from '../../support/plain-user.ts'
import { eventually } from '../../support/until.ts'
import { follow, readPage } from '../long/manual/reader/follow.ts'
import { Machines, succeeded, TEST_MS, WHOLE_MACHINES, whyNoMachines } from './machines.ts'
import { LAB_KEY, SshUser } from './ssh-user.ts'

const LEFTOVERS = 'command -v gcc make || true; find /var/lib -maxdepth 1 -name "shoal-*"'
const WAIT_MS = 600_000

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let user: SshUser
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalquick', { areContainers: !WHOLE_MACHINES })
  await machines.machine(['boot', 1, 'debian12'])
  user = new SshUser(machines, 'reader')
  copyFileSync(LAB_KEY, join(user.home, '.ssh/key'))
  user.configure(`  IdentityFile ${user.home}/.ssh/key`, '  LogLevel ERROR')
  mkdirSync(join(user.home, 'hello'))
  linkPrograms(join(user.home, 'bin'), ['node', 'npm', 'sh', 'git', 'curl'])
  cloneForNobody(user.home)
})
after(async () => dispose(machines))

const commandOf = (folder: string, line: string): readonly string[] => [
  ...AS_NOBODY,
  ...['-C', join(user.home, folder), `HOME=${user.home}`, `PATH=${user.home}/.local/bin:${user.home}/bin`],
  ...['sh', '-c', `exec 2>&1; ${line}`],
]
const type = async (line: string): Promise<Output> => user.run(commandOf('hello', line))

/** The machines' network does not reach npm's registry, so this also fills npm's cache for `machine add`. */
async function installOnline({ line }: { readonly line: string }): Promise<string> {
  const download = 'node ~/.local/lib/node_modules/shoal-cli/source/deploy/package/download.mjs amd64 downloads'
  const said = await succeeded(run('env', commandOf('shoal', `${line} && ${download}`), { timeoutMs: TEST_MS }))
  rmSync(join(user.home, 'shoal'), { recursive: true })
  return `${said}\n`
}

test('docs/guide/quickstart.md works as written, also after the clone is deleted', options, async () => {
  const standIns = { '192.0.2.11': machines.address(1), 'tern ': 'm1   ', 'curl ': "curl -sS --noproxy '*' " }
  await follow(
    readPage('quickstart'),
    { folder: join(user.home, 'hello'), standIns, run: type },
    {
      instead: { 'npm run install:cli': installOnline },
      before: { 'shoal up': async () => machines.importImages(1, 'busybox') },
    },
  )
})

test('a command that needs a selected cluster names it', options, async () => {
  assert.match((await type('shoal service ls')).stdout, /run: shoal context use swarm$/m)
})

test('the build leaves neither tools nor files on the server', options, async () => {
  assert.equal(await machines.sh(1, LEFTOVERS), '')
})

test('an upgrade and a second server reuse the package', options, async () => {
  assert.match(await succeeded(type('shoal machine upgrade')), /^m1 +package +\S+\.deb\nm1 +upgrade +\S+ is there$/)
  await machines.machine(['boot', 2, 'debian12'])
  assert.doesNotMatch(
    await succeeded(type(`shoal machine add --worker root@${machines.address(2)}`)),
    /uploading the sources/,
  )
})

test('another cluster builds its own, which cleans up after ctrl-C and reports a failure', options, async () => {
  await machines.machine(['boot', 3, 'debian12'])
  const other = `shoal machine add --cluster other root@${machines.address(3)}`
  assert.doesNotMatch(await succeeded(type(`${other} --check`)), /uploading the sources/)
  const interrupted = type(`echo $$ >../pid; exec ${other}`)
  await eventually('the build', WAIT_MS, async () => machines.sh(3, 'ls /var/lib/shoal-build.*/log'), 500)
  process.kill(Number(readFileSync(join(user.home, 'pid'), 'utf8')), 'SIGINT')
  assert.equal((await interrupted).status, 130)
  await eventually('its cleanup', WAIT_MS, async () => (await machines.sh(3, LEFTOVERS)) === '' || undefined, 500)
  await machines.sh(3, ': >/etc/apt/sources.list')
  assert.match((await type(other)).stdout, /m3: cannot build the package:\n[^]*gcc/)
})
