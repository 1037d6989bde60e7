/** `shoal up --preview` while two managers are upgraded from 0.1.0. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

const HOSTS = [1, 2]
const SOON_MS = 60_000
const NEEDS_UPGRADE = /previews need Shoal 0\.2\.0 or later on all managers: upgrade/
let lab: Lab
before(async () => {
  const released = await releasedBuild(STICKY_VOLUMES)
  lab = await Lab.up('shoaloldpreview', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(host => startBuild(lab, released, host)))
  await Promise.all([lab.form(2, 2), lab.importBusybox(HOSTS)])
  writeFileSync(file(), 'name: shop\nservices: {web: {image: busybox, command: sleep 900, init: true}}\n')
})
after(async () => dispose(lab))

const file = (): string => join(lab.folder, 'compose.yaml')

async function untilSaid(host: number, status: number, pattern: RegExp, ...args: readonly string[]): Promise<void> {
  await eventually(`${args.join(' ')} on h${host}`, SOON_MS, async () => {
    const output = await lab.shoal(host, ...args)
    assert.match(output.stdout + output.stderr, pattern)
    assert.equal(output.status, status, output.stderr)
    return true
  })
}

async function isRefused(): Promise<void> {
  for (const host of HOSTS) {
    await untilSaid(host, 1, NEEDS_UPGRADE, 'up', '-f', file(), '--preview', '1')
    await untilSaid(host, 0, /^NAME +SERVICES\n$/, 'stack', 'ls')
  }
}

async function upgrade(host: number): Promise<void> {
  await lab.lab('kill', String(host))
  await lab.start(host)
}

test('managers of 0.1.0 get no preview, which they would never remove', isRefused)

test('neither does a cluster with one such manager', async () => {
  await upgrade(1)
  await isRefused()
})

test('an upgraded manager can go back to 0.1.0 while the cluster uses nothing that needs 0.2.0', async () => {
  await upgrade(2)
  await untilSaid(1, 0, /^$/, 'token', 'ls', '-q')
  await lab.lab('kill', '2')
  await startBuild(lab, await releasedBuild(STICKY_VOLUMES), 2)
  await untilSaid(2, 0, /^\w+\n$/, 'network', 'create', '-d', 'overlay', 'written')
})

test('previews work once all managers are upgraded, and the first says that it ends the way back', async () => {
  await upgrade(2)
  // Only the first attempt that stores a preview gets the warning, so the cluster must have its leader.
  await untilSaid(1, 0, /^$/, 'token', 'ls', '-q')
  const said = /shop-1 is up[^]*WARNING: with this change, the cluster's managers need Shoal 0\.2\.0 or later/
  await untilSaid(1, 0, said, 'up', '-f', file(), '--preview', '1')
  assert.equal((await lab.shoal(2, 'token', 'create', 'ci', '--stack', 'shop')).stderr.includes('downgrade'), false)
  await untilSaid(2, 0, /shop-1 +1 +in 3 days/, 'stack', 'ls')
})
