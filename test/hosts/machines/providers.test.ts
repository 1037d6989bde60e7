/** `machine add` on servers as providers hand them out. They are system containers. The tests build on each other. */
import assert from 'node:assert/strict'
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { Machines, packageFile, succeeded, TEST_MS, whyNoMachines } from './machines.ts'
import { SshUser } from './ssh-user.ts'

const WAIT_MS = 120_000
const RUN_AGAIN = /same command again/
/** The rules of Oracle's images. */
const RULES = `*filter
:INPUT ACCEPT [0:0]
-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT
-A INPUT -i lo -j ACCEPT
-A INPUT -p tcp -m multiport --dports 22,8080 -j ACCEPT
-A INPUT -j REJECT --reject-with icmp-host-prohibited
COMMIT`

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let user: SshUser
let add: readonly string[]
let key: string
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalprovider', { areContainers: true })
  user = new SshUser(machines, 'founder')
  add = ['machine', 'add', '--package', await packageFile()]
  key = join(user.home, "my server's key.pem")
  await succeeded(run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]))
  await Promise.all([1, 2].map(async i => machines.machine(['boot', i, 'debian12'])))
  await machines.addSudoUser(1, 'admin', readFileSync(`${key}.pub`, 'utf8'))
})
after(async () => dispose(machines))

const login = (name: string, machine: number): string => `${name}@${machines.address(machine)}`
const onRouter = async (script: string): Promise<string> => succeeded(machines.beside('sh', '-ec', script))

async function refusal(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await user.shoal(...add, ...args)
  assert.equal(status, 1, stdout + stderr)
  return stdout + stderr
}

/** Serves "rows" beside the machines, until the lab ends. */
async function serveBeside(address: string): Promise<void> {
  const folder = join(machines.folder, 'site')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'index.html'), 'rows')
  await onRouter(`busybox httpd -p '${address}' -h ${folder} </dev/null >/dev/null 2>&1`)
}

function writeProject(name: string, files: Readonly<Record<string, string>>): string {
  const folder = join(user.home, name)
  mkdirSync(folder)
  for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text)
  return join(folder, 'compose.yaml')
}

test('a server that wants another user or a new password is quoted, at the first contact too', options, async () => {
  const forced = 'command="echo Please login as the user admin rather than the user root.;echo;exit 142"'
  await machines.sh(1, `echo '${forced} ${readFileSync(`${key}.pub`, 'utf8')}' >>/root/.ssh/authorized_keys`)
  const asRoot = await refusal('-i', key, login('root', 1))
  assert.match(asRoot, /it accepts the login, but runs no command.*\n {2}it said: Please login as the user admin/)
  assert.doesNotMatch(asRoot, RUN_AGAIN)
  await machines.sh(1, 'chage -d 0 admin')
  assert.match(
    await refusal('-i', key, login('admin', 1)),
    /log in once and do what it asks: ssh -i [^]*password has expired/,
  )
  await machines.sh(1, 'chage -d -1 admin')
})

test('a missing or unprotected key file is named', options, async () => {
  assert.match(await refusal(login('admin', 1)), /the login was refused.*name the key file with -i/)
  chmodSync(key, 0o644)
  assert.match(await refusal('-i', key, login('admin', 1)), /chmod 600/)
  chmodSync(key, 0o600)
  assert.match(await refusal('-i', `${key}.pub`, login('admin', 1)), /give it the file without \.pub/)
})

test('--check prints the survey that the installation then follows, and changes nothing', options, async t => {
  await machines.sh(1, 'ip address add 10.0.0.44/24 dev eth0; rm -r /var/lib/apt/lists/*')
  const state = 'dpkg-query -W -f "\\${Package} \\${Version}\\n"; ls /var/lib/apt/lists /var/tmp'
  const before = await machines.sh(1, state)
  const checked = await user.ok(...add, '--check', '-i', key, login('admin', 1))
  t.diagnostic(checked)
  assert.equal(await machines.sh(1, state), before)
  assert.match(checked, /^m1 +survey +private subnets: 10\.0\.0\.0\/24, 10\.99\.0\.0\/24$/m)
  assert.match(checked, /^swarm +survey +address pool 10\.128\.0\.0\/9, since/m)
  const added = await user.ok(...add, '-i', key, login('admin', 1))
  assert.deepEqual(added.match(/.* survey .*/g), checked.match(/.* survey .*/g))
  const names = (text: string): readonly string[] => text.match(/^\S+(?= \d)/gm) ?? []
  const installed = names(await machines.sh(1, state)).filter(name => !names(before).includes(name) && name !== 'shoal')
  assert.deepEqual(/packages: (.*)/.exec(checked)?.[1]?.split(', '), installed.sort())
})

test('the key file serves later commands, and a task reaches a database in the private network', options, async () => {
  await onRouter('ip address add 10.0.0.200/24 dev br0')
  await serveBeside('10.0.0.200:5432')
  await machines.importImages(1, 'busybox')
  const compose = 'services: {web: {image: busybox, init: true, command: httpd -f, ports: ["8080:80"]}}'
  await user.ok('up', '-f', writeProject('app', { 'compose.yaml': compose }))
  assert.equal(await user.ok('--context', 'swarm', 'exec', 'app_web.1', 'wget', '-qO-', '10.0.0.200:5432'), 'rows')
  assert.match(await user.ok('machine', 'ls'), /^m1 .*Running/m)
  assert.equal(await user.ok('machine', 'ssh', 'm1', 'whoami'), 'admin')
  for (const flags of [['-q'], ['-q', '--delta']])
    await user.ok('machine', 'scp', ...flags, 'm1:/etc/hostname', join(user.home, `name${flags.length}`))
  const colleague = new SshUser(machines, 'colleague')
  await colleague.ok('machine', 'attach', '-i', key, login('admin', 1))
  assert.match(await colleague.ok('--context', 'swarm', 'service', 'ls'), /app_web/)
})

test('a mistyped setting is not met with the advice to run the same command again', options, async () => {
  const said = await refusal('--engine-opt', 'ipv=true', 'm1')
  assert.match(said, /configuration option: ipv\n.*correct the --engine flags/)
  assert.doesNotMatch(said, RUN_AGAIN)
})

test('after a purge, the kept cluster comes back, but not unasked', options, async () => {
  await machines.sh(1, 'apt-get -y purge shoal </dev/null')
  assert.match(await refusal('m1'), /^m1 +risk +\/var\/lib\/shoal has the cluster of an earlier .*sshd on 22\/tcp/m)
  assert.equal(await machines.sh(1, 'command -v shoal || true'), '')
  assert.match(await user.ok(...add, '--yes', 'm1'), /^m1 +join +manager already$/m)
  assert.match(await user.ok('--context', 'swarm', 'service', 'ls'), /app_web/)
})

test('a second server of the same name gets a remedy that works', options, async () => {
  await machines.sh(2, 'hostnamectl set-hostname m1')
  const remedy = /Rename it there: (.*?) NAME/.exec(await refusal(login('root', 2)))?.[1]
  await machines.sh(2, `${remedy ?? 'false'} m2`)
  assert.match(await user.ok(...add, '--check', login('root', 2)), /^m2 +fit +ok$/m)
})

test('a server whose program would lose its port to a service is not added unasked', options, async () => {
  await machines.machine(['put', 2, '/bin/busybox', '/usr/local/bin'])
  await machines.sh(
    2,
    'systemd-run -q -u site busybox httpd -f -p 8080; until ss -ltn | grep -q 8080; do sleep 0.1; done',
  )
  const risk = /^m2 +risk +busybox listens on 8080\/tcp, and the service app_web would take its clients$/m
  const checked = await user.shoal(...add, '--check', login('root', 2))
  assert.deepEqual([checked.status, risk.test(checked.stdout)], [2, true])
  const said = await refusal(login('root', 2))
  assert.match(said, risk)
  assert.match(said, /no host was added; to accept the risks above, add --yes\n$/)
  assert.equal(await machines.sh(2, 'command -v shoal || true; systemctl stop site'), '')
})

test('a lost connection is named, with the advice to run the command again', options, async () => {
  const adding = refusal('--worker', login('root', 2))
  // The machine has its own process ids, and its newest session is the command's.
  const cut = 'kill -KILL "$(pgrep -nf "^sshd: root@notty")"'
  // The checks before the first change run dpkg too.
  await eventually('the installation', WAIT_MS, async () => machines.sh(2, 'pgrep -f "dpkg .*--unpack"'), 100)
  await machines.sh(2, cut)
  assert.match(await adding, /m2: the SSH connection was lost[^]*same command again/)
})

test('plain iptables rules are opened, also for the next boot', options, async () => {
  await machines.sh(
    2,
    `flock /run/shoal-install.lock true; apt-get -y -o DPkg::Lock::Timeout=300 install iptables </dev/null
    mkdir -p /etc/iptables; echo '${RULES}' >/etc/iptables/rules.v4; iptables-restore </etc/iptables/rules.v4`,
  )
  assert.match(await refusal('--worker', login('root', 2)), /m2: its own firewall drops 4789\/udp .*--open-firewall/)
  assert.match(
    await user.ok(...add, '--worker', '--open-firewall', login('root', 2)),
    /opened in iptables\n[^]*join +worker/,
  )
  const rules = await machines.sh(2, 'iptables -S INPUT | sort')
  assert.equal(await machines.sh(2, 'iptables-restore </etc/iptables/rules.v4; iptables -S INPUT | sort'), rules)
  assert.match(await machines.sh(2, 'iptables -S INPUT'), /10\.99\.0\.101.*4789 -j ACCEPT[^]*REJECT/)
  await user.ok('machine', 'rm', '-y', 'm2')
})

test('after its only server was reinstalled, the cluster is forgotten as the message says', options, async () => {
  await machines.machine(['rm', 1])
  await machines.machine(['boot', 1, 'debian12'])
  await machines.addSudoUser(1, 'admin', readFileSync(`${key}.pub`, 'utf8'))
  const said = await refusal(login('admin', 1))
  assert.doesNotMatch(said, RUN_AGAIN)
  await user.ok(...(/forget it: shoal (.*)/.exec(said)?.[1] ?? said).split(' '))
  assert.match(await user.ok(...add, '--check', '-i', key, login('admin', 1)), /nothing was changed/)
})

test('on a server with IPv6 only, the named settings let builds and tasks out', options, async () => {
  await onRouter('ip address add 2001:db8:1::254/64 dev br0 nodad; ip address add 2001:db8:2::1/128 dev lo nodad')
  await serveBeside('[2001:db8:2::1]:8000')
  await machines.sh(1, 'ip address add 2001:db8:1::1/64 dev eth0 nodad; ip -6 route add default via 2001:db8:1::254')
  await machines.addWireGuardProgram(1)
  await machines.putBusybox(1)
  const ssh = async (line: string): Promise<string> => succeeded(user.run(['ssh', 'root@2001:db8:1::1', line]))
  await ssh('ip -4 address flush dev eth0')
  const said = await user.ok(...add, '--check', 'root@2001:db8:1::1')
  const [, flag = said, setting] = /no route for IPv4.* add (--\S+ \S+), and set "(.*?)"/.exec(said) ?? []
  await user.ok(...add, ...flag.split(' '), 'root@2001:db8:1::1')
  assert.equal(await ssh('shoal info -f {{.Swarm.NodeAddr}}'), '2001:db8:1::1')
  await ssh('shoal import /tmp/busybox.tar busybox')
  const fetch = 'wget -qO- http://[2001:db8:2::1]:8000/'
  const compose = `services: {web: {build: ., init: true, command: httpd -f}}\nnetworks: {default: {${setting}}}`
  const file = writeProject('six', { 'compose.yaml': compose, Dockerfile: `FROM busybox\nRUN ${fetch} >/built\n` })
  await user.ok('up', '-f', file)
  assert.equal(await user.ok('--context', 'swarm', 'exec', 'six_web.1', 'sh', '-c', `cat /built; ${fetch}`), 'rowsrows')
})
