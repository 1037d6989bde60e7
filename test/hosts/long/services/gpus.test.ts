/** Three managers: h1 leads and has no GPU, h2 and h3 have two fake cards each. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { writeFakeGpus } from '../../../support/fake-gpus.ts'
import { Lab } from '../../../support/lab.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'
import { eventually } from '../../../support/until.ts'

const LIMIT_MS = 90_000
const EACH_CARD_ONCE = ['h2 /dev/nvidia0', 'h2 /dev/nvidia1', 'h3 /dev/nvidia0', 'h3 /dev/nvidia1']
const SLEEPER = 'image: busybox, init: true, command: sleep 900'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalgpus', 1, { idleHosts: 2 })
  await Promise.all([2, 3].map(startWithCards))
  await lab.importBusybox([2, 3])
  await lab.form(3, 3)
})
after(async () => dispose(lab))

async function startWithCards(host: number): Promise<void> {
  const folder = join(lab.folder, `cdi${host}`)
  writeFakeGpus(folder, [`GPU-${host}a`, `GPU-${host}b`])
  await lab.start(host, '--cdi-spec-dir', folder)
}

async function deploy(services: string): Promise<void> {
  using project = new ProjectFolder({ 'compose.yaml': `services: {${services}}` })
  const file = join(project.path, 'compose.yaml')
  const { status, stderr } = await lab.shoal(3, 'stack', 'deploy', '--prune', '--resolve-image=never', '-c', file, 'ml')
  assert.equal(status, 0, stderr)
}

/** Waits until the running containers see exactly these cards. @returns the containers' ids */
async function untilCards(expected: readonly string[]): Promise<readonly string[]> {
  return eventually('the cards of the containers', LIMIT_MS, async () => {
    const seen = new Map<string, string>()
    for (const host of [1, 2, 3])
      for (const id of (await lab.ok(host, 'ps', '-q')).match(/\w+/g) ?? [])
        seen.set(id, `h${host} ${await lab.ok(host, 'exec', id, 'sh', '-c', 'echo /dev/nvidia*')}`)
    assert.deepEqual([...seen.values()].sort(), expected)
    return [...seen.keys()].sort()
  })
}

async function untilPrinted(pattern: RegExp, ...args: readonly string[]): Promise<void> {
  await eventually(args.join(' '), LIMIT_MS, async () => {
    assert.match((await lab.shoal(3, ...args)).stdout, pattern)
    return true
  })
}

test('four tasks get one card each and a fifth waits, also after a restart and under a new leader', async () => {
  await deploy(`a: {${SLEEPER}, gpus: [{count: 1}], deploy: {replicas: 2}},
    b: {${SLEEPER}, deploy: {resources: {reservations: {devices: [{driver: nvidia, count: 1, capabilities: [gpu]}]}}}}`)
  const create = (name: string, resource: string): Promise<string> =>
    lab.ok(
      3,
      ...`service create -d --no-resolve-image --init --name ${name}`.split(' '),
      '--generic-resource',
      resource,
      'busybox',
      'sleep',
      '900',
    )
  await create('fourth', 'NVIDIA-GPU=1')
  const containers = await untilCards(EACH_CARD_ONCE)
  await create('fifth', 'gpu=1')
  const checkUnchanged = async (): Promise<void> => {
    await untilPrinted(/Pending.*not enough free GPUs on 2 nodes/, 'service', 'ps', '--no-trunc', 'fifth')
    await untilPrinted(/GPUs: 1 wanted, 0 free/, 'task', 'why', 'fifth')
    assert.deepEqual(await untilCards(EACH_CARD_ONCE), containers)
  }
  await checkUnchanged()

  await lab.lab('stop', '2')
  await startWithCards(2)
  await checkUnchanged()

  await lab.lab('kill', '1')
  await untilPrinted(/h[23] .*Leader/, 'node', 'ls')
  await lab.start(1)
  await checkUnchanged()

  await lab.ok(3, 'service', 'rm', 'fourth')
  await untilPrinted(/fifth +replicated +1\/1/, 'service', 'ls')
  await untilCards(EACH_CARD_ONCE)
})

test('a start-first update without a free card stops each old task first', async () => {
  await lab.ok(3, 'service', 'update', '-d', '--force', '--update-order=start-first', '--update-monitor=1s', 'ml_a')
  await untilPrinted(/^completed/, 'service', 'inspect', '-f', '{{.UpdateStatus.State}}', 'ml_a')
  await untilCards(EACH_CARD_ONCE)
  await lab.ok(3, 'service', 'rm', 'fifth')
})

test('tasks that ask to share get the same card, and "all" takes the cards of one node', async () => {
  await deploy(`all: {${SLEEPER}, gpus: all, deploy: {placement: {constraints: [node.hostname==h3]}}},
    shared: {${SLEEPER}, gpus: [{device_ids: [GPU-2b], options: {shared: true}}], deploy: {replicas: 2}}`)
  await untilCards(['h2 /dev/nvidia1', 'h2 /dev/nvidia1', 'h3 /dev/nvidia0 /dev/nvidia1'])
})
