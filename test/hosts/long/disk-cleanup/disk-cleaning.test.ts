/** A worker with a disk of 300 MB cleans it by itself, and takes only what can be had again and nothing needs. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import { AppRegistry } from '../../../support/app-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { SmallDisk } from '../../../support/small-disk.ts'
import { eventually } from '../../../support/until.ts'

const [MANAGER, WORKER] = [1, 2]
const WAIT_MS = 120_000
const MB = 1_000_000
const FLAGS = AppRegistry.flags(MANAGER)
const ON_WORKER = ['--constraint', 'node.hostname==h2', '--stop-grace-period', '0s']
let lab: Lab
let disk: SmallDisk
let registry: AppRegistry

before(async () => {
  lab = await Lab.up('shoalcleaning', 1, { idleHosts: 1, flags: FLAGS, images: false })
  disk = await SmallDisk.mount(lab, WORKER, 300)
  await lab.start(WORKER, ...FLAGS)
  await lab.importBusybox([WORKER])
  await lab.form(2, 1)
  // The containers of earlier tasks would keep their images.
  await lab.ok(MANAGER, 'swarm', 'update', '--task-history-limit', '1')
  registry = await AppRegistry.start(lab, MANAGER)
})
afterEach(async () => {
  await registry.resume()
  await disk.relieve()
})
after(async () => {
  await dispose(registry)
  await dispose(lab)
})

const worker = (...args: readonly string[]): Promise<string> => lab.ok(WORKER, ...args)
const has = async (image: string): Promise<boolean> => (await lab.docker(WORKER, 'inspect', image)).status === 0
const cleanings = (): number => lab.log(WORKER).split('cleaned the disk').length - 1

async function shoal(host: number, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.shoal(host, ...args)
  assert.equal(status, 0, stderr)
  return stdout.trim()
}

/** Waits until the service's only container is one of that version. @returns the id of its image */
async function untilRuns(service: string, tag: string): Promise<string> {
  return eventually(`${service} runs ${tag}`, WAIT_MS, async () => {
    const id = await worker('ps', '-aq', '-f', `name=^${service}\\.`)
    assert.match(id, /^\w+$/)
    const facts = await worker('inspect', '-f', '{{.Image}} {{.State.Status}} {{.Config.Image}}', id)
    return new RegExp(`^(\\S+) running \\S+:${tag}(@|$)`).exec(facts)?.[1]
  })
}

async function create(service: string, tag: string, bytes = MB): Promise<string> {
  await lab.ok(MANAGER, 'service', 'create', '-d', '--name', service, ...ON_WORKER, await registry.publish(tag, bytes))
  return untilRuns(service, tag)
}

async function update(service: string, tag: string, bytes = MB): Promise<string> {
  await lab.ok(MANAGER, 'service', 'update', '-d', '--image', await registry.publish(tag, bytes), service)
  return untilRuns(service, tag)
}

/** Until an update has completed, the version before it is the last good one, whose image stays for a rollback. */
async function untilUpdated(service: string): Promise<void> {
  await eventually(`the update of ${service} has completed`, WAIT_MS, async () => {
    const state = await lab.ok(MANAGER, 'service', 'inspect', '-f', '{{.UpdateStatus.State}}', service)
    return state === 'completed' || undefined
  })
}

async function remove(service: string): Promise<void> {
  await lab.ok(MANAGER, 'service', 'rm', service)
  await eventually(`${service} is gone`, WAIT_MS, async () =>
    (await worker('ps', '-aq', '-f', `name=^${service}\\.`)) === '' ? true : undefined,
  )
}

/** Leaves an image that was pulled for a task, and that no service needs. @returns its id */
async function leaveImage(tag: string, bytes = MB): Promise<string> {
  const id = await create(tag, tag, bytes)
  await remove(tag)
  return id
}

/** Each build has another file of a megabyte. @returns the image's id */
async function build(builder: 'classic' | 'buildkit', flags: readonly string[], command = 'true'): Promise<string> {
  const folder = join(lab.folder, 'context')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'data'), randomBytes(MB))
  writeFileSync(join(folder, 'Dockerfile'), `FROM busybox\nCOPY data /data\nRUN ${command}\n`)
  const args = ['build', '-q', ...flags, folder]
  return builder === 'classic' ? worker(...args) : shoal(WORKER, ...args)
}

async function cacheRecords(): Promise<number> {
  return Number(/^Build Cache (\d+)/m.exec(await worker('system', 'df', '--format', '{{.Type}} {{.TotalCount}}'))?.[1])
}

test('200 deployments never fill the disk, break no pull, and each cleaning says what it took', async () => {
  const since = String(Math.floor(Date.now() / 1000))
  const events = lab.spawnDocker(WORKER, 'events', '--since', since, '-f', 'type=daemon', '-f', 'event=clean')
  let told = ''
  events.stdout?.on('data', (chunk: Buffer) => (told += chunk.toString()))
  try {
    const first = await create('web', 'v0', 3 * MB)
    const version = await lab.ok(MANAGER, 'node', 'inspect', '-f', '{{.Version.Index}}', 'h2')
    let fullest = 0
    for (let count = 1; count < 200; count++) {
      await update('web', `v${count}`, 3 * MB)
      if (count === 1) await untilUpdated('web')
      fullest = Math.max(fullest, disk.use.percent)
    }
    assert.ok(fullest < 95, `${fullest} % were used`)
    assert.doesNotMatch(lab.log(WORKER), /cannot pull image|no space left|cannot clean/)
    assert.equal(await has(first), false)
    // The least recently used went first, and only as many as needed.
    assert.ok((await worker('images', '-q')).split('\n').length > 20)
    assert.equal(await lab.ok(MANAGER, 'node', 'inspect', '-f', '{{.Version.Index}}', 'h2'), version)
    assert.match(told, /daemon clean .*after=\d\d%, before=\d\d%, name=h2, task-images=10\.99\.0\.1:5000\/app@sha256:/)
    assert.match(lab.log(WORKER), /task-images.*cleaned the disk|cleaned the disk.*task-images/)
  } finally {
    events.kill()
  }
  await remove('web')
})

test('a pull that is larger than the free space succeeds if cleaning can make room', async () => {
  for (let count = 0; disk.use.percent < 62; count++) await leaveImage(`filler${count}`, 15 * MB)
  // With its download it takes 55 % of the disk.
  await create('large', 'large', 75 * MB)
  assert.doesNotMatch(await lab.ok(MANAGER, 'service', 'ps', '--no-trunc', 'large'), /Rejected|Failed/)
  await remove('large')
  await disk.press(90)
})

test('what users brought survives a full disk, and so do images of unknown origin and volumes', async () => {
  const unknown = await leaveImage('unknown')
  // As an earlier version leaves its images.
  await lab.lab('stop', String(WORKER))
  rmSync(join(disk.folder, 'images/marks'), { recursive: true })
  await lab.start(WORKER, ...FLAGS)
  const [pulledToo, tagged, loaded] = [await leaveImage('both'), await leaveImage('tagged'), await leaveImage('loaded')]
  await worker('pull', '10.99.0.1:5000/app:both')
  await worker('tag', tagged, 'mine')
  await worker('save', '-o', join(lab.folder, 'saved.tar'), loaded)
  await worker('load', '-i', join(lab.folder, 'saved.tar'))
  const byHand = await registry.publish('by-hand', MB)
  await worker('pull', byHand)
  await lab.ok(MANAGER, 'service', 'create', '-d', '--name', 'later', ...ON_WORKER, byHand)
  await untilRuns('later', 'by-hand')
  await remove('later')
  await worker('run', '--name', 'writer', '-v', 'kept:/kept', 'busybox', 'sh', '-c', 'echo data | tee /kept/a /b')
  const committed = await worker('commit', 'writer')
  await worker('rm', 'writer')
  const [built, gone] = [[] as string[], [await leaveImage('spare')]]
  for (const builder of ['classic', 'buildkit'] as const) {
    gone.push(await build(builder, ['-t', builder]))
    built.push(await build(builder, ['-t', builder, '-t', `${builder}:1`]), await build(builder, ['-t', builder]))
    built.push(await build(builder, []))
  }
  // The marks are read from the disk.
  await lab.lab('kill', String(WORKER))
  await lab.start(WORKER, ...FLAGS)
  await disk.press(99, /gets no new tasks/)
  await eventually('the spare images are gone', WAIT_MS, async () => {
    for (const image of gone) assert.equal(await has(image), false, image)
    return true
  })
  await disk.relieve()
  for (const image of ['busybox', unknown, pulledToo, tagged, loaded, byHand, committed, ...built])
    assert.equal(await worker('run', '--rm', '--pull=never', '-v', 'kept:/kept', image, 'cat', '/kept/a'), 'data')
})

test('a service and a stack roll back after a cleaning while the registry is down', async () => {
  const forgotten = await create('api', 'a1')
  await update('api', 'a2')
  await untilUpdated('api')
  await update('api', 'a3')
  const file = join(lab.folder, 'stack.yaml')
  for (const tag of ['s1', 's2', 's3']) {
    const deploy = { placement: { constraints: ['node.hostname==h2'] } }
    const web = { image: await registry.publish(tag, MB), stop_grace_period: '0s', network_mode: 'none', deploy }
    writeFileSync(file, JSON.stringify({ services: { web } }))
    await shoal(MANAGER, 'stack', 'deploy', '--detach', '-c', file, 'shop')
    await untilRuns('shop_web', tag)
  }
  await disk.press(90)
  assert.equal(await has(forgotten), false)
  await registry.stop()
  await lab.ok(MANAGER, 'service', 'rollback', '-d', 'api')
  await untilRuns('api', 'a2')
  await shoal(MANAGER, 'stack', 'rollback', '--detach', 'shop', '1')
  await untilRuns('shop_web', 's1')
})

test('without a leader no image goes; when it is back, the spare one does', async () => {
  const spare = await leaveImage('orphan')
  await lab.lab('kill', String(MANAGER))
  await disk.press(85)
  assert.match(lab.log(WORKER), /no image is cleaned: the leader did not say/)
  assert.equal(await has(spare), true)
  await lab.start(MANAGER, ...FLAGS)
  await disk.fillTo(92)
  await eventually('the image is gone', WAIT_MS, async () => !(await has(spare)) || undefined)
})

test('a running build keeps what it uses', async () => {
  const base = await leaveImage('base')
  const folder = join(lab.folder, 'slow')
  mkdirSync(folder)
  const wait = 'RUN touch /waiting; until [ -e /go ]; do sleep 0.2; done'
  writeFileSync(join(folder, 'Dockerfile'), `FROM ${base}\nRUN echo one >/one\n${wait}\nRUN cat /one /data >/both\n`)
  const building = worker('build', '-q', folder)
  const go = await eventually('the build waits', WAIT_MS, async () => {
    const id = await worker('ps', '-q', '-f', 'name=^build-')
    await worker('exec', id, 'test', '-e', '/waiting')
    return ['exec', '-d', id, 'touch', '/go']
  })
  await disk.press(90)
  await worker(...go)
  assert.equal(await worker('run', '--rm', await building, 'head', '-c', '3', '/both'), 'one')
})

test('a disk that others have filled does not cost the build cache again and again', async () => {
  await build('buildkit', ['-t', 'steady'])
  await disk.press(84)
  const before = cleanings()
  await build('buildkit', ['-t', 'steady'])
  const records = await cacheRecords()
  assert.ok(records > 0)
  // Its removal shows that the daemon has looked again.
  const spare = await leaveImage('witness')
  await eventually('the next cleaning', WAIT_MS, async () => !(await has(spare)) || undefined)
  assert.equal(await cacheRecords(), records)
  assert.ok(cleanings() <= before + 2)
})

test('a shortage of inodes is cleaned as one of bytes', async () => {
  const many = 'mkdir /many && cd /many && seq 6500 | xargs touch'
  const replaced = await build('classic', ['-t', 'many'], many)
  await build('classic', ['-t', 'many'], many)
  // The shortage comes after the builds. A cleaning during the second could not take the first one's image yet.
  for (let count = 0; disk.use.inodesPercent < 85; count++) writeFileSync(join(disk.folder, `inode${count}`), '')
  await eventually('inodes are free', WAIT_MS, async () => {
    assert.equal(await has(replaced), false)
    return disk.use.inodesPercent < 70 || undefined
  })
  assert.ok(disk.use.bytesPercent < 70)
  assert.equal(await has('many'), true)
})
