/** Images of a registry in a cluster with a node of 0.1.0, which neither shares layers nor fetches them ahead. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AppRegistry } from '../../support/app-registry.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

const LAYER_BYTES = 4 * 2 ** 20
const WAIT_MS = 90_000

for (const [role, older, downloads] of [
  ['worker', 3, 2],
  ['leader', 1, 3],
] as const)
  test(`an update beside an older ${role} waits for nothing, and downloads its image ${downloads} times`, async () => {
    const released = await releasedBuild(STICKY_VOLUMES)
    await using lab = await Lab.up('shoalmixedlayers', 0, { images: false, idleHosts: 3 })
    const flags = AppRegistry.flags(1)
    await Promise.all(
      [1, 2, 3].map(host => (host === older ? startBuild(lab, released, host, ...flags) : lab.start(host, ...flags))),
    )
    await lab.form(3, 1)
    await using registry = await AppRegistry.start(lab, 1)
    const runs = (tag: string): Promise<true> =>
      eventually(`version ${tag} runs everywhere`, WAIT_MS, async () => {
        const tasks = await lab.ok(1, 'service', 'ps', '--format', '{{.Image}} {{.CurrentState}}', 'app')
        return tasks.split(`app:${tag} Running`).length === 4 || undefined
      })
    const create = ['service', 'create', '-d', '--init', '--name', 'app', '--mode', 'global']
    await lab.ok(1, ...create, await registry.publish('1', 1))
    await runs('1')
    const before = registry.sent().blobBytes
    await lab.ok(1, 'service', 'update', '-d', '--image', await registry.publish('2', LAYER_BYTES), 'app')
    await runs('2')
    assert.equal(Math.floor((registry.sent().blobBytes - before) / LAYER_BYTES), downloads)
  })
