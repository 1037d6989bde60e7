/**
 * `shoal machine` from bare Debian machines to a cluster of five and back, by the real ssh, apt and systemd. The tests
 * build on each other. The machines are system containers; with `WHOLE_MACHINES=1` they are emulated.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { run } from '../../support/lab.ts'
import { eventually, until } from '../../support/until.ts'
import { Machines, nextPackage, packageFile, succeeded, TEST_MS, WHOLE_MACHINES, whyNoMachines } from './machines.ts'
import { LAB_KEY, SshUser } from './ssh-user.ts'

const MANAGERS = [1, 2, 3]
/** Behind a jump host, for a user with sudo; and one with a dockerd and ufw. */
const [HIDDEN, CROWDED] = [4, 5]
const PORT = 8080
const WAIT_MS = 300_000

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let user: SshUser
let add: readonly string[]
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalmachine', { areContainers: !WHOLE_MACHINES })
  user = new SshUser(machines, 'founder')
  add = ['machine', 'add', '--package', await packageFile()]
  await Promise.all(MANAGERS.map(async i => machines.machine(['boot', i, 'debian12'])))
})
after(async () => {
  await dispose(machines)
})

const root = (machine: number): string => `root@${machines.address(machine)}`
async function refusal(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await user.shoal(...add, ...args)
  assert.equal(status, 1, stdout + stderr)
  return stderr
}
async function nodes(who = user): Promise<string> {
  return who.docker('--context', 'swarm', 'node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}')
}

test('a wrong host key and sudo with a password are named with their remedies, in one run', options, async () => {
  await succeeded(run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(user.home, 'other')]))
  writeFileSync(user.knownHosts, `${machines.address(1)} ${readFileSync(join(user.home, 'other.pub'), 'utf8')}`)
  await machines.sh(2, 'useradd -m -G sudo anna; cp -r /root/.ssh /home/anna; chown -R anna /home/anna')
  user.configure('Match user anna', `  IdentityFile ${LAB_KEY}`)
  const said = await refusal(root(1), `anna@${machines.address(2)}`)
  assert.match(said, /its host key differs .* ssh-keygen -R '10\.99\.0\.101'/)
  assert.match(said, /sudo asks anna for a password.*NOPASSWD/)
  writeFileSync(user.knownHosts, '')
})

test(
  'a clock two hours off, a full disk and two hosts of one name are named with their remedies',
  options,
  async () => {
    const shiftClock = async (shift: string): Promise<string> => machines.sh(1, `date -s '${shift}'`)
    // A container shares this machine's clock, so only its `date` is off.
    const wrongDate = `printf '#!/bin/sh\\nexec /bin/date -d "-2 hours" "$@"' >/usr/local/bin/date
      chmod +x /usr/local/bin/date`
    await (machines.areContainers ? machines.sh(1, wrongDate) : shiftClock('-2 hours'))
    await machines.sh(2, 'fallocate -l $(($(df -k --output=avail / | tail -1) - 50000))K /filler')
    const said = await refusal(...MANAGERS.map(root))
    assert.match(said, /^m1: its clock is 2 h behind.*timedatectl set-ntp true$/m)
    assert.match(said, /^m2: its disk is full: \d+ MiB are free.*Make room/m)
    await (machines.areContainers ? machines.sh(1, 'rm /usr/local/bin/date') : shiftClock('+2 hours'))
    await machines.sh(2, 'rm /filler; hostname m1')
    assert.match(await refusal(...MANAGERS.map(root)), /\.102: its host name "m1" is also that of .*\.101.*hostnamectl/)
    await machines.sh(2, 'hostname m2')
  },
)

test('a host without IPv4 among hosts without IPv6 is named, and --check changes nothing', options, async () => {
  await succeeded(machines.beside('ip', 'address', 'add', 'fd99::254/64', 'dev', 'br0', 'nodad'))
  await machines.sh(3, 'ip address add fd99::3/64 dev eth0 nodad')
  const change = async (how: string): Promise<string> =>
    succeeded(user.run(['ssh', 'root@fd99::3', `ip address ${how} ${machines.address(3)}/24 dev eth0`]))
  await change('del')
  assert.match(await refusal(root(1), 'root@fd99::3'), /m3: it has no IPv4 address.*\(it has fd99::3\)\. Give it one/)
  await change('add')
  await machines.sh(3, 'ip route replace default via 10.99.0.254')
  assert.match(await user.ok(...add, '--check', ...MANAGERS.map(root)), /nothing was changed/)
  assert.equal(await machines.sh(1, 'command -v shoal || true'), '')
  assert.equal(await user.ok('machine', 'ls', '-q'), '')
})

test('the command is killed in every step, names a closed port, and then makes three managers', options, async t => {
  const all = [...add, ...MANAGERS.map(root)]
  const seen = async (machine: number, condition: string): Promise<unknown> =>
    eventually(condition, WAIT_MS, async () => machines.sh(machine, condition), 200)
  assert.match(await user.interruptAt(/reach/, all), /Interrupted\.\nRun the same command again/)
  await user.killAt(/fit/, all, async () => seen(1, 'ls /var/tmp/shoal-install.*/shoal.deb'))
  await user.killAt(/fit/, all, async () => seen(1, 'pgrep -x dpkg'))
  await machines.sh(
    1,
    'nft add table inet provider; nft add chain inet provider out "{ type filter hook output priority 0; }"',
  )
  await machines.sh(1, `nft add rule inet provider out ip daddr ${machines.address(3)} udp dport 4789 drop`)
  await user.killAt(/(install[^]*){3}/, all, async () => seen(1, 'nft list table inet shoal_probe'))
  assert.match(await refusal(...MANAGERS.map(root)), /m3: nothing arrives on 4789\/udp from m1\. Open it .* provider/)
  await machines.sh(1, 'nft delete table inet provider')
  await user.killAt(/(ports[^]*){3}/, all, async () => seen(1, 'ls /var/lib/shoal/swarm/certificates/*'))
  await user.killAt(/m1 +join/, all, async () => seen(2, 'ls /var/lib/shoal/swarm/certificates/*'))
  t.diagnostic(await user.ok(...all))
  assert.match(await nodes(), /^m1 Ready (Leader|Reachable)\nm2 Ready (Leader|Reachable)\nm3 Ready (Leader|Reachable)$/)
  for (const i of MANAGERS)
    assert.equal(await machines.sh(i, '(nft list tables; ls /var/tmp) | grep -E "probe|shoal-install" || true'), '')
})

test('a published service answers on each machine, and another run changes nothing', options, async () => {
  await Promise.all(MANAGERS.map(async i => machines.importImages(i, 'busybox')))
  const create = [
    'service',
    'create',
    '-d',
    '--no-resolve-image',
    '--name',
    'web',
    '--replicas',
    '2',
    '-p',
    `${PORT}:80`,
  ]
  await user.docker('--context', 'swarm', ...create, 'busybox', 'sh', '-c', 'hostname >index.html; exec httpd -f')
  await eventually(
    'both tasks',
    WAIT_MS,
    async () => /2\/2/.exec(await machines.sh(1, 'docker service ls')) ?? undefined,
  )
  for (const i of MANAGERS)
    assert.match(await eventually('the page', WAIT_MS, async () => machines.fetch(i, PORT)), /^\w+$/)
  const state = async (): Promise<readonly string[]> =>
    Promise.all(
      MANAGERS.map(async i =>
        machines.sh(
          i,
          'pgrep -f src/daemon; docker ps -q; wc -l /var/log/dpkg.log; docker node inspect self -f {{.Version}}',
        ),
      ),
    )
  const was = await state()
  assert.equal((await user.ok(...add, ...MANAGERS.map(root))).match(/manager already/g)?.length, 3)
  assert.deepEqual(await state(), was)
})

test('an image is pushed over SSH once', options, async () => {
  await machines.sh(2, 'docker run --name made busybox touch /new; docker commit made app:1; docker rm made')
  const push = async (): Promise<string> => user.ok('--context', 'm2', 'machine', 'push', 'app:1')
  assert.match(await push(), /sent [12] of 2 layers[^]*stored on m1, m2, m3/)
  assert.match(await push(), /sent 0 of 2 layers/)
})

test('a worker is added through a jump host, by a user with sudo whose key is in an agent', options, async t => {
  await machines.machine(['boot', HIDDEN, 'debian12'])
  const [key, socket] = [join(user.home, 'ops-key'), join(user.home, 'agent')]
  await succeeded(run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]))
  const agent = spawn('ssh-agent', ['-D', '-a', socket], { stdio: 'ignore' })
  process.once('exit', () => agent.kill())
  agent.unref()
  await until(() => existsSync(socket))
  user.environment['SSH_AUTH_SOCK'] = socket
  await succeeded(user.run(['ssh-add', key]))
  await machines.sh(
    HIDDEN,
    `useradd -m ops; echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops; mkdir /home/ops/.ssh
    echo 'from="${machines.address(1)}" ${readFileSync(`${key}.pub`, 'utf8').trim()}' >/home/ops/.ssh/authorized_keys
    rm /usr/local/bin/docker
    sed -i '0,/priority filter;/s//& policy drop; iif lo accept; ct state established accept; tcp dport 22 accept/' \\
      /etc/nftables.conf; nft -f /etc/nftables.conf`,
  )
  user.configure('Host hidden', `  HostName ${machines.address(HIDDEN)}`, '  User ops', `  ProxyJump ${root(1)}`)
  const said = await user.ok(...add, '--open-firewall', '--engine-label', 'zone=b', 'hidden')
  t.diagnostic(said)
  assert.match(said, /m4 +ports +opened in nftables[^]*m4 +join +worker/)
  await machines.sh(HIDDEN, 'nft -c -f /etc/nftables.conf; grep -q "udp dport 4789 accept" /etc/nftables.conf')
  assert.equal(await user.docker('--context', 'm4', 'info', '--format', '{{.Name}} {{.Labels}}'), 'm4 [zone=b]')
})

test('a dockerd with containers and a closed ufw are named, and two flags take the host in', options, async () => {
  await machines.machine(['boot', CROWDED, 'crowded'])
  await machines.sh(CROWDED, 'ufw allow 22/tcp; ufw --force enable; systemctl start docker')
  await machines.putBusybox(CROWDED)
  await machines.sh(CROWDED, 'unset DOCKER_HOST; docker import /tmp/busybox.tar old; docker run -d old sleep 9999')
  assert.match(await refusal(root(CROWDED)), /m5: its dockerd has 1 container.*--beside-docker.*shoal swarm adopt/)
  const said = await refusal('--beside-docker', root(CROWDED))
  assert.match(said, /m5: its own firewall drops 4789\/udp from m\d, m\d, m\d, m4\. .*--open-firewall/)
  assert.match(await user.ok(...add, '--open-firewall', root(CROWDED)), /opened in ufw[^]*m5 +join +worker/)
  assert.equal(await user.docker('--context', 'm5', 'info', '--format', '{{.Swarm.LocalNodeState}}'), 'active')
  assert.match(await machines.sh(CROWDED, 'unset DOCKER_HOST; docker ps'), /sleep 9999/)
})

test('a second home folder reaches everything after attach', options, async t => {
  const colleague = new SshUser(machines, 'colleague')
  await colleague.ok('machine', 'attach', root(2))
  assert.equal(await colleague.ok('machine', 'ls', '-q'), 'm1\nm2\nm3\nm4\nm5')
  assert.equal(await nodes(colleague), await nodes())
  assert.equal(await colleague.ok('machine', 'ssh', 'm3', 'uname', '-n'), 'm3')
  colleague.environment['SSH_AUTH_SOCK'] = user.environment['SSH_AUTH_SOCK'] ?? ''
  colleague.configure(`Host ${machines.address(HIDDEN)}`, `  ProxyJump ${root(1)}`)
  assert.equal(await colleague.ok('machine', 'ssh', 'm4', 'whoami'), 'ops')
  await colleague.ok('machine', 'scp', '-q', 'm5:/etc/hostname', join(colleague.home, 'name'))
  assert.equal(readFileSync(join(colleague.home, 'name'), 'utf8'), 'm5\n')
  const listed = await user.ok('machine', 'ls', '-t', '120')
  t.diagnostic(listed)
  assert.deepEqual(listed.match(/(?<=Running +)\w+/g)?.sort(), ['leader', 'manager', 'manager', 'worker', 'worker'])
})

test('an upgrade of three managers and two workers under load loses no request', options, async t => {
  const upgrade = ['machine', 'upgrade', '--package', await nextPackage(machines.folder)]
  const leader = /^(m\d) Ready Leader$/m.exec(await nodes())?.[1]
  const tasks = async (): Promise<string> => machines.sh(1, 'docker service ps -q web')
  const was = await tasks()
  const load = { addresses: MANAGERS.map(i => machines.address(i)), perSecond: 10, ports: { new: PORT, kept: PORT } }
  let said = ''
  const report = await machines.underHttpLoad(load, async () => {
    said = await user.ok(...upgrade)
  })
  t.diagnostic(`${said}\n${JSON.stringify(report)}`)
  const order = said.match(/^m\d(?= +upgrade .*\+1, ready$)/gm) ?? []
  assert.deepEqual([order.length, ...order.slice(0, 2), order.at(-1)], [5, 'm4', 'm5', leader])
  assert.deepEqual(report.failures, [])
  assert.equal(await tasks(), was)
  assert.match(await user.ok(...upgrade, 'm4'), /is there$/)
})

test('an interrupted upgrade says how far it got, and the next run finishes it', options, async () => {
  const upgrade = ['machine', 'upgrade', '--package', await packageFile(), 'm4', 'm5']
  const said = await user.interruptAt(/m5 +package/, upgrade, async () =>
    eventually('dpkg runs', WAIT_MS, async () => machines.sh(CROWDED, 'pgrep -x dpkg'), 100),
  )
  assert.match(said, /Interrupted\.\nThe upgrade of m5 is unfinished\. Upgraded: m4\. Run the same command again/)
  assert.match(await user.ok(...upgrade), /m4 +upgrade +[\d.]+ is there\n[^]*\nm5 +upgrade +\S.*(, ready|is there)$/)
})

test('rm leaves a node in service if its data cannot move, and says what ctrl-C has left', options, async () => {
  const docker = async (words: string): Promise<string> => machines.sh(1, `docker ${words}`)
  const state = async (): Promise<string> =>
    `${await docker('node inspect m3 -f {{.Spec.Availability}}')} ${await docker('service ps -q db')}`
  const refused = async (): Promise<string> => {
    const { status, stdout, stderr } = await user.shoal('machine', 'rm', '-y', 'm3')
    assert.equal(status, 1, stdout + stderr)
    return stderr
  }
  const create = 'service create -q --no-resolve-image --update-monitor 0s --constraint node.hostname==m3'
  await docker(`${create} --name db --init --mount src=data,dst=/data busybox sh -c 'echo row >/data/rows; sleep 9999'`)
  const before = await state()
  assert.match(await refused(), /the volume data cannot leave m3, because no other node can run its service db\n/)
  assert.equal(await state(), before)
  // Without a task, only the drain shows that the volume cannot leave.
  await docker('service scale db=0')
  assert.match(await refused(), /data cannot leave m3: [^]*m3 was not removed, and its availability is active again/)
  assert.match(await state(), /^active/)
  await docker('service rm db')

  // Its task ignores SIGTERM, so that the drain lasts.
  await docker(`${create} --name slow --stop-grace-period 10s busybox sleep 9999`)
  const said = await user.interruptAt(
    /m3 +outage +no other node can run slow/,
    ['machine', 'rm', '-y', 'm3'],
    async () =>
      eventually(
        'the drain',
        WAIT_MS,
        async () => docker('node inspect m3 -f {{.Spec.Availability}} | grep drain'),
        100,
      ),
  )
  const undo = /m3 is drained, and not removed\..*: shoal (node update .*)/.exec(said)?.[1] ?? said
  await user.ok('--context', 'swarm', ...undo.split(' '))
  assert.equal(await docker('node inspect m3 -f "{{.Spec.Availability}} {{.Spec.Role}}"'), 'active manager')
  await docker('service rm slow')
})

test('rm keeps the majority of the managers, and leaves neither node nor context', options, async () => {
  assert.match((await user.shoal('machine', 'rm', '-y', 'm1', 'm2')).stderr, /would take 2 of 3 managers/)
  await machines.machine(['off', CROWDED])
  await eventually('m5 is down', WAIT_MS, async () => /m5 Down/.exec(await nodes()) ?? undefined)
  const [listed, removed, upgraded, patched] = await Promise.all([
    user.shoal('machine', 'ls'),
    user.shoal('machine', 'rm', '-y', 'm4', 'm5'),
    user.shoal('machine', 'upgrade', '--package', await packageFile()),
    user.shoal('machine', 'patch'),
  ])
  assert.equal(listed.status, 2, listed.stdout)
  assert.match(removed.stderr, /If m5 is lost, add --force/)
  assert.doesNotMatch(await machines.sh(1, 'docker node ls'), /Drain/)
  assert.deepEqual([upgraded.status, upgraded.stdout], [1, ''])
  assert.match(patched.stderr, /m5 is .* \(node-down\/\w+\)/)
  await user.ok('machine', 'rm', '-f', 'm5')
  await user.ok('machine', 'rm', '-y', 'm1', 'm4')
  assert.match(await nodes(), /^m2 Ready \w+\nm3 Ready \w+$/)
  assert.equal(await machines.sh(1, 'docker info -f {{.Swarm.LocalNodeState}}'), 'inactive')
  await user.ok('machine', 'rm', '-y', 'swarm')
  assert.equal(await user.docker('context', 'ls', '-q'), 'default')
})
