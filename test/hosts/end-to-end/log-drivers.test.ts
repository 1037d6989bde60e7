/**
 * Containers' output on its way to remote log drivers: servers of the test's own, the journal's socket, and a daemon
 * that goes away in between.
 */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { readdirSync, rmSync } from 'node:fs'
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { EventTime, FluentServer, type FluentServerOptions } from '@fluent-org/logger'
import { eventually } from '../../support/until.ts'
import {
  canRunContainers,
  createEngineFixture,
  endWithoutErrors,
  logsOf,
  request,
  run,
  textOf,
  type EngineFixture,
} from './engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
const SOON_MS = 20_000
const LINES = 20_000
let fixture: EngineFixture
const ends: (() => void)[] = []

before(async () => {
  if (skip === false) fixture = await createEngineFixture()
})
after(async () => {
  if (skip !== false) return
  for (const end of ends) end()
  await endWithoutErrors(fixture)
})

interface Receiver {
  readonly port: number
  text: string
  readonly sockets: Set<Socket>
  readonly server: Server
}

async function tcpServer(port = 0): Promise<Receiver> {
  const server = createServer(socket => {
    receiver.sockets.add(socket)
    socket.on('data', chunk => {
      receiver.text += chunk.toString()
    })
    socket.on('error', () => socket.destroy())
    socket.on('close', () => receiver.sockets.delete(socket))
  })
  await new Promise<void>(resolve => server.listen(port, '127.0.0.1', resolve))
  const receiver: Receiver = { port: (server.address() as AddressInfo).port, text: '', sockets: new Set(), server }
  ends.push(() => {
    close(receiver)
  })
  return receiver
}

function close({ server, sockets }: Receiver): void {
  server.close()
  for (const socket of sockets) socket.destroy()
}

/** A Unix datagram socket. Node has none, so perl, which every Debian has, writes what it receives. */
async function datagramServer(path: string): Promise<{ text(): string }> {
  const program =
    'use IO::Socket::UNIX; $|=1; my $s = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $ARGV[0]) or die; ' +
    'print "ready\\n"; while (defined $s->recv(my $b, 65536)) { print $b, "--\\n" }'
  const child: ChildProcess = spawn('perl', ['-MSocket', '-e', program, path], { stdio: ['ignore', 'pipe', 'inherit'] })
  ends.push(() => {
    child.kill()
    rmSync(path, { force: true })
  })
  let text = ''
  child.stdout?.on('data', chunk => {
    text += String(chunk)
  })
  await eventually('the datagram socket is there', SOON_MS, async () => text.startsWith('ready\n') || undefined)
  return { text: () => text.slice('ready\n'.length) }
}

function syslogTo(address: string, more: Readonly<Record<string, string>> = {}): Parameters<typeof request>[1] {
  return {
    hostConfig: { LogConfig: { Type: 'syslog', Config: { 'syslog-address': address, tag: '{{.Name}}', ...more } } },
  }
}

test('the syslog driver sends every line over TCP in order, and docker logs has them too', { skip }, async () => {
  const server = await tcpServer()
  const { id, exit } = await run(
    fixture.engine,
    request(['sh', '-c', `echo err >&2; seq ${LINES}`], {
      name: 'tcp',
      ...syslogTo(`tcp://127.0.0.1:${server.port}`, { 'syslog-format': 'rfc3164', 'syslog-facility': 'local1' }),
    }),
  )
  await exit
  await eventually('the last line has come', SOON_MS, async () => server.text.includes(`]: ${LINES}\n`) || undefined)
  const lines = server.text.trimEnd().split('\n')
  assert.match(
    lines.find(line => line.endsWith(': err')) ?? '',
    /^<139>\w{3} [ \d]\d \d\d:\d\d:\d\d \S+ tcp\[\d+\]: err$/,
  )
  assert.deepEqual(
    lines.filter(line => line.startsWith('<142>')).map(line => Number(line.split(']: ')[1])),
    Array.from({ length: LINES }, (_, index) => index + 1),
  )
  assert.equal((await logsOf(fixture.engine, id)).split('\n').length, LINES + 2)
})

test('the syslog driver sends over UDP and to a Unix datagram socket', { skip }, async () => {
  const udp = createSocket('udp4')
  ends.push(() => {
    udp.close()
  })
  let text = ''
  udp.on('message', message => {
    text += message.toString()
  })
  await new Promise<void>(resolve => udp.bind(0, '127.0.0.1', resolve))
  await (
    await run(
      fixture.engine,
      request(['echo', 'over udp'], {
        name: 'udp',
        hostConfig: { ...syslogTo(`udp://127.0.0.1:${udp.address().port}`)?.hostConfig, AutoRemove: true },
      }),
    )
  ).exit
  const path = join(fixture.root, 'devlog')
  const local = await datagramServer(path)
  await (
    await run(fixture.engine, request(['echo', 'local'], { name: 'unix', ...syslogTo(`unixgram://${path}`) }))
  ).exit
  await eventually(
    'both have come',
    SOON_MS,
    async () =>
      (text.includes('udp[') && text.includes(': over udp\n') && /<30>.*unix\[\d+\]: local\n--\n/.test(local.text())) ||
      undefined,
  )
})

test('the syslog driver sends the lines that server and daemon missed once both are back', { skip }, async () => {
  const first = await tcpServer()
  const { id } = await run(
    fixture.engine,
    request(
      [
        'sh',
        '-c',
        'echo before; while ! test -e /go; do sleep 0.05; done; seq 100; echo after; while true; do sleep 1; done',
      ],
      { name: 'away', ...syslogTo(`tcp://127.0.0.1:${first.port}`) },
    ),
  )
  await eventually('the first line has come', SOON_MS, async () => first.text.includes(': before\n') || undefined)
  await fixture.engine[Symbol.asyncDispose]()
  close(first)
  const engine = await fixture.reopen()
  const { Id } = await engine.execs.create(id, {
    cmd: ['touch', '/go'],
    attachStdin: false,
    attachStdout: true,
    attachStderr: true,
    tty: false,
    env: [],
    privileged: false,
  })
  const attachment = await engine.execs.start(Id, { detach: false, tty: false })
  if (attachment !== undefined) await textOf(attachment.stream)
  await eventually('it is in the log', SOON_MS, async () => (await logsOf(engine, id)).includes('after\n') || undefined)
  const second = await tcpServer(first.port)
  await eventually('it is at the server', SOON_MS, async () => second.text.includes(': after\n') || undefined)
  const told = second.text
    .trimEnd()
    .split('\n')
    .map(line => line.split(']: ')[1])
  assert.deepEqual(told, [...Array.from({ length: 100 }, (_, index) => String(index + 1)), 'after'])
})

test('a container does not start without its syslog server', { skip }, async () => {
  const server = await tcpServer()
  close(server)
  const { Id } = await fixture.engine.containers.create(request(['true'], syslogTo(`tcp://127.0.0.1:${server.port}`)))
  await assert.rejects(fixture.engine.containers.start(Id), {
    message: `failed to initialize logging driver: dial tcp 127.0.0.1:${server.port}: connect: connection refused`,
  })
  const { State: state } = await fixture.engine.containers.inspect(Id)
  assert.deepEqual([state?.Status, state?.ExitCode], ['created', 128])
})

interface FluentEntry {
  readonly tag: string
  readonly time: unknown
  readonly record: Readonly<Record<string, unknown>>
}

/** The Fluentd project's own server. */
async function fluentServer(options: FluentServerOptions = {}): Promise<{
  readonly port: number
  readonly entries: FluentEntry[]
}> {
  const server = new FluentServer({ listenOptions: { port: 0, host: '127.0.0.1' }, ...options })
  const entries: FluentEntry[] = []
  server.on('entry', (tag: string, time: unknown, record: Readonly<Record<string, unknown>>) => {
    entries.push({ tag, time, record })
  })
  await server.listen()
  ends.push(() => {
    void server.close()
  })
  return { port: server.port ?? 0, entries }
}

function logged(
  driver: 'fluentd' | 'gelf' | 'json-file' | 'local',
  options: Readonly<Record<string, string>>,
): Parameters<typeof request>[1] {
  return { hostConfig: { LogConfig: { Type: driver, Config: options } } }
}

test('the fluentd driver has every line acknowledged, and sends long ones in numbered pieces', { skip }, async () => {
  const { port, entries } = await fluentServer()
  const options = {
    'fluentd-address': `127.0.0.1:${port}`,
    'fluentd-request-ack': 'true',
    'fluentd-read-timeout': '10s',
    'fluentd-write-timeout': '10s',
    'fluentd-sub-second-precision': 'true',
    'fluentd-async-reconnect-interval': '100ms',
    tag: 'shop.{{.Name}}',
    env: 'TIER',
  }
  const line = 'head -c 20000 /dev/zero | tr "\\0" x; echo'
  const { id, exit } = await run(
    fixture.engine,
    request(['sh', '-c', `seq 3000; ${line}; echo err >&2`], {
      name: 'fluent',
      config: { Env: ['TIER=front'] },
      ...logged('fluentd', options),
    }),
  )
  await exit
  await eventually('all have come', SOON_MS, async () => entries.length >= 3003 || undefined)
  const out = entries.filter(({ record }) => record['source'] === 'stdout')
  assert.deepEqual(
    out.slice(0, 3000).map(({ record }) => Number(record['log'])),
    Array.from({ length: 3000 }, (_, index) => index + 1),
  )
  assert.deepEqual(
    out
      .slice(3000)
      .map(({ record }) => [String(record['log']).length, record['partial_ordinal'], record['partial_last']]),
    [
      [16_384, '1', 'false'],
      [3616, '2', 'true'],
    ],
  )
  const last = entries.find(({ record }) => record['source'] === 'stderr')
  assert.deepEqual([last?.tag, last?.time instanceof EventTime], ['shop.fluent', true])
  assert.deepEqual(last?.record, {
    container_id: id,
    container_name: '/fluent',
    source: 'stderr',
    log: 'err',
    TIER: 'front',
  })
  assert.match(await logsOf(fixture.engine, id), /^1\n2\n/)
})

test(
  'the fluentd driver with fluentd-async starts without a server, and a restart never waits for one',
  { skip },
  async () => {
    const path = join(fixture.root, 'fluent.sock')
    const later = { 'fluentd-address': `unix://${path}`, 'fluentd-async': 'true', 'fluentd-retry-wait': '100ms' }
    const { id, exit } = await run(
      fixture.engine,
      request(['echo', 'early'], { name: 'later', ...logged('fluentd', later) }),
    )
    await exit
    await fixture.engine.containers.start(id)
    const { entries } = await fluentServer({ listenOptions: { path } })
    await eventually('both runs have come', SOON_MS, async () => entries.length === 2 || undefined)
    const server = await tcpServer()
    const synchronous = request(['echo', 'hi'], logged('fluentd', { 'fluentd-address': `127.0.0.1:${server.port}` }))
    const { id: second, exit: firstExit } = await run(fixture.engine, synchronous)
    await firstExit
    close(server)
    await fixture.engine.containers.start(second)
    assert.equal((await fixture.engine.containers.inspect(second)).State?.Error, '')
    await assert.rejects(run(fixture.engine, synchronous), {
      message: /dial tcp 127\.0\.0\.1:\d+: connect: connection refused$/,
    })
  },
)

test('the gelf driver sends compressed datagrams, and over TCP', { skip }, async () => {
  const udp = createSocket('udp4')
  const chunks = new Map<string, Buffer[]>()
  const messages: Readonly<Record<string, unknown>>[] = []
  udp.on('message', datagram => {
    if (datagram.readUInt16BE(0) !== 0x1e0f) {
      messages.push(JSON.parse(gunzipSync(datagram).toString()) as Readonly<Record<string, unknown>>)
      return
    }
    const id = datagram.toString('hex', 2, 10)
    const parts = [...(chunks.get(id) ?? []), datagram.subarray(12)]
    chunks.set(id, parts)
    if (parts.length === datagram[11])
      messages.push(JSON.parse(gunzipSync(Buffer.concat(parts)).toString()) as Readonly<Record<string, unknown>>)
  })
  ends.push(() => {
    udp.close()
  })
  await new Promise<void>(resolve => udp.bind(0, '127.0.0.1', resolve))
  // Random text does not shrink to one datagram.
  const long = 'head -c 6000 /dev/urandom | od -An -tx1 | tr -d " \\n"; echo'
  await run(
    fixture.engine,
    request(['sh', '-c', `echo short; ${long}`], {
      name: 'gelf',
      ...logged('gelf', { 'gelf-address': `udp://127.0.0.1:${udp.address().port}`, tag: 'shop' }),
    }),
  )
  await eventually('both have come', SOON_MS, async () => messages.length === 2 || undefined)
  const [short] = messages.toSorted((a, b) => String(a['short_message']).length - String(b['short_message']).length)
  assert.deepEqual(
    [short?.['short_message'], short?.['version'], short?.['level'], short?.['_container_name'], short?.['_tag']],
    ['short', '1.1', 6, 'gelf', 'shop'],
  )
  const tcp = await tcpServer()
  await run(
    fixture.engine,
    request(['sh', '-c', 'echo one; echo two'], logged('gelf', { 'gelf-address': `tcp://127.0.0.1:${tcp.port}` })),
  )
  await eventually('both have come', SOON_MS, async () => tcp.text.split('\0').length === 3 || undefined)
  assert.deepEqual(
    tcp.text.split('\0', 2).map(text => (JSON.parse(text) as Readonly<Record<string, unknown>>)['short_message']),
    ['one', 'two'],
  )
})

test('a long line keeps the characters that lie across the limit of its pieces', { skip }, async () => {
  const line = `x${'é€😀'.repeat(10_000)}\n`
  for (const driver of ['json-file', 'local'] as const) {
    const { id, exit } = await run(fixture.engine, request(['printf', '%s', line], logged(driver, {})))
    await exit
    assert((await logsOf(fixture.engine, id)) === line, driver)
  }
})

test('rotated log files are compressed, and docker logs reads and follows all of them', { skip }, async () => {
  const lines = 6000
  for (const driver of ['json-file', 'local'] as const) {
    const options = { 'max-size': '60k', 'max-file': '9', compress: 'true' }
    const { id, exit } = await run(
      fixture.engine,
      request(['sh', '-c', `for i in 1 2 3 4 5 6; do seq $((i * 1000 - 999)) $((i * 1000)); sleep 0.1; done`], {
        hostConfig: {
          LogConfig: { Type: driver, Config: driver === 'local' ? { ...options, 'max-size': '5k' } : options },
        },
      }),
    )
    const follower = await fixture.engine.containers.logs(id, { stdout: true, stderr: true, follow: true })
    const followed = textOf(follower.stream)
    await exit
    const folder = join(fixture.root, 'data/containers', id)
    const rotated = await eventually('all rotated files are compressed', SOON_MS, async () => {
      const names = readdirSync(folder).filter(name => /\.log\./.test(name))
      return names.length > 1 && names.every(name => /\.log\.\d\.gz$/.test(name)) ? names : undefined
    })
    assert.ok(rotated.length < 9)
    const whole = Array.from({ length: lines }, (_, index) => `${index + 1}\n`).join('')
    assert.equal(await followed, whole)
    assert.equal(await logsOf(fixture.engine, id), whole)
    const { stream } = await fixture.engine.containers.logs(id, { stdout: true, stderr: true, tail: 5000 })
    assert.equal((await textOf(stream)).split('\n', 1)[0], '1001')
  }
})

test("containers without a log driver get the daemon's, with its options", { skip }, async () => {
  const server = await tcpServer()
  const options = { 'gelf-address': `tcp://127.0.0.1:${server.port}`, tag: 'default' }
  await using other = await createEngineFixture({ defaultLog: { driver: 'gelf', options } })
  await run(other.engine, request(['echo', 'hi']))
  await eventually('it has come', SOON_MS, async () => server.text.endsWith('\0') || undefined)
  assert.match(server.text, /"short_message":"hi".*"_tag":"default"/)
})
