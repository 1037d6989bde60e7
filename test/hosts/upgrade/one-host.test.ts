/** A host of the released build with one of everything on it, under the present build and back again. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { differences, inspectAll, type Inspected } from './inspected.ts'
import { releasedBuild, startBuild } from './released-build.ts'
import { letLeave, storeCluster, storeContainers } from './stored-objects.ts'

const SOON_MS = 30_000
let lab: Lab
let released: string
/** Of the containers that run all the time. */
const pids = async (): Promise<string> =>
  lab.ok(1, 'inspect', '-f', '{{.Name}} {{.State.Pid}} {{.State.StartedAt}}', 'paused', 'guest', 'terminal', 'removed')
const tasks = async (service: string): Promise<string> =>
  lab.ok(1, 'service', 'ps', '--no-trunc', '--filter', 'desired-state=running', '--format', '{{.ID}}', service)
/** Everything, once tasks that were replaced have ended. */
const settled = async (): Promise<Inspected> => {
  let last = await inspectAll(lab, 1)
  return eventually(
    'nothing changes any more',
    SOON_MS,
    async () => {
      const now = await inspectAll(lab, 1)
      const stopped = await lab.ok(1, 'node', 'ps', '-f', 'desired-state=shutdown', '--format', '{{.CurrentState}}')
      const isSettled = !/^Running/m.test(stopped) && differences(last, now).length === 0
      last = now
      return isSettled ? now : undefined
    },
    2000,
  )
}
/** The program of this host's manager. */
const manager = (): string => readFileSync(`/proc/${lab.pid(1, 'manager')}/cmdline`, 'utf8')

before(async () => {
  released = await releasedBuild()
  lab = await Lab.up('shoalupgrade', 0, { idleHosts: 1, images: false })
  await startBuild(lab, released, 1)
  await lab.importBusybox([1])
  await storeContainers(lab)
  await storeCluster(lab)
})
after(async () => {
  await dispose(lab)
})

test('an upgraded host shows all objects as the released build stored them', async () => {
  const stored = await settled()
  const [ranBefore, tasksBefore] = [await pids(), await tasks('web')]
  await lab.lab('stop', '1')
  letLeave(lab)
  await lab.start(1)
  const leaving = await lab.ok(1, 'inspect', '-f', '{{.Id}}', 'leaving')
  assert.deepEqual(differences(stored, await inspectAll(lab, 1), [`container.${leaving}`]), [])
  assert.equal(await pids(), ranBefore)
  assert.equal(await tasks('web'), tasksBefore)
  assert(manager().includes(process.cwd()), manager())
})

test('containers of the released build have their logs, and take exec, attach, stats and stop', async () => {
  const ok = async (command: string, ...more: readonly string[]): Promise<string> =>
    lab.ok(1, ...command.split(' '), ...more)
  // While the daemon was away, and after it.
  const lines = (await ok('logs counter')).split('\n')
  assert.deepEqual(
    lines,
    Array.from(lines, (_, i) => `line ${i + 1}`),
  )
  await eventually('more lines', SOON_MS, async () =>
    (await ok('logs counter')).split('\n').length > lines.length ? true : undefined,
  )
  assert.match(await ok('exec counter cat /data/count'), /^\d+$/)
  assert.match(
    await ok('stats --no-stream --format', '{{.Name}} {{.MemUsage}} {{.PIDs}}', 'counter'),
    /^counter .* \/ 64MiB [1-9]/,
  )
  const attached = await lab.dockerWith({ input: 'you\n' }, 1, 'attach', 'listener')
  assert.deepEqual([attached.status, attached.stdout], [4, 'heard you\n'])
  assert.equal(await ok('logs leaving'), 'left')
  assert.equal(await ok('inspect -f {{.State.ExitCode}} leaving'), '9')
  await ok('stop counter')
  assert.equal(await ok('inspect -f {{.State.ExitCode}} counter'), '7')
  await ok('start counter')
  await ok('unpause paused')
  assert.match(await ok('start -a created'), /^uid=1000 gid=1000/)
  assert.equal(await ok('start -a stopped').catch(() => 'ended'), 'ended')
  assert.equal(await ok('logs stopped'), 'said\nsaid')
  await ok('stop removed')
  await eventually('removed is removed', SOON_MS, async () =>
    (await lab.docker(1, 'inspect', 'removed')).status === 0 ? undefined : true,
  )
  const again = await ok('build -q', `${lab.folder}/shared`)
  assert(!again.includes(await ok('images -q built')), 'the cache of other rules gives no hit')
  assert.equal(await ok('build -q', `${lab.folder}/shared`), again)
})

test('services of the released build go on after an upgrade, and can be updated', async () => {
  assert.equal(await lab.fetch(1, 8080), 'hiddenshown')
  const before = await tasks('web')
  await lab.ok(1, 'service', 'update', '--detach=false', '--env-add', 'ROUND=2', '--replicas', '3', 'web')
  const updated = await tasks('web')
  assert.equal(updated.split('\n').length, 3)
  assert(before.split('\n').every(id => !updated.includes(id)))
  assert.equal(await eventually('the page', SOON_MS, async () => lab.fetch(1, 8080)), 'hiddenshown')
  assert.equal(
    await lab.ok(1, 'run', '--rm', '--network', 'mesh', 'busybox', 'wget', '-qO-', 'http://web/'),
    'hiddenshown',
  )
  await lab.ok(1, 'service', 'scale', 'job=3')
})

test('a downgraded daemon keeps the newer manager, and everything as it is', async () => {
  await lab.ok(
    1,
    'run',
    '-d',
    '--name',
    'newer',
    '--health-cmd',
    'true',
    '--health-interval',
    '1s',
    '-v',
    'newer:/data',
    '-p',
    '8082:80',
    'busybox',
    'sleep',
    '10000',
  )
  await lab.ok(1, 'network', 'create', 'newer')
  await lab.ok(
    1,
    'service',
    'create',
    '--name',
    'newer',
    '--health-cmd',
    'true',
    '--health-interval',
    '1s',
    '--secret',
    'word',
    '--network',
    'mesh',
    'busybox',
    'sleep',
    '10000',
  )
  const newer = await settled()
  await lab.lab('stop', '1')
  await startBuild(lab, released, 1)
  assert.deepEqual(differences(newer, await inspectAll(lab, 1)), [])
  assert(manager().includes(process.cwd()), manager())
  await lab.ok(1, 'service', 'update', '--detach=false', '--env-add', 'ROUND=3', 'web')
  assert.equal(await lab.ok(1, 'exec', 'newer', 'echo', 'here'), 'here')
})

test('a downgraded manager opens the state of the present build', async () => {
  const newer = await settled()
  process.kill(lab.pid(1, 'manager'))
  await eventually('the released manager leads', SOON_MS, async () =>
    manager().includes(released) && /Ready.*Leader/.test(await lab.ok(1, 'node', 'ls')) ? true : undefined,
  )
  assert.deepEqual(differences(newer, await inspectAll(lab, 1)), [])
  await lab.ok(1, 'service', 'update', '--detach=false', '--env-add', 'ROUND=4', 'web')
  assert.equal(await eventually('the page', SOON_MS, async () => lab.fetch(1, 8080)), 'hiddenshown')
})
