/** Cgroups, memory and mounts of containers that 0.2.0 started, on a host that dockerd has left. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { MEMORY_FILES } from '../../../agent/engine/step/memory-budget.ts'
import { LinuxCgroups } from '../../../agent/kernel/linux/linux-cgroups.ts'
import { VERSION } from '../../../src/base/version.ts'
import { DOCKER_RELEASE } from '../../../src/http/server/api-version.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, STICKY_VOLUMES, VERSION_0_2 } from './released-build.ts'

const LAB = 'shoalresources'
const CGROUP = `/${LAB}-lab/h1`
const LIMIT_BYTES = 100 * 2 ** 20
const WAIT_MS = 90_000
const CREATE = 'service create -d --no-resolve-image --stop-signal KILL --name'
/** Gives the host's mount namespace its own /var/lib, with a volume of dockerd, and no socket of a dockerd. */
const LEAVE_OLD_COPY = `cd "$1"; mkdir lib; mount -t tmpfs none lib
  mkdir -p lib/${LAB}-lab lib/docker/volumes/db/_data; echo old >lib/docker/volumes/db/_data/row
  mount --bind . lib/${LAB}-lab; mount --move lib /var/lib
  [ ! -S /run/docker.sock ] || mount --bind /dev/null /run/docker.sock`

const cgroups = new LinuxCgroups()
let lab: Lab
let running: string
const docker = async (words: string, ...more: readonly string[]): Promise<string> =>
  lab.ok(1, ...words.split(' '), ...more)
const warnings = async (): Promise<string> => docker('info -f {{.Warnings}}')
const shows = async (words: string, pattern: RegExp): Promise<unknown> =>
  eventually(`${words} shows ${pattern}`, WAIT_MS, async () => pattern.exec(await docker(words)) ?? undefined, 500)
const configFile = (): string => join(lab.folder, 'daemon.json')
const limit = (): number => Number(cgroups.read(CGROUP, 'memory', MEMORY_FILES[cgroups.version].limit))

before(async () => {
  const released = await releasedBuild(VERSION_0_2)
  lab = await Lab.up(LAB, 0, { idleHosts: 1, images: false })
  const left = await lab.lab('exec', '1', 'sh', '-ec', LEAVE_OLD_COPY, 'sh', lab.folder)
  assert.equal(left.status, 0, left.stderr)
  await startBuild(lab, released, 1)
  await lab.importBusybox([1])
  await lab.form(1, 1)
  await docker('run -d --name db -v db:/db --shm-size 200m busybox sleep 999')
  await docker('exec db sh -c', 'echo new >/db/row; dd if=/dev/zero of=/dev/shm/held bs=1M count=150')
  await docker('run -d --name backup -v /var/lib/docker/volumes:/volumes busybox sleep 999')
  await docker('volume create -o type=none -o o=bind -o device=/var/lib/docker/volumes/db/_data rows')
  await docker('run -d --name dump -v rows:/rows busybox sleep 999')
  await docker(`${CREATE} early --reserve-memory 200m busybox sleep 999`)
  await shows('service ps early', /Running +Running/)
  running = await docker('ps -q')
  await lab.lab('stop', '1')
  writeFileSync(configFile(), JSON.stringify({ 'reserved-memory': totalmem() - LIMIT_BYTES }))
  await lab.start(1, '--config-file', configFile())
})
after(async () => {
  await dispose(lab)
})

test('a memory reserve keeps new tasks away, and its limit waits until the running containers fit', async () => {
  assert.match(await warnings(), /reserved-memory is not in effect: it waits until containers use less than 90MiB/)
  await docker('exec db rm /dev/shm/held')
  await eventually('the limit is set', WAIT_MS, async () => limit() === LIMIT_BYTES || undefined)
  await shows('node ls', new RegExp(`Ready.*${VERSION}`))
  await docker(`${CREATE} late --reserve-memory 50m busybox sleep 999`)
  await shows('service ps --no-trunc late', /insufficient resources/)
  assert.equal(await docker('ps -q'), running)
  assert.doesNotMatch(await warnings(), /reserved-memory/)
})

test('a reload removes the reserve, and the waiting task starts', async () => {
  writeFileSync(configFile(), JSON.stringify({ 'reserved-memory': 0 }))
  process.kill(lab.pid(1, 'daemon'), 'SIGHUP')
  await eventually('the limit is gone', WAIT_MS, async () => limit() !== LIMIT_BYTES || undefined)
  await shows('service ps late', /Running +Running/)
})

test('a container keeps its cgroup until its next start', async () => {
  const id = await docker('inspect -f {{.Id}} db')
  const pid = async (): Promise<number> => Number(await docker('inspect -f {{.State.Pid}} db'))
  for (const words of ['pause db', 'unpause db', 'update --pids-limit 77 db']) await docker(words)
  assert.deepEqual(cgroups.pids(`${CGROUP}/${id}`), [await pid()])
  assert.equal(cgroups.read(`${CGROUP}/${id}`, 'pids', 'pids.max'), '77\n')
  assert.equal(readFileSync(join(lab.folder, 'h1/data/image/overlay2/layerdb/mounts', id, 'mount-id'), 'utf8'), id)
  await docker('restart -t 0 db')
  assert.deepEqual(cgroups.pids(`${CGROUP}/docker-${id}`), [await pid()])
  assert.ok(!existsSync(cgroups.filePath(`${CGROUP}/${id}`, 'pids', 'pids.max')))
})

test("a container with dockerd's old volumes is named, and sees the current ones after a restart", async () => {
  assert.equal(await docker('exec backup cat /volumes/db/_data/row'), 'old')
  assert.match(await warnings(), /Container backup still sees dockerd's old files in \/var\/lib\/docker\/volumes/)
  assert.match(await warnings(), /Container dump still sees dockerd's old files in \S+db\/_data/)
  await docker('restart -t 0 backup dump')
  assert.equal(await docker('exec dump cat /rows/row'), 'new')
  assert.equal(await docker('exec backup cat /volumes/db/_data/row'), 'new')
  assert.doesNotMatch(await warnings(), /still sees/)
})

test("released command lines recognize a daemon that reports Docker's version", async () => {
  const file = join(lab.folder, 'stack.yaml')
  writeFileSync(file, 'services: { app: { image: busybox, deploy: { replicas: 0 } } }')
  for (const release of [STICKY_VOLUMES, VERSION_0_2]) {
    const program = join(await releasedBuild(release), 'deploy/bin/shoal')
    const shoal = async (words: string): Promise<string> => {
      const { status, stdout, stderr } = await run(program, ['-H', `unix://${lab.socket(1)}`, ...words.split(' ')])
      assert.equal(status, 0, stderr)
      return stdout
    }
    assert.match(
      await shoal('version'),
      new RegExp(`Engine:\\s+Version: +${DOCKER_RELEASE}[^]*Shoal:\\s+Version: +${VERSION}`),
    )
    await shoal(`stack deploy --detach --resolve-image never -c ${file} s${release}`)
    assert.match(await shoal(`stack history s${release}`), /^1\b/m)
  }
})
