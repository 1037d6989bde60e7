/** What keeps the data of services from careless commands, on real hosts. volume-history has their orders. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { hostNumber, VolumeLab, WAIT_MS } from '../../../support/volume-lab.ts'

let lab: Lab
let cluster: VolumeLab

before(async () => {
  lab = await Lab.up('shoalguards', 3)
  await lab.form(3, 1)
  cluster = new VolumeLab(lab)
})
afterEach(async () => {
  const services = (await cluster.docker('service', 'ls', '-q')).split('\n').filter(id => id !== '')
  if (services.length > 0) await cluster.docker('service', 'rm', ...services)
})
after(async () => dispose(lab))

const read = (host: number, name: string): string => readFileSync(join(cluster.dataOf(host, name), 'file'), 'utf8')
const fill = (host: number, name: string, text: string): Promise<string> =>
  lab.ok(host, 'run', '--rm', '-v', `${name}:/v`, 'busybox', 'sh', '-c', `printf ${text} >/v/file`)

async function stop(service: string, host: number): Promise<void> {
  await cluster.docker('service', 'scale', '-d', `${service}=0`)
  await eventually('it has no container', WAIT_MS, async () => (await lab.ok(host, 'ps', '-aq')) === '' || undefined)
}

async function untilStatus(name: string, pattern: RegExp): Promise<number> {
  return eventually(`the status matches ${String(pattern)}`, WAIT_MS, async () => {
    const { status, stdout } = await lab.shoal(1, 'volume', 'status', name)
    assert.match(stdout, pattern)
    return status
  })
}

async function deploy(stack: string, file: string): Promise<string> {
  const path = join(lab.folder, `${stack}.yaml`)
  writeFileSync(path, file)
  const { status, stderr } = await lab.shoal(
    1,
    'stack',
    'deploy',
    '-q',
    '--detach=false',
    '--resolve-image',
    'never',
    '-c',
    path,
    stack,
  )
  assert.equal(status, 0, stderr)
  return stderr
}

test('a prune keeps what a service mounts, though no task has used it, and takes the rest', async () => {
  for (const name of ['seeded', 'junk']) await fill(2, name, 'x')
  await cluster.create('idle', ['seeded'], '--replicas', '0')
  assert.equal(await lab.ok(2, 'volume', 'ls', '-qf', 'dangling=true'), 'junk')
  assert.match((await lab.shoal(2, 'volume', 'prune', '-af')).stdout, /^Deleted Volumes:\njunk\n\nKept, .*\nseeded\n/)
})

test('a removal sets the data and its copy aside, and the copy can be put to use', async () => {
  await fill(2, 'orders', 'kept')
  await cluster.create('db', ['orders'], '-l', 'shoal.volume.copies=1')
  const holder = hostNumber((await cluster.until('orders', ({ Copies }) => Copies.length === 1)).Copies[0]?.Node)
  await stop('db', 2)
  await lab.ok(2, 'volume', 'rm', 'orders')
  await untilStatus(
    'orders',
    /as volume orders.copy until 20[^]*node h2 keeps earlier data as volume orders.removed until 20/,
  )
  for (const host of [2, holder]) await lab.ok(host, 'volume', 'prune', '-af')
  assert.equal(read(2, 'orders.removed'), 'kept')
  await lab.ok(2, 'volume', 'rm', 'orders.removed')
  assert.doesNotMatch(await lab.ok(2, 'volume', 'ls', '-q'), /orders/)
  await cluster.shoal('volume', 'use', 'orders', '--node', `h${holder}`, '--source', 'orders.copy')
  await cluster.docker('service', 'scale', '-d', 'db=1')
  await cluster.hostOf('db', holder)
  assert.deepEqual([read(holder, 'orders'), existsSync(cluster.dataOf(holder, 'orders.copy'))], ['kept', false])
})

test('data whose week is over is deleted, unless a service mounts it', async () => {
  await cluster.create('keeps', ['mounted.removed'], '--replicas', '0')
  for (const name of ['mounted.removed', 'expired.removed'])
    await lab.ok(3, 'volume', 'create', '--label', 'shoal.set-aside.expires=2001-01-01T00:00:00Z', name)
  await eventually('it is deleted', WAIT_MS, async () => !existsSync(cluster.dataOf(3, 'expired.removed')) || undefined)
  assert(existsSync(cluster.dataOf(3, 'mounted.removed')))
})

test('an empty volume of the same name is passed over, and between two with files the user chooses', async () => {
  for (const host of [1, 2]) await lab.ok(host, 'volume', 'create', 'once')
  await Promise.all([fill(3, 'once', 'real'), fill(2, 'twice', 'stale'), fill(3, 'twice', 'real')])
  await cluster.create('once', ['once'])
  await cluster.create('twice', ['twice'])
  await cluster.hostOf('once', 3)
  await cluster.errorOf('twice', /nodes h2, h3 each have a volume twice; choose one with `shoal volume use twice/)
  assert.equal(await untilStatus('twice', /^twice: node h2 has a volume of this name that no service uses/m), 2)
  await cluster.shoal('volume', 'use', 'twice', '--node', 'h3')
  await cluster.hostOf('twice', 3)
  assert.deepEqual([read(3, 'twice'), read(2, 'twice')], ['real', 'stale'])
})

test('a volume that gets a new name takes its data along by the command that the update names', async () => {
  await fill(2, 'before', 'kept')
  await cluster.create('renames', ['before'])
  await cluster.hostOf('renames', 2)
  const change = ['service', 'update', '-d', '--mount-add', 'src=after,dst=/data', 'renames']
  const { stdout, stderr } = await lab.docker(1, ...change)
  const command = /`shoal (volume use after --node h2 --source before)`/.exec(stdout + stderr)?.[1] ?? stdout + stderr
  await stop('renames', 2)
  await eventually('the command works', WAIT_MS, () => cluster.shoal(...command.split(' ')))
  await cluster.docker('service', 'scale', '-d', 'renames=1')
  await cluster.hostOf('renames', 2)
  assert.equal(read(2, 'after'), 'kept')
})

test('a single writer refuses a second replica, and waits for a container that writes', async () => {
  await fill(2, 'single', 'x')
  await lab.ok(2, 'run', '-d', '--name', 'guest', '--init', '-v', 'single:/v', 'busybox', 'sleep', '900')
  await cluster.create('one', ['single'], '--replicas', '0')
  const change = ['--label-add', 'shoal.volume.single-writer=true', '--replicas', '1']
  await cluster.docker('service', 'update', '-d', ...change, 'one')
  assert.match((await lab.docker(1, 'service', 'scale', '-d', 'one=2')).stderr, /has one writer .* several tasks/)
  await cluster.errorOf('one', /container guest writes volume single, which has shoal.volume.single-writer/)
  await lab.ok(2, 'rm', '-f', 'guest')
  await cluster.hostOf('one', 2)
})

test('after a rename by docker stack deploy, docker service ps names the other writer', async () => {
  for (const name of ['old', 'new']) {
    const service = '{ image: busybox, init: true, command: sleep 900, volumes: ["data:/d"] }'
    const input = `version: "3.8"\nservices: { ${name}: ${service} }\nvolumes: { data: {} }`
    await lab.dockerWith({ input }, 1, 'stack', 'deploy', '-d', '--resolve-image', 'never', '-c', '-', 'stock')
    await cluster.hostOf(`stock_${name}`)
  }
  await cluster.errorOf('stock_new', /warning: service stock_old was writing volume stock_data with the same image/)
})

test('a task does not start while the disk that was mounted at its volume is away', async () => {
  await lab.ok(3, 'volume', 'create', 'disk')
  const [data, disk] = [join(lab.folder, 'h3/data/volumes/disk/_data'), join(lab.folder, 'disk')]
  await lab.lab('exec', '3', 'sh', '-c', 'mkdir "$1"; printf kept >"$1/file"; mount --bind "$1" "$0"', data, disk)
  await cluster.create('disk', ['disk'])
  await cluster.hostOf('disk', 3)
  await stop('disk', 3)
  await lab.lab('exec', '3', 'umount', data)
  await cluster.docker('service', 'scale', '-d', 'disk=1')
  await cluster.errorOf('disk', /the disk at \S+\/disk\/_data is not mounted/)
  await lab.lab('exec', '3', 'mount', '--bind', disk, data)
  await cluster.hostOf('disk', 3)
})

test('a volume whose folder was deleted by hand cannot be chosen, but can start empty or be removed', async () => {
  await Promise.all([fill(2, 'vanished', 'x'), fill(2, 'unlisted', 'x')])
  await cluster.create('vanished', ['vanished'])
  await cluster.hostOf('vanished', 2)
  await stop('vanished', 2)
  for (const name of ['vanished', 'unlisted']) rmSync(dirname(cluster.dataOf(2, name)), { recursive: true })
  await lab.ok(2, 'volume', 'rm', 'unlisted')
  await cluster.docker('service', 'scale', '-d', 'vanished=1')
  await cluster.errorOf('vanished', /no suitable node .*is missing on node h2/)
  assert.match(await cluster.refusal('volume', 'use', 'vanished', '--node', 'h2'), /h2 has no volume vanished|is gone/)
  await eventually('it is accepted', WAIT_MS, () =>
    cluster.shoal('volume', 'use', 'vanished', '--node', 'h2', '--empty'),
  )
  await cluster.hostOf('vanished', 2)
  assert(existsSync(join(cluster.volumesFolder(2), 'vanished/volume.json')))
})

test("a mount that misses the image's volume is warned of, by the deployment and by docker service ps", async () => {
  await lab.ok(1, 'import', '-c', 'VOLUME /pg/data', join(lab.folder, 'busybox.tar'), 'declares')
  const deploySettings = '{ update_config: { monitor: 1s }, placement: { constraints: [node.hostname==h1] } }'
  const db = `{ image: declares, init: true, command: sleep 900, volumes: ["pg:/pg"], deploy: ${deploySettings} }`
  const warning = /warning: the image declares an anonymous volume at \/pg\/data: .* does not reach off_pg/
  assert.match(await deploy('off', `services: { db: ${db} }\nvolumes: { pg: {} }`), warning)
  await cluster.errorOf('off_db', warning)
})

test("with a shared volume, a stack's backup uses its own secret, and its hook runs in its own container", async () => {
  for (const [stack, labels] of [
    ['alpha', 'shoal.volume.before: "hostname >/d/before"'],
    ['beta', 'shoal.volume.backup: backups, shoal.volume.after: "hostname >/d/file"'],
  ] as const) {
    writeFileSync(join(lab.folder, `${stack}.env`), `RESTIC_REPOSITORY=${join(lab.folder, stack)}\nRESTIC_PASSWORD=x\n`)
    const settings = `{ update_config: { monitor: 1s }, labels: { ${labels} } }`
    const service = `image: busybox, init: true, hostname: ${stack}, command: sleep 900, volumes: ["data:/d"]`
    const rest = `volumes: { data: { name: common } }\nsecrets: { backups: { file: ${stack}.env } }`
    await deploy(stack, `services: { db: { ${service}, secrets: [backups], deploy: ${settings} } }\n${rest}`)
  }
  await cluster.shoal('volume', 'backup', '-q', 'common')
  const host = await cluster.hostOf('beta_db')
  assert.deepEqual(
    ['alpha', 'beta'].map(stack => existsSync(join(lab.folder, stack))),
    [false, true],
  )
  assert.deepEqual(
    [readFileSync(join(cluster.dataOf(host, 'common'), 'before'), 'utf8'), read(host, 'common')],
    ['alpha\n', 'beta\n'],
  )

  await cluster.docker('service', 'scale', '-d', 'alpha_db=0')
  await stop('beta_db', host)
  await lab.ok(host, 'volume', 'rm', 'common')
  await cluster.docker('service', 'scale', '-d', 'beta_db=1')
  await cluster.hostOf('beta_db')
  await cluster.shoal('volume', 'backup', '-q', 'common')
  const { stderr } = await lab.shoal(1, 'volume', 'restore', '-y', 'common')
  assert.match(stderr, /also has backups of another volume of this name, which no longer exists; --backup \w{8}/)
})
