/** Members of a cluster that know themselves and their peers by name: Debian's etcd as a service of three tasks. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { addressOn, containerOn, serveOn, SERVER } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/usr/bin/etcdctl') ? false : 'needs root and etcd'
const WAIT_MS = 180_000
const HOSTS = [1, 2, 3]
const PEERS = HOSTS.map(slot => `etcd-${slot}=http://etcd-${slot}:2380`).join()
const MAKE_IMAGE = `set -eu; root=$(mktemp -d); trap 'rm -rf "$root"' EXIT
bash deploy/examples/image.sh "$1"; tar -C "$root" -xf "$1"; cp /usr/bin/etcd /usr/bin/etcdctl "$root/bin"
cp -L --parents $(ldd /usr/bin/etcd | grep -o '/[^ ]*\\.so[^ :]*') "$root"; tar -C "$root" -cf "$1" .`
/** It listens for its peers on the address of its own name. */
const ETCD =
  'exec etcd --name $HOSTNAME --data-dir /data/etcd --listen-peer-urls http://$(hostname -i):2380 ' +
  `--initial-advertise-peer-urls http://$HOSTNAME:2380 --initial-cluster ${PEERS} ` +
  '--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$HOSTNAME:2379'

let lab: Lab
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalpeers', HOSTS.length)
  await lab.form(HOSTS.length, 1)
  const tar = join(lab.folder, 'etcd.tar')
  assert.equal((await run('bash', ['-c', MAKE_IMAGE, '-', tar])).stderr, '')
  await Promise.all(HOSTS.map(async host => lab.ok(host, 'import', tar, 'etcd:latest')))
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'members')
})
after(async () => dispose(lab))

/** Resolves when the member on each host is healthy, which takes a quorum. */
async function awaitHealthy(): Promise<void> {
  for (const host of HOSTS)
    await eventually(`the member on h${host} is healthy`, WAIT_MS, async () => {
      return (await lab.ok(host, 'ps', '-q', '-f', 'name=etcd', '-f', 'health=healthy')) || undefined
    })
}

const etcdctl = async (host: number, ...args: readonly string[]): Promise<string> =>
  lab.ok(host, 'exec', await containerOn(lab, host, 'etcd'), 'etcdctl', ...args)

test("a task's own name means its address on its own network, also with a port on the mesh", { skip }, async () => {
  const task = await serveOn(lab, 1, 'member', ['--network', 'members', '-p', '8080:80'])
  assert.equal(await lab.ok(1, 'exec', task, 'hostname', '-i'), await addressOn(lab, 1, task, 'members'))
})

test(
  'a task that is not healthy has a name with the label, and gets no traffic by the virtual IP',
  { skip },
  async () => {
    const client = await containerOn(lab, 1, 'member')
    const reaches = async (name: string): Promise<boolean> =>
      (await lab.docker(1, 'exec', client, 'timeout', '5', 'wget', '-qO-', name)).status === 0
    await serveOn(lab, 2, 'sick', ['--network', 'members', '--health-cmd', 'false', '--health-start-period', '1h'])
    assert.equal(await reaches('tasks.sick'), false)
    await lab.ok(1, 'service', 'update', '-d', '--label-add', 'shoal.dns.before-healthy=true', 'sick')
    for (const name of ['tasks.sick', 'sick-1.sick'])
      await eventually(name, WAIT_MS, async () => (await reaches(name)) || undefined)
    assert.equal(await reaches('sick'), false)
  },
)

test('a link follows its container to the address that a restart gives it', { skip }, async () => {
  await lab.ok(1, 'run', '-d', '--init', '--name', 'db', 'busybox', 'sh', '-c', SERVER)
  await lab.ok(1, 'run', '-d', '--init', '--name', 'app', '--link', 'db', 'busybox', 'sleep', '900')
  await lab.ok(1, 'restart', 'db')
  await eventually('db answers', WAIT_MS, async () => lab.ok(1, 'exec', 'app', 'timeout', '3', 'wget', '-qO-', 'db'))
})

test('etcd forms although its health check needs a quorum', { skip }, async () => {
  await lab.ok(
    1,
    ...['service', 'create', '-d', '--no-resolve-image', '--name', 'etcd', '--replicas', '3', '--network', 'members'],
    ...['--replicas-max-per-node', '1', '--hostname', 'etcd-{{.Task.Slot}}', '-p', '2379:2379'],
    ...['--mount', 'src=etcd-{{.Task.Slot}},dst=/data', '--label', 'shoal.dns.before-healthy=true'],
    ...['--health-cmd', 'etcdctl endpoint health', '--health-interval', '2s', '--health-start-period', '20s'],
    ...['etcd:latest', 'sh', '-c', ETCD],
  )
  await awaitHealthy()
  assert.equal(await etcdctl(2, 'put', 'key', 'kept'), 'OK')
})

test(
  'etcd returns with its data after it has lost two members, and the third by its health check',
  { skip },
  async () => {
    const survivor = await containerOn(lab, 1, 'etcd')
    for (const host of [2, 3]) await lab.lab('reboot', String(host))
    await eventually(
      'the third member is replaced',
      WAIT_MS,
      async () => (await containerOn(lab, 1, 'etcd')) !== survivor || undefined,
    )
    await Promise.all([2, 3].map(async host => lab.start(host)))
    await awaitHealthy()
    assert.equal(await etcdctl(3, 'get', '--print-value-only', 'key'), 'kept')
  },
)
