/** `shoal task run`: another command with a service's spec, on a cluster of three managers. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { Terminal } from '../../../support/terminal.ts'
import { eventually } from '../../../support/until.ts'

const LIMIT_MS = 90_000
/** The client's manager. The data is on another node. */
const HOST = 2
const ON_DATA_NODE = ['--constraint', 'node.hostname==h3']
let lab: Lab
let file = ''

const WEB = `
  web:
    image: busybox
    hostname: web
    init: true
    command: [sh, -c, 'mkdir /www; hostname -i > /www/index.html; exec httpd -f -p 80 -h /www']
    environment: { COLOUR: blue, SERVICE: '{{.Service.Name}}' }
    secrets: [password]
    configs: [{ source: settings, target: /settings }]
    ports: ['8080:80']
    networks: { default: { aliases: [site] } }
    healthcheck: { test: [CMD, wget, -qO-, 127.0.0.1], interval: 500ms, retries: 3, start_period: 10s }
    deploy: { placement: { max_replicas_per_node: 1, constraints: [node.hostname==h3] } }`
const API = `
  api:
    image: busybox
    init: true
    command: [sh, -c, 'mkdir /www; echo api > /www/index.html; exec httpd -f -p 80 -h /www']
    deploy: { placement: { constraints: [node.hostname==h1] } }`

before(async () => {
  lab = await Lab.up('shoaloneoff', 3)
  await lab.form(3, 3)
  file = join(lab.folder, 'stack.yaml')
  writeFileSync(join(lab.folder, 'password'), 'sesame\n')
  writeFileSync(join(lab.folder, 'settings'), 'fast\n')
  await deploy('shop', WEB + API)
})
after(async () => dispose(lab))

async function deploy(stack: string, services: string): Promise<void> {
  const blobs = 'secrets: { password: { file: ./password } }\nconfigs: { settings: { file: ./settings } }'
  writeFileSync(`${file}.${stack}`, `services:${services}\n${blobs}\n`)
  await shoal('stack', 'deploy', '--prune', '--resolve-image', 'never', '-c', `${file}.${stack}`, stack)
}

async function shoal(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.shoal(HOST, ...args)
  assert.equal(status, 0, `shoal ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout.trim()
}

function commandLine(...args: readonly string[]): readonly string[] {
  return ['-H', `unix://${lab.socket(HOST)}`, 'task', 'run', ...args]
}
const runTask = async (...args: readonly string[]): Promise<Output> => lab.shoal(HOST, 'task', 'run', ...args)
const outputOf = async (...args: readonly string[]): Promise<string> => shoal('task', 'run', ...args)

/** A client whose command has printed its first line, which is the id of its container. */
class Client {
  readonly child: ChildProcess
  readonly #closed: Promise<unknown>
  stdout = ''
  stderr = ''
  container = ''

  private constructor(args: readonly string[]) {
    this.child = spawn('deploy/bin/shoal', commandLine(...args))
    this.#closed = once(this.child, 'close')
    this.child.stdout?.on('data', (chunk: Buffer) => (this.stdout += String(chunk)))
    this.child.stderr?.on('data', (chunk: Buffer) => (this.stderr += String(chunk)))
  }

  /** The script runs after `go()`. */
  static async start(service: string, script: string, ...flags: readonly string[]): Promise<Client> {
    const waits = 'trap "echo interrupted; exit 9" INT; hostname; until [ -e /go ]; do sleep 0.1; done'
    const client = new Client([...flags, service, 'sh', '-c', `${waits}; ${script}`])
    client.container = await eventually('the command begins', LIMIT_MS, async () => {
      assert.equal(client.child.exitCode, null, client.stderr)
      return /^(\w{12})\r?\n/.exec(client.stdout)?.[1]
    })
    return client
  }

  async go(): Promise<void> {
    await eventually('its container is reached', LIMIT_MS, () =>
      lab.ok(HOST, 'exec', '-d', this.container, 'touch', '/go'),
    )
  }

  async status(): Promise<number | null> {
    await this.#closed
    return this.child.exitCode
  }

  async untilGone(): Promise<void> {
    await eventually('its container is gone', LIMIT_MS, async () => {
      const lists = await Promise.all([1, 2, 3].map(host => lab.ok(host, 'ps', '-aq')))
      return lists.join().includes(this.container) ? undefined : true
    })
  }
}

async function createService(name: string, script: string, ...flags: readonly string[]): Promise<void> {
  const all = ['--name', name, '--init', '--no-resolve-image', '--restart-delay', '1s', ...flags]
  await shoal('service', 'create', '-d', ...all, 'busybox', 'sh', '-c', script)
}

/** A service with a file in its volume on h3, which no constraint names. */
async function createWithData(name: string, ...flags: readonly string[]): Promise<void> {
  const mount = ['--mount', `src=${name},dst=/data`]
  await createService(
    name,
    '[ -e /data/file ] || echo real > /data/file; sleep 999',
    ...mount,
    ...ON_DATA_NODE,
    ...flags,
  )
  await eventually('it has written', LIMIT_MS, () => lab.ok(HOST, 'exec', `${name}.1`, 'cat', '/data/file'))
  await shoal('service', 'update', '-d', '--constraint-rm', 'node.hostname==h3', name)
}

async function scaleToZero(name: string): Promise<void> {
  await shoal('service', 'scale', '-d', `${name}=0`)
  await eventually(
    'no task is left',
    LIMIT_MS,
    async () => (await lab.ok(HOST, 'service', 'ps', '-q', name)) === '' || undefined,
  )
}

test("it has the service's variables, secrets, configs and names, and returns output and status", async () => {
  const script = 'echo $COLOUR $SERVICE $MORE; cat /run/secrets/password /settings; wget -qO- api; echo no >&2; exit 7'
  const { status, stdout, stderr } = await runTask('-e', 'MORE={{.x}}{{{', 'shop_web', 'sh', '-c', script)
  assert.deepEqual([status, stdout], [7, 'blue shop_web {{.x}}{{{\nsesame\nfast\napi\n'], stderr)
  assert.match(stderr, /(^|\n)no\n$/)
  const flags = ['-u', '1000', '-w', '/tmp', '-e', 'COLOUR=red', '--rm', '--entrypoint', 'sh -c']
  assert.equal(await outputOf(...flags, 'shop_web', 'echo $(id -u) $PWD $COLOUR'), '1000 /tmp red')
  await eventually('both are gone', LIMIT_MS, async () => (await shoal('task', 'ls', '-q')) === '' || undefined)
  const audit = await run('curl', ['-s', '--unix-socket', lab.socket(HOST), 'http://h/shoal/audit'])
  assert.match(audit.stdout, /"Action":"task run","Object":"shop_web"/)
})

test('input and output of megabytes are whole, on this node and on another', async () => {
  const input = '0123456789abcde\n'.repeat(2 ** 19)
  await createService('idle', 'sleep 999', '--replicas', '0')
  for (const node of ['h2', 'h3']) {
    const { status, stdout, stderr } = await run('deploy/bin/shoal', commandLine('--node', node, 'idle', 'cat'), {
      input,
    })
    assert.deepEqual([status, stdout.length, stdout === input], [0, input.length, true], stderr)
  }
})

test('what cannot run is refused with the reason and the status of docker run', async () => {
  await createService('plain', 'true', '--replicas', '0', '--init=false')
  for (const [args, expected, message] of [
    [['--entrypoint', 'nothing', 'plain'], 127, /"nothing": executable file not found|`nothing` not found/],
    [['nobody', 'true'], 125, /service nobody not found/],
    [['shop_web'], 125, /give the command/],
    [['shop_web', '-it', 'sh'], 125, /options go before the service/],
    [['-t', 'shop_web', 'sh'], 125, /not a TTY/],
    [['--slot', '5', 'shop_web', 'true'], 125, /neither a task nor data in slot 5/],
  ] as const) {
    const { status, stderr } = await runTask(...args)
    assert.match(stderr, message)
    assert.equal(status, expected, stderr)
  }
})

test('a terminal has its size from the start, follows the window, passes keys, and outlasts a break', async () => {
  const command = ['deploy/bin/shoal', ...commandLine('-it', 'shop_web', 'sh', '-c', "'stty size; exec sh'")].join(' ')
  await using terminal = await Terminal.open(command, { rows: 31, columns: 97, env: {} })
  await eventually('it shows its size', LIMIT_MS, async () => terminal.output.includes('31 97') || undefined)
  await terminal.resize(40, 120)
  terminal.type('until [ "$(stty size)" = "40 120" ]; do sleep 0.1; done; echo re$((1+1))sized; sleep 999\r')
  await terminal.shows('re2sized')
  await eventually('ctrl-C ends the sleep', LIMIT_MS, async () => {
    terminal.type('\x03')
    terminal.type('echo ba$((1+2))ck\r')
    return terminal.output.includes('ba3ck') || undefined
  })
  await lab.lab('stop', '3')
  await lab.start(3)
  await eventually('it takes keys again', LIMIT_MS, async () => {
    terminal.type('echo ag$((2+2))ain\r')
    return terminal.output.includes('ag4ain') || undefined
  })
  terminal.type('exit 5\r')
  assert.equal(await terminal.ended(), 5)
})

test('it is no replica: no traffic, no name, no count, no revision; and it gets signals', async () => {
  const revisions = await shoal('stack', 'history', '--format', '{{.Revision}}', 'shop')
  const client = await Client.start('shop_web', 'httpd -p 80 -h /etc; touch /serves; while :; do sleep 0.1; done')
  await client.go()
  await eventually('it serves', LIMIT_MS, () => lab.ok(HOST, 'exec', client.container, 'ls', '/serves'))
  const own = await lab.fetch(1, 8080)
  for (let i = 0; i < 6; i++) assert.equal(await lab.fetch(1 + (i % 3), 8080), own)
  const names = 'for n in web site shop_web tasks.web tasks.shop_web; do for i in 1 2 3 4; do wget -qO- $n; done; done'
  for (const from of ['shop_api.1', client.container])
    assert.deepEqual((await lab.ok(HOST, 'exec', from, 'sh', '-c', names)).split('\n'), Array(20).fill(own))
  assert.equal(await shoal('service', 'ls', '-f', 'name=shop_web', '--format', '{{.Replicas}}'), '1/1 (max 1 per node)')
  assert.equal((await lab.ok(HOST, 'stack', 'ps', '-q', 'shop')).split('\n').length, 2)
  assert.match(await shoal('task', 'ls'), /shop_web\.run\.\w+ +h3 +sh -c trap .* running/)
  client.child.kill('SIGINT')
  assert.equal(await client.status(), 9)
  assert.match(client.stdout, /interrupted/)
  await client.untilGone()
  assert.equal(await shoal('stack', 'history', '--format', '{{.Revision}}', 'shop'), revisions)
  assert.doesNotMatch((await lab.shoal(HOST, 'status')).stdout, /shop|\.run\./)
})

describe('beside each other', { concurrency: true }, () => {
  test('a deployment that prunes its service leaves it running, with its secret and its names', async () => {
    const web = WEB.replace('8080', '8081')
    await deploy('blog', web + API)
    const client = await Client.start('blog_web', 'cat /run/secrets/password; wget -qO- api')
    await deploy('blog', API)
    assert.match((await lab.shoal(HOST, 'stack', 'rm', 'blog')).stderr, /in use by the one-off task blog_web\.run\./)
    await client.go()
    assert.equal(await client.status(), 0, client.stderr)
    assert.match(client.stdout, /sesame\napi\n$/)
  })

  test('it sees the real volume while the service runs, at 0 replicas, and in a crash loop', async () => {
    await createWithData('db')
    assert.equal(await outputOf('db', 'cat', '/data/file'), 'real')
    assert.match((await runTask('db', 'postgres')).stderr, /second PostgreSQL server on db would corrupt/)
    await scaleToZero('db')
    assert.equal(await outputOf('db', 'sh', '-c', 'cat /data/file; echo more > /data/file'), 'real')
    await shoal('service', 'update', '-d', '--args', 'false', '--replicas', '1', 'db')
    assert.equal(await outputOf('db', 'cat', '/data/file'), 'more')
    const elsewhere = await runTask('--node', 'h1', 'db', 'true')
    assert.equal(elsewhere.status, 125)
    assert.match(elsewhere.stderr, /data of volume db is on node h3/)
    for (const host of [1, 2]) assert.equal(await lab.ok(host, 'volume', 'ls', '-q', '-f', 'name=^db$'), '')
    await shoal('service', 'rm', 'db')
  })

  test('a volume that is not sticky is found too, and a choice between two is left to the user', async () => {
    await createWithData('loose', '--label', 'shoal.volume.follow=never')
    assert.equal(await outputOf('loose', 'cat', '/data/file'), 'real')
    await scaleToZero('loose')
    assert.equal(await outputOf('loose', 'cat', '/data/file'), 'real')
    await lab.ok(1, 'run', '--rm', '-v', 'loose:/data', 'busybox', 'sh', '-c', 'echo other > /data/file')
    await eventually(
      'the node has reported it',
      LIMIT_MS,
      async () => (await runTask('loose', 'true')).stderr.includes('h1, h3 each have a volume loose') || undefined,
    )
    assert.equal(await outputOf('--node', 'h1', 'loose', 'cat', '/data/file'), 'other')
  })

  test('a volume with one writer is written by the service or the one-off task, and does not move away', async () => {
    await createWithData('sole', '--label', 'shoal.volume.single-writer=true')
    const second = await runTask('sole', 'touch', '/data/second')
    assert.equal(second.status, 125)
    assert.match(second.stderr, /writes volume sole, which has shoal.volume.single-writer/)
    const reader = await runTask('--read-only-volumes', 'sole', 'sh', '-c', 'ls /data; touch /data/x')
    assert.deepEqual([reader.status, reader.stdout], [1, 'file\n'])
    await scaleToZero('sole')
    const client = await Client.start('sole', 'echo migrated > /data/file')
    const move = await lab.shoal(HOST, 'volume', 'move', 'sole', '--to', 'h1')
    assert.match(move.stdout + move.stderr, /one-off task sole\.run\.\w+ uses it/)
    await shoal('service', 'scale', '-d', 'sole=1')
    await eventually(
      'the service waits',
      LIMIT_MS,
      async () =>
        /container sole\.run\.\w+ writes/.test(await lab.ok(HOST, 'service', 'ps', '--no-trunc', 'sole')) || undefined,
    )
    await client.go()
    assert.equal(await client.status(), 0)
    assert.equal(
      await eventually('it runs', LIMIT_MS, () => lab.ok(HOST, 'exec', 'sole.1', 'cat', '/data/file')),
      'migrated',
    )
  })

  test('after a killed client a terminal ends, and a command without one runs to its end, once', async () => {
    await createWithData('jobs')
    const migration = await Client.start('jobs', 'cat; echo done; echo done >> /data/log; exit 1')
    migration.child.kill('SIGKILL')
    const shell = await Client.start('jobs', 'true', '-t', '-i=false')
    shell.child.kill('SIGKILL')
    await shell.untilGone()
    await migration.go()
    await migration.untilGone()
    assert.equal(await lab.ok(HOST, 'exec', 'jobs.1', 'cat', '/data/log'), 'done')
    const ends = ['--since', '1h', '--until', '0s', '--filter', 'scope=cluster', '--filter', 'event=die']
    const end = new RegExp(`die ${migration.container}.*exitCode=1.*name=jobs.run`)
    // --until is in whole seconds.
    await eventually('its end is listed', LIMIT_MS, async () => end.test(await shoal('events', ...ends)) || undefined)
  })

  test('a window that is closed does not hang up a command without a terminal', async () => {
    await createWithData('hung')
    const script = "'echo began; cat; echo done > /data/log'"
    const command = ['exec deploy/bin/shoal', ...commandLine('hung', 'sh', '-c', script)].join(' ')
    {
      await using terminal = await Terminal.open(command, { rows: 24, columns: 80, env: {} })
      await eventually('the command begins', LIMIT_MS, async () => terminal.output.includes('began') || undefined)
    }
    const log = await eventually('it ends', LIMIT_MS, () => lab.ok(HOST, 'exec', 'hung.1', 'cat', '/data/log'))
    assert.equal(log, 'done')
  })

  test('when the reader of its output goes, the client says that it runs on', async () => {
    await createService('endless', 'sleep 999', '--replicas', '0')
    const line = ['deploy/bin/shoal', ...commandLine('endless', 'sh', '-c', "'while sleep 0.1; do echo y; done'")]
    const { stderr } = await run('sh', ['-c', `${line.join(' ')} | head -1`])
    await shoal('task', 'rm', /shoal task rm (\S+)/.exec(stderr)?.[1] ?? assert.fail(stderr))
  })

  test('task rm stops one, and its client says so by the status', async () => {
    await createService('stopped', 'sleep 999', '--replicas', '0')
    const client = await Client.start('stopped', 'true')
    await shoal('task', 'rm', /stopped\.run\.\w+/.exec(await shoal('task', 'ls', '-q'))?.[0] ?? '')
    assert.equal(await client.status(), 143, client.stderr)
    await client.untilGone()
  })
})

test('it outlasts a killed leader, and a killed manager of its client, which then warns of the gap', async () => {
  const nodes = await lab.ok(HOST, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
  for (const host of [Number(/h(\d) Leader/.exec(nodes)?.[1]), HOST]) {
    // The streams pass h2 and h3.
    const isCut = host !== 1
    const client = await Client.start('shop_web', 'echo finished')
    await lab.lab('kill', String(host))
    await lab.start(host)
    if (isCut) await eventually('it notices', LIMIT_MS, async () => client.stderr.includes('broke') || undefined)
    await client.go()
    assert.equal(await client.status(), isCut ? 125 : 0, client.stderr)
    assert.match(client.stdout + client.stderr, isCut ? /ended with status 0, but some/ : /finished/)
    await client.untilGone()
  }
})
