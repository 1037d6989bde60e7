/**
 * A server with customers: nginx, PostgreSQL and a container of Docker, pending updates, and needrestart in automatic
 * mode. Shoal's package is built on it. It is a system container; with `WHOLE_MACHINES=1` it is emulated. The tests
 * build on each other.
 */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test, type TestContext } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, nextPackage, succeeded, TEST_MS, WHOLE_MACHINES, whyNoMachines } from './machines.ts'
import { SshUser } from './ssh-user.ts'

const WAIT_MS = 600_000
const UNITS = 'nginx postgresql@15-main docker containerd ssh systemd-journald'
const APT = 'DEBIAN_FRONTEND=noninteractive apt-get -y'
const COMPOSE = `services:
  web:
    image: busybox
    init: true
    command: sh -c 'cd /data; [ -e index.html ] || od -An -N60000 -x /dev/urandom >index.html; exec httpd -f'
    ports: ["8080:80"]
    volumes: ["data:/data"]
volumes: { data: {} }`

const skip = await whyNoMachines()
const options = { skip, timeout: 2 * TEST_MS }
let machines: Machines
let user: SshUser
let page: string
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalinuse', { areContainers: !WHOLE_MACHINES })
  user = new SshUser(machines, 'owner')
  await Promise.all([machines.machine(['boot', 1, 'in-use']), user.installCli()])
  await machines.putBusybox(1)
  // A replaced library is what makes needrestart act.
  await sh(`echo site >/var/www/html/index.html
    docker import /tmp/busybox.tar old
    docker run -d --name old -p 9000:80 old sh -c 'echo container >index.html; exec httpd -f'
    runuser -u postgres -- psql -c 'create table orders (id serial)'
    cd /usr/lib/x86_64-linux-gnu; cp libssl.so.3 new; mv new libssl.so.3`)
})
after(async () => dispose(machines))

/** Here, `docker` talks to dockerd. */
const sh = async (script: string): Promise<string> => machines.sh(1, `unset DOCKER_HOST; {\n${script}\n} </dev/null`)
const customers = async (): Promise<string> =>
  sh(`systemctl show -p InvocationID ${UNITS}; docker inspect -f {{.State.StartedAt}} old`)
const task = async (): Promise<string> => sh(`shoal inspect -f '{{.Id}} {{.State.StartedAt}}' $(shoal ps -q)`)

/** Runs `action` while nginx and the container get requests, and one session writes to PostgreSQL. */
async function underTraffic(t: TestContext, action: () => Promise<void>): Promise<void> {
  const before = await customers()
  await sh(`echo 'insert into orders default values \\watch 1' >/run/orders.sql
    systemd-run -q -u orders --uid postgres psql -v ON_ERROR_STOP=1 -f /run/orders.sql`)
  const load = { addresses: [machines.address(1)], perSecond: 2, ports: { new: 9000, kept: 80 } }
  const { requests, failures, answers } = await machines.underHttpLoad(load, action)
  const orders = await sh(`systemctl is-active orders; systemctl stop orders
    runuser -u postgres -- psql -Atc 'select count(*) from orders'`)
  t.diagnostic(JSON.stringify({ requests, failures, answers, orders }))
  assert.deepEqual([failures, Object.keys(answers).sort()], [[], ['container', 'site']])
  assert.match(orders, /^active\n[1-9]/)
  assert.equal(await customers(), before)
}

test('machine add, up and machine upgrade fail no request of its programs, and restart none', options, async t => {
  assert.match(await sh('apt-get --simulate upgrade'), /^Inst libc6 [^]*^Inst libssl3 /m)
  const file = join(user.home, 'shop/compose.yaml')
  mkdirSync(join(file, '..'))
  writeFileSync(file, COMPOSE)
  const next = await nextPackage(machines.folder)
  await underTraffic(t, async () => {
    // Not in the checkout, where it would find a package.
    const add = ['shoal', 'machine', 'add', '--beside-docker', `root@${machines.address(1)}`]
    const added = await succeeded(user.run(['env', '-C', user.home, ...add]))
    t.diagnostic(added)
    assert.match(added, /^m1 +survey +nginx listens on 80\/tcp[^]*upgrades no package$[^]*compiling/m)
    assert.equal(await sh("sed -n '/ upgrade /p' /var/log/dpkg.log"), '')
    await sh('shoal import /tmp/busybox.tar busybox')
    t.diagnostic(await user.ok('up', '-f', file))
    page = await eventually('the page', WAIT_MS, async () => machines.fetch(1, 8080), 1_000)
    const before = await task()
    t.diagnostic(await user.ok('machine', 'upgrade', '--package', next))
    assert.equal(await task(), before)
  })
})

test('purging Shoal fails no request either, and a new installation finds its data', options, async t => {
  await underTraffic(t, async () => {
    assert.match(await sh(`${APT} purge shoal`), /remain in \/var\/lib\/shoal/)
    await assert.rejects(machines.fetch(1, 8080))
    await machines.machine(['put', 1, join(machines.folder, 'next.deb'), '/tmp'])
  })
  const nginx = async (): Promise<string> => sh('systemctl show -p InvocationID nginx')
  const before = await nginx()
  await sh(`${APT} --no-install-recommends install /tmp/next.deb`)
  assert.notEqual(await nginx(), before, 'the control: an ordinary apt does restart nginx')
  assert.equal(await eventually('the page', WAIT_MS, async () => machines.fetch(1, 8080), 1_000), page)
})

test('purging Docker and installing it again cost Shoal no container and no byte', options, async () => {
  const before = await task()
  for (const step of [
    `${APT} purge docker.io containerd runc; rm -rf /var/lib/docker /var/lib/containerd`,
    `${APT} install docker.io; docker info`,
    `${APT} purge --autoremove docker.io containerd runc`,
  ]) {
    await sh(step)
    assert.equal(await task(), before)
    assert.equal(await machines.fetch(1, 8080), page)
    assert.equal(await user.ok('--context', 'swarm', 'run', '--rm', 'busybox', 'echo', 'new'), 'new')
  }
})
