/** A single server whose data root, volumes or host paths are on a disk that is missing after a boot. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
const COUNT_STARTS = ['busybox', 'sh', '-c', 'echo start >>/data/starts; exec sleep 900']
let lab: Lab
let root: string

before(async () => {
  lab = await Lab.up('shoaldisks', 0, { idleHosts: 1 })
  root = join(lab.folder, 'h1/data')
})
after(async () => dispose(lab))

/** A folder that is bound at a mount point stands for a disk. */
class Disk {
  readonly point: string
  readonly folder: string

  constructor(name: string, point: string) {
    this.point = point
    this.folder = join(lab.folder, `${name}-disk`)
  }
  /** Moves what is at the mount point onto the disk, and mounts it. */
  async install(): Promise<this> {
    mkdirSync(this.point, { recursive: true })
    renameSync(this.point, this.folder)
    mkdirSync(this.point)
    await this.mount()
    return this
  }
  async mount(): Promise<void> {
    await onHost('mount', '--bind', this.folder, this.point)
  }
  /** While it is not mounted. */
  moveBack(): void {
    renameSync(this.folder, this.point)
  }
  startsIn(path: string): number {
    const file = join(this.folder, path, 'starts')
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').length - 1 : 0
  }
  async untilStarts(path: string, count: number): Promise<void> {
    await eventually(`start ${count} on ${this.point}`, WAIT_MS, async () => this.startsIn(path) >= count || undefined)
  }
}

async function onHost(...command: readonly string[]): Promise<void> {
  const { status, stderr } = await lab.lab('exec', '1', ...command)
  assert.equal(status, 0, stderr)
}

async function setFstab(...lines: readonly string[]): Promise<void> {
  writeFileSync(join(lab.folder, 'fstab'), lines.join('\n'))
  await onHost('mount', '--bind', join(lab.folder, 'fstab'), '/etc/fstab')
}

async function reboot(): Promise<void> {
  await lab.lab('reboot', '1')
  await lab.start(1)
}

async function createService(name: string, mount: string, ...flags: readonly string[]): Promise<void> {
  const common = ['-d', '--init', '--no-resolve-image', '--restart-delay', '200ms', '--mount', `${mount},dst=/data`]
  await lab.ok(1, 'service', 'create', '--name', name, ...common, ...flags, ...COUNT_STARTS)
}

async function untilStatus(wanted: RegExp): Promise<string> {
  return eventually(`status has ${wanted}`, WAIT_MS, async () => {
    const { stdout, stderr } = await lab.shoal(1, 'status')
    assert.match(stdout + stderr, wanted)
    return stdout
  })
}

async function untilRunning(): Promise<void> {
  await eventually('a container runs', WAIT_MS, async () => (await lab.ok(1, 'ps', '-q')) || undefined)
}

const untilNamed = ({ point }: Disk): Promise<string> =>
  untilStatus(new RegExp(`disk at ${point} is not mounted on h1`))

let rootDisk: Disk

test('the first daemon waits for a disk that /etc/fstab names', async () => {
  rootDisk = new Disk('root', root)
  for (const folder of [root, rootDisk.folder]) mkdirSync(folder)
  await setFstab(`UUID=1 ${root} ext4 nofail 0 2`)
  await lab.start(1)
  assert.match(await untilNamed(rootDisk), /remove \S+ from \/etc\/fstab\.$/m)
  assert.match((await lab.docker(1, 'swarm', 'init')).stderr, /waits for its data root .* is not mounted/)
  await rootDisk.mount()
  await untilStatus(/No troubles on this host/)
  assert.deepEqual(readdirSync(root), [])
  await Promise.all([lab.form(1, 1), lab.importBusybox([1])])
  await createService('db', 'src=db')
  await rootDisk.untilStarts('volumes/db/_data', 1)
})

test('the daemon waits for a disk that it has used, writes nothing, and goes on when it is mounted', async () => {
  await reboot()
  assert.match(await untilNamed(rootDisk), /delete \S+\/h1\/\.data\.shoal-disk\.$/m)
  assert.match(lab.log(1), /waiting for a disk that is not mounted/)
  await lab.lab('stop', '1')
  const flags = ['--data-root', root, '--exec-root', join(lab.folder, 'h1/exec'), '--stop-containers']
  await onHost(join(process.cwd(), 'deploy/bin/shoal'), 'daemon', ...flags)
  await lab.start(1)
  await rootDisk.mount()
  await rootDisk.untilStarts('volumes/db/_data', 2)
  assert.deepEqual(readdirSync(root), [])
})

test('a data root that was moved back opens, and a stale line in /etc/fstab does not hold it up', async () => {
  await lab.lab('reboot', '1')
  rootDisk.moveBack()
  await lab.start(1)
  await untilRunning()
  await lab.lab('stop', '1')
  await setFstab(`UUID=1 ${root} ext4 nofail 0 2`)
  await lab.start(1)
  await untilRunning()
})

for (const [what, path, data] of [
  ['the volumes', 'volumes', 'db/_data'],
  ['one volume', 'volumes/db', '_data'],
  ["one volume's data", 'volumes/db/_data', ''],
] as const)
  test(`a task waits for the disk of ${what}, and is not offered an empty volume`, async () => {
    await lab.lab('reboot', '1')
    const disk = await new Disk('volumes', join(root, path)).install()
    const starts = disk.startsIn(data)
    await lab.start(1)
    await disk.untilStarts(data, starts + 1)
    await reboot()
    await untilNamed(disk)
    await eventually(
      'the task says why',
      WAIT_MS,
      async () =>
        /the disk at \S+ is not mounted/.exec(await lab.ok(1, 'service', 'ps', '--no-trunc', 'db')) ?? undefined,
    )
    assert.doesNotMatch((await lab.shoal(1, 'volume', 'status', 'db')).stdout, /--empty/)
    assert.match((await lab.docker(1, 'run', '-v', 'db:/data', 'busybox', 'true')).stderr, /is not mounted/)
    await disk.mount()
    await disk.untilStarts(data, starts + 2)
    await untilStatus(/^(?![^]*(critical|warning|pending):)Nodes/)
    assert.deepEqual(readdirSync(disk.point), [])
    await lab.lab('reboot', '1')
    disk.moveBack()
    await lab.start(1)
    await untilRunning()
  })

test('tasks and containers wait for the disk of a host path, until it comes or is given up', async () => {
  const disk = await new Disk('media', join(lab.folder, 'media')).install()
  for (const name of ['task', 'bound']) mkdirSync(join(disk.folder, name))
  await createService('top', `type=bind,src=${disk.point}`)
  await createService('below', `type=bind,src=${disk.point}/task`)
  const device = `volume-opt=type=none,volume-opt=o=bind,volume-opt=device=${disk.point}/bound`
  await createService('bound', `src=bound,${device}`)
  await lab.ok(
    1,
    'run',
    '-d',
    '--init',
    '--restart',
    'on-failure:1',
    '-v',
    `${disk.point}/plain:/data`,
    ...COUNT_STARTS,
  )
  const paths = ['', 'task', 'bound', 'plain']
  for (const path of paths) await disk.untilStarts(path, 1)

  await reboot()
  await untilNamed(disk)
  await eventually('each task says why', WAIT_MS, async () => {
    for (const name of ['top', 'below', 'bound'])
      assert.match(await lab.ok(1, 'service', 'ps', '--no-trunc', name), /is not mounted/)
    return true
  })
  await disk.mount()
  for (const path of paths) await disk.untilStarts(path, 2)
  assert.deepEqual(readdirSync(disk.point), [])

  await reboot()
  const [, record = ''] = /delete (\S+)\.$/m.exec(await untilNamed(disk)) ?? []
  rmSync(record)
  await eventually('a task starts afresh', WAIT_MS, async () => existsSync(join(disk.point, 'starts')) || undefined)
})
