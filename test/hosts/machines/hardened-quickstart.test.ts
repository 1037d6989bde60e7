/** An emulated Debian 13 with AppArmor enforcing, 1 GB of memory and no root login. The tests build on each other. */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import type { Output } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { follow, readPage } from '../long/manual/reader/follow.ts'
import { Machines, succeeded, TEST_MS, whyNoMachines } from './machines.ts'
import { LAB_KEY, SshUser } from './ssh-user.ts'

const skip = await whyNoMachines()
const options = { skip, timeout: 2 * TEST_MS }
let machines: Machines
let user: SshUser
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalhard')
  user = new SshUser(machines, 'reader')
  await machines.machine(['boot', 1, 'debian13', 1024])
  await machines.addSudoUser(1, 'admin', readFileSync(`${LAB_KEY}.pub`, 'utf8'))
  // The test's own connection stays open.
  await machines.sh(1, 'echo PermitRootLogin no >/etc/ssh/sshd_config.d/root.conf; systemctl reload ssh')
  user.configure('Match user admin', `  IdentityFile ${LAB_KEY}`, '  LogLevel ERROR')
  mkdirSync(join(user.home, 'hello'))
})
after(async () => dispose(machines))

const type = async (line: string): Promise<Output> =>
  user.run(['env', '-C', join(user.home, 'hello'), 'sh', '-c', `exec 2>&1; ${line}`])

test('docs/guide/quickstart.md works for a user with sudo', options, async () => {
  const address = machines.address(1)
  // sshd refuses connections while it reloads.
  await eventually('root may not log in', 60_000, async () => {
    assert.match((await type(`ssh root@${address} true`)).stdout, /Permission denied/)
    return true
  })
  const standIns = { 'root@': 'admin@', '192.0.2.11': address, 'tern ': 'm1   ', 'curl ': "curl -sS --noproxy '*' " }
  await follow(
    readPage('quickstart'),
    { folder: join(user.home, 'hello'), standIns, run: type },
    {
      instead: { 'npm run install:cli': async () => `${await user.installCli()}\n` },
      before: {
        'shoal up': async () => {
          await machines.putBusybox(1)
          await machines.sh(1, 'shoal import /tmp/busybox.tar busybox')
        },
      },
    },
  )
})

test('stop and kill reach a container that AppArmor confines', options, async t => {
  const shoal = async (...args: readonly string[]): Promise<string> => user.ok('--context', 'swarm', ...args)
  const script =
    'trap "exit 15" TERM; trap "exit 10" USR1; cat /proc/self/attr/current; touch /ready; while :; do sleep 1; done'
  for (const [words, status] of [
    [['stop', '-t', '60'], '15'],
    [['kill', '-s', 'USR1'], '10'],
    [['kill'], '137'],
  ] as const) {
    const id = await shoal('run', '-d', 'busybox', 'sh', '-c', script)
    await shoal('exec', id, 'sh', '-c', 'until [ -e /ready ]; do sleep 1; done')
    await shoal(...words, id)
    const seen = [await shoal('wait', id), await shoal('logs', id)]
    t.diagnostic(`${words.join(' ')}: ${seen.join(', ')}`)
    assert.deepEqual(seen, [status, 'shoal-default (enforce)'])
  }
  await succeeded(type('shoal compose down'))
  assert.equal(await machines.sh(1, `dmesg | grep -E 'apparmor="DENIED"|Out of memory' || true`), '')
})
