/** The container of a task, used by the stock docker CLI from managers that do not run it. */
import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { Terminal } from '../../../support/terminal.ts'
import { eventually } from '../../../support/until.ts'

const [LEADER, FOLLOWER, WORKER] = [1, 2, 3]
const MANAGERS = [LEADER, FOLLOWER]
const LARGE_BYTES = 32 * 1024 * 1024
let lab: Lab
/** Of the one task of the service "web". */
let id = ''
let name = ''

before(async () => {
  lab = await Lab.up('shoalanywhere', 3)
  await lab.form(3, 2)
  await lab.ok(
    LEADER,
    ...['service', 'create', '-d', '--name', 'web', '--constraint', 'node.hostname==h3', '--stop-grace-period', '1s'],
    ...['--restart-delay', '100ms', '--publish', 'mode=host,target=80,published=8080', 'busybox'],
    ...['sh', '-c', 'trap "echo bye; exit 3" TERM; echo began; while :; do sleep 0.2; echo tick; done'],
  )
  await untilRunning()
})
after(async () => dispose(lab))

async function untilRunning(): Promise<void> {
  await eventually('the task runs', 20_000, async () => {
    const state = await lab.ok(
      FOLLOWER,
      'service',
      'ps',
      '-f',
      'desired-state=running',
      '--format',
      '{{.CurrentState}}',
      'web',
    )
    return state.startsWith('Running') ? true : undefined
  })
  ;[id = '', name = ''] = (await lab.ok(WORKER, 'ps', '--no-trunc', '--format', '{{.ID}} {{.Names}}')).split(' ')
}

test("docker exec on any manager finds a task's container by id, name or slot", async () => {
  for (const host of MANAGERS) {
    for (const ref of [id, id.slice(0, 7), name, name.slice(0, -20), 'web.1']) {
      const { status, stdout, stderr } = await lab.docker(
        host,
        'exec',
        ref,
        'sh',
        '-c',
        'hostname; echo no >&2; exit 7',
      )
      assert.deepEqual([status, stdout.trim(), stderr.trim()], [7, id.slice(0, 12), 'no'], ref)
    }
  }
  const as = ['exec', '-u', '1000', '-w', '/tmp', '-e', 'A=b', '--privileged', 'web.1']
  assert.equal(await lab.ok(FOLLOWER, ...as, 'sh', '-c', 'id -u; pwd; echo $A'), '1000\n/tmp\nb')
  await lab.ok(FOLLOWER, 'exec', '-d', 'web.1', 'touch', '/made')
  await eventually('the detached command has run', 10_000, async () =>
    (await lab.docker(LEADER, 'exec', 'web.1', 'test', '-e', '/made')).status === 0 ? true : undefined,
  )
  const missing = await lab.docker(FOLLOWER, 'exec', 'web.1', 'nope')
  assert.match(`${missing.status} ${missing.stdout}${missing.stderr}`, /^12[67] .*"nope": executable file not found/s)
})

test('docker exec -it passes window sizes to a program on another node', async () => {
  await using terminal = await Terminal.open('docker exec -it web.1 vi /etc/passwd', {
    rows: 24,
    columns: 80,
    env: { DOCKER_HOST: `unix://${lab.socket(FOLLOWER)}` },
  })
  // vi writes its status into the last line.
  await terminal.shows('\x1b[24;1H\x1b[K- /etc/passwd')
  await terminal.resize(40, 120)
  await terminal.shows('\x1b[40;1H\x1b[K- /etc/passwd')
  await terminal.resize(12, 60)
  await terminal.shows('\x1b[12;1H\x1b[K- /etc/passwd')
  terminal.type(':q\r')
  assert.equal(await terminal.ended(), 0)
})

test('docker exec --detach-keys leaves a shell on another node running', async () => {
  await using terminal = await Terminal.open('docker exec --detach-keys ctrl-x -it web.1 sh', {
    rows: 24,
    columns: 80,
    env: { DOCKER_HOST: `unix://${lab.socket(LEADER)}` },
  })
  await terminal.shows('# ')
  terminal.type('\x18')
  await terminal.shows('read escape sequence')
  assert.match(await lab.ok(FOLLOWER, 'top', 'web.1'), /\bsh$/m)
})

test('docker exec carries large input and output between nodes, also with a reader that pauses', async () => {
  const file = join(lab.folder, 'large')
  writeFileSync(file, randomBytes(LARGE_BYTES))
  const sum = createHash('sha256').update(readFileSync(file)).digest('hex')
  const env = { DOCKER_HOST: `unix://${lab.socket(FOLLOWER)}` }
  await using terminal = await Terminal.open(
    `docker exec -i web.1 sh -c 'cat >/large; sha256sum /large' <${file} && ` +
      'docker exec web.1 cat /large | (sleep 4; sha256sum)',
    { rows: 24, columns: 80, env },
  )
  assert.equal(await terminal.ended(), 0)
  assert.deepEqual(terminal.output.match(/[0-9a-f]{64}/g), [sum, sum])
})

test('docker cp copies files from and to a task on another node', async () => {
  const [there, back] = [join(lab.folder, 'there'), join(lab.folder, 'back')]
  writeFileSync(there, 'some text')
  await lab.ok(FOLLOWER, 'cp', there, 'web.1:/tmp/copied')
  await lab.ok(LEADER, 'cp', `${id}:/tmp/copied`, back)
  assert.equal(readFileSync(back, 'utf8'), 'some text')
  assert.match(await lab.ok(FOLLOWER, 'diff', 'web.1'), /^A \/tmp\/copied$/m)
  const { stderr } = await lab.docker(FOLLOWER, 'cp', 'web.1:/nope', back)
  assert.match(stderr, /Could not find the file \/nope in container web\.1$/m)
})

test('docker inspect, port, stats and logs work for a task on another node', async () => {
  assert.equal(await lab.ok(FOLLOWER, 'inspect', '-f', '{{.Name}} {{.State.Running}}', 'web.1'), `/${name} true`)
  assert.equal(await lab.ok(LEADER, 'port', 'web.1', '80'), '0.0.0.0:8080\n[::]:8080')
  assert.match(
    await lab.ok(FOLLOWER, 'stats', '--no-stream', '--format', '{{.Name}} {{.PIDs}}', id),
    new RegExp(`^${name} \\d`),
  )
  assert.equal(await lab.ok(FOLLOWER, 'logs', name).then(text => text.split('\n')[0]), 'began')
  assert.match(await lab.ok(LEADER, 'logs', '-t', '--tail', '1', '--since', '1h', name), /^\d{4}-\S+Z tick$/)
  const follow = lab.spawnDocker(FOLLOWER, 'logs', '-f', '--tail', '0', name)
  await once(follow.stdout ?? follow, 'data')
  follow.kill('SIGKILL')
})

test('docker events with scope=cluster shows events of all nodes', async () => {
  const read = (...filters: readonly string[]): { text: string; readonly end: () => void } => {
    const format = '{{.Action}} {{.Actor.Attributes.name}} {{index .Actor.Attributes "node.name"}}'
    const child = lab.spawnDocker(
      FOLLOWER,
      'events',
      '--format',
      format,
      ...filters.flatMap(each => ['--filter', each]),
    )
    const reader = { text: '', end: () => void child.kill('SIGKILL') }
    child.stdout?.on('data', (chunk: Buffer) => {
      reader.text += chunk.toString()
    })
    return reader
  }
  const [plain, cluster, worker] = [read(), read('scope=cluster'), read('scope=cluster', 'node=h3', 'event=exec_start')]
  await eventually('events of all three nodes arrive', 20_000, async () => {
    await lab.ok(LEADER, 'exec', 'web.1', 'true')
    await lab.docker(FOLLOWER, 'run', '--rm', 'busybox', 'true')
    return [plain, cluster, worker].every(({ text }) => text !== '') && /h3/.test(cluster.text) ? true : undefined
  })
  for (const reader of [plain, cluster, worker]) reader.end()
  assert.ok(!plain.text.includes(name) && !plain.text.includes('h2'), plain.text)
  assert.match(cluster.text, /^start \w+ h2$/m)
  assert.match(worker.text, new RegExp(`^(exec_start: true +${name} h3\n)+$`))
  // The client sends whole seconds, so the last one is left out.
  await eventually('the past has it too', 20_000, async () => {
    const past = await lab.ok(LEADER, 'events', '--filter', 'scope=cluster', '--since', '1m', '--until', '0s')
    return /exec_start: true .*node\.name=h3/.test(past) ? true : undefined
  })
})

test('docker attach passes signals to a task on another node, and a stopped task is replaced', async () => {
  const attached = lab.spawnDocker(FOLLOWER, 'attach', '--no-stdin', name)
  let text = ''
  attached.stdout?.on('data', (chunk: Buffer) => {
    text += chunk.toString()
  })
  await once(attached.stdout ?? attached, 'data')
  attached.kill('SIGTERM')
  const [code] = (await once(attached, 'exit')) as [number | null]
  assert.match(`${code} ${text}`, /^3 [^]*bye/)
  const before = id
  await eventually('another task runs', 20_000, async () => {
    await untilRunning()
    return id !== '' && id !== before ? true : undefined
  })
  await lab.ok(LEADER, 'kill', 'web.1')
})

test('managers reach only containers of tasks, and --swarm-task-access=false forbids that', async () => {
  const plain = await lab.ok(WORKER, 'run', '-d', '--name', 'plain', 'busybox', 'sleep', '1000')
  for (const ref of [plain, 'plain'])
    assert.match((await lab.docker(LEADER, 'exec', ref, 'true')).stderr, /No such container: \w+$/m)
  assert.match((await lab.docker(LEADER, 'exec', 'web.7', 'true')).stderr, /No such container: web\.7$/m)
  await lab.lab('stop', String(WORKER))
  await lab.start(WORKER, '--swarm-task-access=false')
  await eventually('the node refuses', 20_000, async () =>
    /node h3 does not let managers use its containers/.test((await lab.docker(LEADER, 'exec', 'web.1', 'true')).stderr)
      ? true
      : undefined,
  )
  await lab.lab('stop', String(WORKER))
  await lab.start(WORKER)
})

test('docker exec and logs on a lost node end with an error that names it', async () => {
  await eventually('it can be reached again', 20_000, async () =>
    (await lab.docker(FOLLOWER, 'exec', 'web.1', 'true')).status === 0 ? true : undefined,
  )
  const running = [lab.docker(FOLLOWER, 'exec', 'web.1', 'sleep', '60'), lab.docker(FOLLOWER, 'logs', '-f', 'web.1')]
  await eventually('it sleeps', 10_000, async () =>
    /sleep 60/.test(await lab.ok(LEADER, 'top', 'web.1')) ? true : undefined,
  )
  await lab.lab('cut', String(WORKER))
  const cutMs = performance.now()
  for (const { status, stderr } of await Promise.all(running)) {
    assert.equal(status, 1)
    assert.match(stderr, /node h3 (does not answer|cannot be asked): /)
  }
  assert.ok(performance.now() - cutMs < 20_000)
  await lab.lab('mend', String(WORKER))
})
