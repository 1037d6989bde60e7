/** `shoal service port-forward` by each kind of connection, to tasks on a manager and on a worker. */
import assert from 'node:assert/strict'
import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import type { AuditEntry } from '../../../../src/api/dashboard/access.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabSshd } from '../../../support/lab-sshd.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { SshUser } from '../../machines/ssh-user.ts'

const LIMIT_MS = 60_000
const MIB = 2 ** 20
/** The ports of port-forward/server.ts. */
const [ECHO, FACTS, OWN_ADDRESS, FLOOD, RESET, ENDS_FIRST, CLOSED] = [7, 8, 9, 10, 11, 12, 13]
const CLIENT = resolve('dist/test/hosts/long/port-forward/port-forward/client.js')
const folder = mkdtempSync(join(tmpdir(), 'shoal-forward-'))
const file = (name: string): string => join(folder, name)
let lab: Lab
let user: SshUser

function issue(name: string, ...more: readonly string[]): void {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', file(`${name}.key`)]
  const signer = name === 'ca' ? [] : ['-CA', file('ca.pem'), '-CAkey', file('ca.key')]
  const subject = ['-subj', `/CN=${name}`, '-days', '2', '-out', file(`${name}.pem`)]
  execFileSync('openssl', ['req', '-x509', ...key, ...signer, ...subject, ...more], { stdio: 'ignore' })
}
const bySocket = (): readonly string[] => ['-H', `unix://${lab.socket(1)}`]
const byTls = (name: string): readonly string[] => [
  ...['-H', 'tcp://10.99.0.1:2376', '--tlsverify', '--tlscacert', file('ca.pem')],
  ...['--tlscert', file(`${name}.pem`), '--tlskey', file(`${name}.key`)],
]

before(async () => {
  issue('ca')
  issue('server', '-addext', 'subjectAltName=IP:10.99.0.1')
  for (const name of ['ada', 'otto']) issue(name)
  const tls = { tlsverify: true, tlscacert: file('ca.pem'), tlscert: file('server.pem'), tlskey: file('server.key') }
  writeFileSync(file('daemon.json'), JSON.stringify({ ...tls, 'api-roles': { ada: 'admin', otto: 'operator' } }))
  const flags = ['--config-file', file('daemon.json'), '-H', 'tcp://0.0.0.0:2376']
  lab = await Lab.up('shoalforward', 2, { flags })
  await lab.form(2, 1)
  user = new SshUser({ folder: lab.folder, lan: `${lab.name}-lan` }, 'ada')
  await Promise.all([createService('near', 'h1'), createService('far', 'h2')])
})
after(async () => {
  await dispose(lab)
  rmSync(folder, { recursive: true, force: true })
})

/** The task runs this host's Node.js. */
async function createService(name: string, node: string): Promise<void> {
  const program = [process.execPath, resolve('dist/test/hosts/long/port-forward/port-forward/server.js')]
  const flags = ['--name', name, '--constraint', `node.hostname==${node}`, '--mount', 'type=bind,src=/,dst=/host,ro']
  await lab.ok(
    1,
    'service',
    'create',
    '-d',
    ...flags,
    '--restart-delay',
    '1s',
    'busybox',
    'chroot',
    '/host',
    ...program,
  )
  await eventually(
    `${name} listens`,
    LIMIT_MS,
    async () => (await lab.ok(1, 'exec', `${name}.1`, 'netstat', '-ltn')).includes(`:${ENDS_FIRST} `) || undefined,
  )
}

function spawnBeside(...command: readonly string[]): ChildProcess {
  return spawn('ip', ['netns', 'exec', `${lab.name}-lan`, ...command], { env: { ...process.env, ...user.environment } })
}

class Forward implements AsyncDisposable {
  readonly #child: ChildProcess
  readonly #closed: Promise<unknown>
  output = ''

  private constructor(args: readonly string[]) {
    this.#child = spawnBeside('deploy/bin/shoal', ...args)
    this.#closed = once(this.#child, 'close')
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream?.on('data', (chunk: Buffer) => (this.output += String(chunk)))
  }

  static async start(connection: readonly string[], service: string): Promise<Forward> {
    const ports = [ECHO, FACTS, OWN_ADDRESS, FLOOD, RESET, ENDS_FIRST, CLOSED].map(port => `:${port}`)
    const forward = new Forward([...connection, 'service', 'port-forward', service, ...ports])
    await eventually('it listens', LIMIT_MS, async () => assert.match(forward.output, /-> \w+:13\n/) ?? true)
    return forward
  }

  localOf(port: number): string {
    return new RegExp(`127.0.0.1:(\\d+) -> \\w+:${port}\n`).exec(this.output)?.[1] ?? ''
  }

  async use(action: string, port: number, ...numbers: readonly number[]): Promise<string> {
    return (await user.run([process.execPath, CLIENT, action, this.localOf(port), ...numbers.map(String)])).stdout
  }

  async facts(): Promise<{ readonly hostname: string; readonly flooded: number; readonly heard: number }> {
    const text = await this.use('read', FACTS)
    assert.match(text, /^\{/, `${text}\n${this.output}`)
    return JSON.parse(text) as Awaited<ReturnType<Forward['facts']>>
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGINT')
    await this.#closed
    assert.equal(this.#child.exitCode, 130, this.output)
  }
}

async function carriesAll(forward: Forward): Promise<void> {
  assert.equal(await forward.use('echo', ECHO, 300, 10_000), '300', forward.output)
  assert.equal(await forward.use('echo', ECHO, 2, 16 * MIB), '2', forward.output)
  const { heard } = await forward.facts()
  assert.equal(await forward.use('send-last', ENDS_FIRST, 1, MIB), 'first')
  await eventually(
    'the server has read all',
    LIMIT_MS,
    async () => (await forward.facts()).heard === heard + MIB || undefined,
  )
  assert.match(await forward.use('ask', RESET), /ECONNRESET/)
  assert.match(await forward.use('ask', CLOSED), /ECONNRESET|EPIPE/)
  assert.match(forward.output, /nothing listens on TCP port 13/)
  assert.equal(await forward.use('read', OWN_ADDRESS), 'own address')
}

test("by the socket it reaches a task of the manager's own node, and listens only on the loopback", async () => {
  await using forward = await Forward.start(bySocket(), 'near')
  await carriesAll(forward)
  const { stdout } = await user.run(['ss', '-Hltn', `sport = :${forward.localOf(ECHO)}`])
  assert.deepEqual(stdout.match(/\S+(?=:\d+ )/g)?.sort(), ['127.0.0.1', '[::1]'])
  const taken = await user.shoal(...bySocket(), 'service', 'port-forward', 'near', `${forward.localOf(ECHO)}:7`)
  assert.equal(taken.status, 1)
  assert.match(taken.stderr, /cannot listen on 127.0.0.1:\d+: the port is in use/)
})

test('by ssh it reaches a task on a worker', async () => {
  using sshd = await LabSshd.start(lab, 1)
  user.configure(`  IdentityFile ${sshd.key}`)
  await using forward = await Forward.start(['-H', 'ssh://root@10.99.0.1'], 'far')
  await carriesAll(forward)
})

test('by TLS an admin does too, an operator is refused, and both are in the audit log', async () => {
  await using forward = await Forward.start(byTls('ada'), 'far')
  await carriesAll(forward)
  for (const words of [
    ['service', 'port-forward', 'far', ':7'],
    ['task', 'run', 'far', 'true'],
  ])
    assert.match(
      (await user.shoal(...byTls('otto'), ...words)).stderr,
      /needs the role admin; you have the role operator/,
    )
  const { stdout } = await run('curl', ['-s', '--unix-socket', lab.socket(1), 'http://h/shoal/audit'])
  const entries = (JSON.parse(stdout) as AuditEntry[]).filter(({ Who }) => ['ada', 'otto'].includes(Who))
  assert.deepEqual(
    entries.map(({ Who, Action, Object: name, Status }) => `${Who} ${Action} ${name.split('.')[0]} ${Status}`).sort(),
    ['ada task port-forward far 101', 'otto task port-forward far 403', 'otto task run far 403'],
  )
})

test('a client that does not read holds the server back, and no other connection', async () => {
  await using forward = await Forward.start(bySocket(), 'far')
  const stalled = spawnBeside(process.execPath, CLIENT, 'stall', forward.localOf(FLOOD))
  try {
    let last = 0
    const flooded = await eventually('the server stands still', LIMIT_MS, async () => {
      const before = last
      assert.equal(await forward.use('echo', ECHO, 1, MIB), '1')
      last = (await forward.facts()).flooded
      return last > 0 && last === before ? last : undefined
    })
    // The kernel's buffers of two TCP connections, and a window.
    assert.ok(flooded < 32 * MIB, `${flooded} bytes`)
  } finally {
    stalled.stdin?.end()
    await once(stalled, 'close')
  }
})

test('it outlives a killed task, a move to another node, 0 replicas, and a killed manager', async () => {
  await using forward = await Forward.start(bySocket(), 'far')
  const seen = [(await forward.facts()).hostname]
  const untilAnother = async (): Promise<void> => {
    const hostname = await eventually('another task answers', LIMIT_MS, async () => {
      const facts = await forward.facts()
      return seen.includes(facts.hostname) ? undefined : facts.hostname
    })
    seen.push(hostname)
  }
  await lab.ok(1, 'kill', 'far.1')
  await untilAnother()
  await lab.ok(
    1,
    'service',
    'update',
    '-d',
    '--constraint-rm',
    'node.hostname==h2',
    '--constraint-add',
    'node.hostname==h1',
    'far',
  )
  await untilAnother()
  await lab.ok(1, 'service', 'scale', '-d', 'far=0')
  await eventually(
    'no task is left',
    LIMIT_MS,
    async () => (await lab.ok(1, 'service', 'ps', '-q', 'far')) === '' || undefined,
  )
  forward.output = forward.output.replace(/Waiting.*/g, '')
  const waiting = forward.use('read', FACTS)
  await eventually(
    'the connection waits',
    LIMIT_MS,
    async () => forward.output.includes('Waiting: far has no running task') || undefined,
  )
  await lab.ok(1, 'service', 'scale', '-d', 'far=1')
  await waiting
  await untilAnother()
  await lab.lab('kill', '1')
  await lab.start(1)
  assert.equal((await eventually('it answers again', LIMIT_MS, () => forward.facts())).hostname, seen.at(-1))
})
