/** Commands in the first seconds of a leadership, while healthy nodes still look for the new leader. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { test } from 'node:test'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 60_000
const SURVIVORS = [2, 3, 4, 5]

test('placement, exec, logs and the doctor wait for the nodes that have lost their leader', async t => {
  await using lab = await Lab.up('shoalelection', 5)
  await lab.form(5, 3)
  const create = async (...flags: readonly string[]): Promise<string> =>
    lab.ok(
      2,
      'service',
      'create',
      '-q',
      '--init',
      '--no-resolve-image',
      ...flags,
      'busybox',
      'sh',
      '-c',
      'echo up; sleep 600',
    )
  await create('--name', 'old', '--mode', 'global')
  const follower = spawn('docker', ['-H', `unix://${lab.socket(2)}`, 'service', 'logs', '--follow', '--raw', 'old'])
  t.after(() => follower.kill())
  let followed = ''
  for (const stream of [follower.stdout, follower.stderr])
    stream.on('data', (chunk: Buffer) => (followed += String(chunk)))
  await eventually('the first lines', WAIT_MS, async () => followed === 'up\n'.repeat(5) || undefined)
  const containers = await Promise.all(SURVIVORS.map(host => lab.ok(host, 'ps', '-q')))
  assert.equal(await lab.ok(1, 'node', 'inspect', '-f', '{{.ManagerStatus.Leader}}', 'self'), 'true')

  await lab.lab('cut', '1')
  const info = lab.ok(2, 'info', '-f', '{{.Swarm.Nodes}} {{.Warnings}}')
  await eventually('a new leader takes a write', WAIT_MS, () => lab.ok(2, 'node', 'update', '--label-add', 'a=1', 'h2'))
  const [doctor, logs] = await Promise.all([
    lab.shoal(2, 'network', 'doctor'),
    lab.docker(2, 'service', 'logs', '--raw', 'old'),
    create('--name', 'new', '--replicas', '4'),
    ...containers.map(id => lab.ok(2, 'exec', id, 'true')),
  ])

  const nodes = await lab.ok(2, 'service', 'ps', '--format', '{{.Node}}', 'new')
  assert.deepEqual(nodes.split('\n').sort(), ['h2', 'h3', 'h4', 'h5'])
  assert.equal(logs.stdout, 'up\n'.repeat(4))
  assert.match(doctor.stdout, /^1 problem .*\n\n1\. h1: /)
  assert.match(await info, /^5 |The leader did not answer/)
  await lab.ok(3, 'exec', containers[1] ?? '', 'sh', '-c', 'echo later >/proc/1/fd/1')
  await eventually('a line after the election', WAIT_MS, async () => followed.includes('later') || undefined)
  assert.equal(followed, `${'up\n'.repeat(5)}later\n`)
})
