/** What scripts and programs send that the stock CLI does not, and slips of operators. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 60_000

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalclienthabits', 1)
  await lab.form(1, 1)
})
after(async () => {
  await dispose(lab)
})

test('a build takes "null" for no credentials, as programs in Go send it', async () => {
  const context = join(lab.folder, 'context.tar')
  writeFileSync(join(lab.folder, 'Dockerfile'), 'FROM busybox\nRUN echo built >/mark\n')
  await run('tar', ['-C', lab.folder, '-cf', context, 'Dockerfile'])
  const { status, stderr } = await run('curl', [
    ...['-sS', '--fail', '--unix-socket', lab.socket(1), '--data-binary', `@${context}`],
    ...['-H', 'Content-Type: application/x-tar', '-H', `X-Registry-Config: ${btoa('null')}`],
    'http://d/v1.41/build?t=built',
  ])
  assert.equal(status, 0, stderr)
  assert.equal(await lab.ok(1, 'run', '--rm', 'built', 'cat', '/mark'), 'built')
})

test('a quiet load has stored the image when its answer begins, so a client may leave that unread', async () => {
  const file = join(lab.folder, 'image.tar')
  await lab.ok(1, 'tag', 'busybox', 'loaded')
  await lab.ok(1, 'save', '-o', file, 'loaded')
  await lab.ok(1, 'rmi', 'loaded')
  const archive = readFileSync(file)
  const socket = connect(lab.socket(1))
  socket.write(`POST /v1.41/images/load?quiet=1 HTTP/1.1\r\nHost: d\r\nContent-Length: ${archive.length}\r\n\r\n`)
  socket.write(archive)
  await once(socket, 'data')
  socket.destroy()
  assert.equal(await lab.ok(1, 'images', '--format', '{{.Repository}}', 'loaded'), 'loaded')
})

test("the name of a local network means that one, though an overlay's id begins with it", async () => {
  const overlay = await lab.ok(1, 'network', 'create', '-d', 'overlay', 'shared')
  const name = overlay.slice(0, 2)
  await lab.ok(1, 'network', 'create', name)
  assert.equal(await lab.ok(1, 'network', 'inspect', '--format', '{{.Name}}', name), name)
  await lab.ok(1, 'network', 'rm', name)
  assert.equal(await lab.ok(1, 'network', 'inspect', '--format', '{{.Id}}', 'shared'), overlay)
})

test('containers and tasks are found by their host names', async () => {
  await lab.ok(1, 'network', 'create', 'local')
  await lab.ok(1, 'run', '-d', '--init', '--network', 'local', '--hostname', 'rabbit', 'busybox', 'sleep', '600')
  await lab.ok(1, 'run', '--rm', '--network', 'local', 'busybox', 'ping', '-c1', '-W30', 'rabbit')
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', 'peers')
  await lab.ok(
    1,
    ...['service', 'create', '-d', '--init', '--no-resolve-image', '--name', 'queue', '--network', 'peers'],
    ...['--hostname', 'member-{{.Task.Slot}}', '--replicas', '2', 'busybox', 'sleep', '600'],
  )
  for (const name of ['member-1', 'member-2'])
    await eventually(`${name} answers`, WAIT_MS, async () =>
      lab.ok(1, 'run', '--rm', '--network', 'peers', 'busybox', 'ping', '-c1', '-W5', name),
    )
})

test('swarm restore names a file that does not exist', async () => {
  const passphrase = join(lab.folder, 'passphrase')
  writeFileSync(passphrase, 'a long passphrase\n')
  const { status, stderr } = await lab.shoal(1, 'swarm', 'restore', '--passphrase-file', passphrase, 'clutser.backup')
  assert.equal(status, 1)
  assert.match(stderr, /clutser\.backup/)
})
