/** A server that 0.5.0 has set up with three disks, none in /etc/fstab, loses its power after the upgrade. */
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_5 } from './released-build.ts'

const WAIT_MS = 120_000
const PRESENT = resolve('.')
const COUNTS_STARTS = {
  ...{ image: 'busybox', pull_policy: 'never', init: true, stop_grace_period: '1s' },
  command: ['sh', '-c', 'echo >>/data/starts; exec sleep 900'],
  deploy: { restart_policy: { condition: 'on-failure', max_attempts: 1, delay: '100ms' } },
}

test('disks that were in use at the upgrade are awaited, and reboots use no attempt', async () => {
  const released = await releasedBuild(VERSION_0_5)
  await using lab = await Lab.up('shoalolddisks', 0, { idleHosts: 1, images: false })
  const [root, media] = [join(lab.folder, 'h1/data'), join(lab.folder, 'media')]
  const points = { root, volumes: join(root, 'volumes'), media }
  const diskOf = (name: string): string => join(lab.folder, `${name}-disk`)
  const mount = async (name: keyof typeof points): Promise<void> => {
    const script = 'mkdir -p "$0" "$1" && mount --bind "$0" "$1"'
    assert.equal((await lab.lab('exec', '1', 'sh', '-c', script, diskOf(name), points[name])).status, 0)
  }
  const mountAll = async (): Promise<void> => {
    for (const name of ['root', 'volumes', 'media'] as const) await mount(name)
  }
  const untilStarts = async (count: number): Promise<void> => {
    const folders = [join(diskOf('volumes'), 'app_data/_data'), diskOf('media')]
    await eventually(`start ${count}`, WAIT_MS, async () => {
      for (const folder of folders) assert.equal(readFileSync(join(folder, 'starts')).length, count)
      for (const name of ['app_db', 'app_web']) assert.match(await lab.ok(1, 'service', 'ps', name), /Running +Running/)
      return true
    })
  }
  const untilNamed = async (point: string): Promise<void> => {
    const isNamed = async (): Promise<true | undefined> =>
      (await lab.shoal(1, 'status')).stdout.includes(`disk at ${point} is not mounted`) || undefined
    await eventually(`status names ${point}`, WAIT_MS, isNamed)
  }
  const replaceDaemon = async (build: string): Promise<void> => {
    await lab.lab('stop', '1')
    await lab.lab('kill', '1')
    await startBuild(lab, build, 1)
  }

  await mountAll()
  await startBuild(lab, released, 1)
  await Promise.all([lab.form(1, 1), lab.importBusybox([1])])
  const file = join(lab.folder, 'app/compose.yaml')
  const services = {
    db: { ...COUNTS_STARTS, volumes: ['data:/data'] },
    web: { ...COUNTS_STARTS, volumes: [`${media}:/data`] },
  }
  mkdirSync(join(lab.folder, 'app'))
  writeFileSync(file, JSON.stringify({ services, volumes: { data: {} } }))
  const up = await run(join(released, 'deploy/bin/shoal'), ['-H', `unix://${lab.socket(1)}`, 'up', '-f', file])
  assert.equal(up.status, 0, up.stdout + up.stderr)
  await replaceDaemon(PRESENT)
  await untilStarts(1)

  await lab.lab('reboot', '1')
  await lab.start(1)
  await untilNamed(root)
  await mount('root')
  await untilNamed(points.volumes)
  await untilNamed(media)
  for (const folder of [root, join(diskOf('root'), 'volumes'), media]) assert.deepEqual(readdirSync(folder), [])
  await mount('volumes')
  await mount('media')
  await untilStarts(2)

  for (const count of [3, 4]) {
    await lab.lab('reboot', '1')
    await mountAll()
    await lab.start(1)
    await untilStarts(count)
  }
  await replaceDaemon(released)
  await untilStarts(4)
})
