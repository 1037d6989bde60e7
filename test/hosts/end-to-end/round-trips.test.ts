/** Daily commands ask for things together. A relay holds answers back, so a command that asks in turn never ends. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../support/lab-project.ts'
import { Lab, run } from '../../support/lab.ts'

let lab: Lab
let shop: LabProject

before(async () => {
  lab = await Lab.up('shoaltrips', 1)
  await lab.form(1, 1)
  shop = new LabProject(lab, 'shop')
  const built = { build: '.', init: true, command: ['sh', '-c', 'echo started; exec sleep 900'] }
  shop.save({ services: { web: built, worker: built, db: SLEEPER } })
  shop.save('FROM busybox\nCOPY . /app\n', 'Dockerfile')
  shop.save('private\nDockerfile\n', '.dockerignore')
  shop.save('', 'private')
  await shop.run('up')
})
after(async () => dispose(lab))

/** Runs a command, whose first `together` requests get no answer until all are sent. */
async function watch(words: string, together: number, status = 0) {
  const [requests, held] = [[] as string[], [] as (() => void)[]]
  let sent = ''
  await using relay = createServer({ allowHalfOpen: true }, client => {
    const daemon = connect({ path: lab.socket(1), allowHalfOpen: true })
    held.push(() => daemon.pipe(client))
    daemon.on('error', () => client.destroy())
    client.on('error', () => daemon.destroy()).pipe(daemon)
    client.on('data', (chunk: Buffer) => {
      sent += chunk.toString()
      requests.push(...(/^(?:GET|POST) (?:\/v[\d.]+)?([^ ?]+)/.exec(chunk.toString())?.slice(1) ?? []))
      if (requests.length >= together) for (const release of held.splice(0)) release()
    })
  })
  const path = join(lab.folder, 'relay.sock')
  await once(relay.listen(path), 'listening')
  const output = await shop.run(words, status, { DOCKER_HOST: `unix://${path}` })
  return { output, sent, later: requests.slice(together).sort() }
}

test('an unchanged up reads the cluster at once, and builds equal services once', async () => {
  const { output, sent, later } = await watch('up', 9)
  assert.match(output, /is up to date/)
  // Only an image without a digest, as that of db, costs the list of containers.
  const expected = [
    '/containers/json',
    '/grpc',
    '/session',
    '/shoal/stacks/shop/plan',
    '/swarm/builds',
    '/swarm/builds',
  ]
  assert.deepEqual(
    later.filter(path => path !== '/services' && path !== '/tasks'),
    expected,
  )
  assert.ok(!sent.includes('COPY . /app'), 'the daemon has asked for the Dockerfile')
  assert.equal(await shop.run('compose exec -T worker ls /app'), 'compose.yaml')
})

test('an image has the same inputs whether it is built alone or with an equal one', async () => {
  const inputsOf = async (words: string): Promise<string | undefined> =>
    /"Name":"shop_worker.*?"Inputs":"([^"]+)/.exec((await watch(words, 1)).sent)?.[1]
  assert.equal(await inputsOf('compose build worker'), (await inputsOf('compose build')) ?? 'none')
})

test('tasks are listed together with the names of their services and nodes', async () => {
  assert.deepEqual((await watch('stack ps shop', 3)).later, [])
})

test('stacks are listed together with previews', async () => {
  assert.deepEqual((await watch('stack ls', 2)).later, [])
})

test('logs need no request for each task', async () => {
  const { output, later } = await watch('compose logs', 1)
  assert.match(output, /shop_web\.1\.\w+@\S+ +\| started/)
  assert.deepEqual(
    later.filter(path => !path.endsWith('/logs')),
    ['/nodes', '/tasks'],
  )
})

test('compose exec finds its container in one round trip, and has the status of short and long commands', async () => {
  for (const script of ['exit 3', 'sleep 3; exit 3']) {
    const { sent, later } = await watch(`compose exec -T db sh -c '${script}'`, 2, 3)
    assert.ok(!later.includes('/tasks'))
    assert.match(sent, /json\?wait=true/)
  }
})

/** Runs a command with a stand-in for ssh, which `prefix` starts. */
function overSsh(words: readonly string[], prefix = 'exec') {
  const shoal = join(process.cwd(), 'deploy/bin/shoal')
  const dial = `#!/bin/sh\n${prefix} '${shoal}' -H unix://${lab.socket(1)} system dial-stdio\n`
  writeFileSync(join(lab.folder, 'ssh'), dial, { mode: 0o755 })
  return run(shoal, ['-H', 'ssh://h1', ...words], { env: { PATH: `${lab.folder}:${process.env['PATH']}` } })
}

test('a command over SSH ends although its output exceeds the buffer of a pipe', async () => {
  writeFileSync(join(lab.folder, 'large'), Buffer.alloc(400_000))
  await lab.ok(1, 'config', 'create', 'large', join(lab.folder, 'large'))
  const { status, stdout } = await overSsh(['config', 'inspect', 'large', 'large', 'large'])
  assert.deepEqual([status, (JSON.parse(stdout) as unknown[]).length], [0, 3])
})

test('exec fails if its output ends because ssh has failed or was killed', async () => {
  const id = await lab.ok(1, 'ps', '-q', '-f', 'name=shop_db')
  for (const end of ['exit 255', 'kill -9 $$']) {
    const { status, stderr } = await overSsh(['exec', id, 'echo', 'half a dump'], `trap '${end}' EXIT;`)
    assert.equal(status, 1)
    assert.match(stderr, /the ssh connection to h1 was lost/)
  }
})

test('ssh survives the ctrl-C that run forwards through it', async () => {
  assert.equal((await overSsh(['run', '--rm', 'busybox', 'true'], 'kill -INT $$; exec')).status, 0)
})
