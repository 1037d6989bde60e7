/** Pushed images in a cluster whose other host is of the released build. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ApiClient } from '../../../src/client/api-client.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab, type Output } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild } from './released-build.ts'

const [PRESENT, RELEASED] = [1, 2]
const SOON_MS = 60_000
let lab: Lab

before(async () => {
  const released = await releasedBuild()
  lab = await Lab.up('shoalmixedpush', 1, { idleHosts: 1 })
  await startBuild(lab, released, RELEASED)
  await lab.form(2, 1)
})
after(async () => dispose(lab))

async function untilPush(what: string, stderr: RegExp): Promise<Output> {
  return eventually(what, SOON_MS, async () => {
    const output = await lab.shoal(PRESENT, 'machine', 'push', '--to', 'default', 'busybox')
    return stderr.test(output.stderr) ? output : undefined
  })
}

test('a push warns of an older worker', async () => {
  const { status } = await untilPush('the worker is named', /cannot fetch pushed images until .*: h2/)
  assert.equal(status, 0)
})

test('with an older worker, stack deploy --build still goes by the registry', async () => {
  const service = { image: '127.0.0.1:5001/built', build: { dockerfile_inline: 'FROM busybox\nLABEL built=1' } }
  const file = join(lab.folder, 'compose.yaml')
  writeFileSync(file, JSON.stringify({ services: { web: service } }))
  const { status, stdout, stderr } = await lab.shoal(PRESENT, 'stack', 'deploy', '--build', '-c', file, 'site')
  assert.notEqual(status, 0)
  assert.match(stdout + stderr, /Building image 127\.0\.0\.1:5001\/built[^]*connection refused/)
  assert.doesNotMatch((await lab.shoal(PRESENT, 'machine', 'images', '--to', 'default')).stdout, /built/)
})

test('an older manager takes a state with pushed images, and further pushes are refused', async () => {
  await lab.ok(PRESENT, 'node', 'promote', 'h2')
  await eventually('it is a manager', SOON_MS, async () =>
    (await lab.docker(RELEASED, 'node', 'ls')).stdout.includes('Reachable') ? true : undefined,
  )
  assert.equal((await untilPush('the manager is named', /upgrade h2 first/)).status, 1)
  const api = new ApiClient({ kind: 'unix', path: lab.socket(PRESENT) })
  await assert.rejects(api.get('/swarm/builders'), /need Shoal 0\.2\.0 or later on all managers; upgrade h2 first/)
})

test('under an older leader, tasks still get their images from registries', async () => {
  // Refused while the new manager is still a learner.
  await eventually('the demotion', SOON_MS, async () => lab.ok(PRESENT, 'node', 'demote', 'h1'))
  await eventually('the older manager leads', SOON_MS, async () => {
    const { stdout } = await lab.docker(RELEASED, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
    return stdout.includes('h2 Leader') ? true : undefined
  })
  const service = ['--name', 'web', '--no-resolve-image', '--constraint', 'node.hostname==h1', '127.0.0.1:5000/app']
  await lab.ok(RELEASED, 'service', 'create', '-d', ...service)
  await eventually('the registry is asked', SOON_MS, async () =>
    /registry-unreachable.*127\.0\.0\.1:5000/.test(lab.log(PRESENT)) ? true : undefined,
  )
})
