/**
 * Containers' streams through a whole daemon: WebSockets, readers that do not read, output of a million lines, quick
 * commands on terminals.
 */
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { request as httpRequest } from 'node:http'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { largeStreamTests } from './streams/large-streams.ts'
import { terminalTests } from './streams/shoal-terminals.ts'

const SOON_MS = 20_000
const MILLION = 1_000_000
const QUICK = 20
const LONG_LOG_BYTES = 50_000_000
/** More than fits into all buffers between a process and its reader. */
const DUMP_BYTES = 8_000_000
const READER_PAUSE_MS = 4_000
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalstreams', 1)
})
after(async () => {
  await lab[Symbol.asyncDispose]()
})

async function docker(...args: readonly string[]): Promise<Output> {
  return lab.docker(1, ...args)
}
async function ok(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await docker(...args)
  assert.equal(status, 0, `docker ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout.trim()
}

/** One request; the body is sent whole. */
async function api(
  method: string,
  path: string,
  body?: Buffer,
): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const asked = httpRequest(
      {
        socketPath: lab.socket(1),
        method,
        path: `/v1.44${path}`,
        headers: body === undefined ? {} : { 'content-type': 'application/x-tar' },
      },
      response => {
        let text = ''
        response.on('data', chunk => {
          text += String(chunk)
        })
        response.on('end', () => resolve({ status: response.statusCode ?? 0, text }))
        response.on('error', reject)
      },
    )
    asked.on('error', reject)
    asked.end(body)
  })
}

/** A hijacked attach whose output is not read. */
async function attachWithoutReading(container: string): Promise<Socket> {
  const socket = connect(lab.socket(1))
  socket.on('error', () => socket.destroy())
  socket.pause()
  await new Promise<void>(resolve =>
    socket.write(
      `POST /v1.44/containers/${container}/attach?stream=1&stdout=1 HTTP/1.1\r\nHost: x\r\nConnection: ` +
        'Upgrade\r\nUpgrade: tcp\r\n\r\n',
      () => resolve(),
    ),
  )
  return socket
}

test('a WebSocket attach carries input and output, and its end does not end the container', async () => {
  await ok(
    'run',
    '-d',
    '-i',
    '--network',
    'none',
    '--name',
    'ws',
    'busybox',
    'sh',
    '-c',
    'while read line; do echo "got $line"; done',
  )
  const client = new WebSocket(`ws+unix:${lab.socket(1)}:/v1.44/containers/ws/attach/ws?stream=1&stdin=1&stdout=1`)
  let text = ''
  client.on('message', data => {
    text += (data as Buffer).toString('latin1')
  })
  await new Promise<void>((resolve, reject) => {
    client.once('open', () => resolve())
    client.once('error', reject)
  })
  client.send('one\n')
  client.send(Buffer.from('two\n'))
  await eventually(
    'both lines have come back',
    SOON_MS,
    async () => (text.includes('got one\n') && text.includes('got two\n')) || undefined,
  )
  client.close()
  await new Promise<void>(resolve => client.once('close', () => resolve()))
  assert.equal(await ok('inspect', '-f', '{{.State.Running}}', 'ws'), 'true')
  assert.equal((await api('GET', '/containers/ws/attach/ws')).status, 400)
  await ok('rm', '-f', 'ws')
})

/** Runs docker and reads its output only after a pause. */
async function readLate(
  pauseMs: number,
  ...args: readonly string[]
): Promise<{ readonly status: number | null; readonly hash: string }> {
  const child = lab.spawnDocker(1, ...args)
  const hash = createHash('sha256')
  const ended = new Promise<number | null>(resolve => child.once('close', resolve))
  await setTimeout(pauseMs)
  child.stdout?.on('data', (chunk: Buffer) => hash.update(chunk))
  child.stderr?.resume()
  return { status: await ended, hash: hash.digest('hex') }
}

test('run, start -a and exec deliver every byte to a reader that pauses', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dump-'))
  const dump = randomBytes(DUMP_BYTES)
  writeFileSync(join(folder, 'dump'), dump)
  const volume = ['--network', 'none', '-v', `${folder}:/d`]
  try {
    await ok('run', '-d', '--init', ...volume, '--name', 'db', 'busybox', 'sleep', '1000')
    await ok('create', ...volume, '--name', 'once', 'busybox', 'cat', '/d/dump')
    const whole = { status: 0, hash: createHash('sha256').update(dump).digest('hex') }
    const cases: Readonly<Record<string, readonly string[]>> = {
      exec: ['exec', 'db', 'cat', '/d/dump'],
      'exec that ends later than its output': ['exec', 'db', 'sh', '-c', 'cat /d/dump; exec >&- 2>&-; sleep 1'],
      'exec with a background process': ['exec', 'db', 'sh', '-c', 'cat /d/dump &'],
      run: ['run', '--rm', ...volume, 'busybox', 'cat', '/d/dump'],
      'start -a': ['start', '-a', 'once'],
    }
    const got = await Promise.all(
      Object.entries(cases).map(async ([name, args]) => [name, await readLate(READER_PAUSE_MS, ...args)]),
    )
    assert.deepEqual(Object.fromEntries(got), Object.fromEntries(Object.keys(cases).map(name => [name, whole])))
  } finally {
    await ok('rm', '-f', 'db', 'once')
    rmSync(folder, { recursive: true })
  }
})

test('docker logs has a million lines in order, and attached clients that do not read get an error', async () => {
  await ok(
    ...['run', '-d', '--network', 'none', '--name', 'many', 'busybox'],
    ...['sh', '-c', `while [ ! -e /go ]; do sleep 0.1; done; seq ${MILLION}`],
  )
  const lazy = await Promise.all([attachWithoutReading('many'), attachWithoutReading('many')])
  await ok('exec', 'many', 'touch', '/go')
  assert.equal(await ok('wait', 'many'), '0')
  const lines = execFileSync('docker', ['logs', 'many'], {
    env: { ...process.env, DOCKER_HOST: `unix://${lab.socket(1)}` },
    maxBuffer: 2 ** 25,
  })
    .toString()
    .trimEnd()
    .split('\n')
  assert.equal(lines.length, MILLION)
  assert.ok(lines.every((line, index) => Number(line) === index + 1))
  assert.equal(
    await ok('logs', '--tail', '2', '--timestamps', 'many').then(text =>
      text
        .split('\n')
        .map(line => line.split(' ')[1])
        .join(),
    ),
    `${MILLION - 1},${MILLION}`,
  )
  for (const socket of lazy) {
    const output: Buffer[] = []
    for await (const chunk of socket) output.push(chunk as Buffer)
    assert.match(Buffer.concat(output).subarray(-200).toString(), /output is missing from here on/)
  }
  await ok('rm', 'many')
})

test('docker logs -f keeps every line over log rotation, and ends when the container is removed', async () => {
  await ok(
    'run',
    '-d',
    '--network',
    'none',
    '--name',
    'turning',
    '--log-opt',
    'max-size=200k',
    '--log-opt',
    'max-file=3',
    'busybox',
    'sh',
    '-c',
    'i=0; while [ $i -lt 20000 ]; do i=$((i+1)); echo line $i; [ $((i % 200)) = 0 ] && sleep 0.01; done; sleep 1000',
  )
  const follower = spawn('docker', ['logs', '-f', 'turning'], {
    env: { ...process.env, DOCKER_HOST: `unix://${lab.socket(1)}` },
  })
  let text = ''
  follower.stdout.on('data', chunk => {
    text += String(chunk)
  })
  const ended = new Promise<number | null>(resolve => follower.once('close', resolve))
  await eventually('the last line has come', SOON_MS, async () => text.includes('line 20000\n') || undefined)
  await ok('rm', '-f', 'turning')
  assert.equal(await ended, 0)
  const numbers = text
    .trimEnd()
    .split('\n')
    .map(line => Number(line.split(' ')[1]))
  assert.ok(
    numbers.every((number, index) => index === 0 || number === (numbers[index - 1] ?? 0) + 1),
    'lines are missing or out of order',
  )
})

test('docker logs --tail answers while a container writes quickly, and other clients are answered too', async () => {
  // Bounded, and removed before its end: about 500 MB of log at the most.
  await ok(
    'run',
    '-d',
    '--network',
    'none',
    '--name',
    'writer',
    'busybox',
    'sh',
    '-c',
    `yes ${'x'.repeat(99)} | head -c 300000000`,
  )
  const path = await ok('inspect', '-f', '{{.LogPath}}', 'writer')
  await eventually('there is a long log', SOON_MS, async () => statSync(path).size > LONG_LOG_BYTES || undefined)
  const isWriting = async (): Promise<boolean> => (await ok('inspect', '-f', '{{.State.Running}}', 'writer')) === 'true'
  assert.equal(await ok('logs', '--tail', '5', 'writer'), Array.from({ length: 5 }, () => 'x'.repeat(99)).join('\n'))
  assert.ok(await isWriting(), 'the tail ended only when its writer did')
  assert.equal(await ok('logs', '--since', '2100-01-01T00:00:00Z', 'writer'), '')
  assert.ok(await isWriting(), 'the search for a time ended only when the writer did')
  const follower = lab.spawnDocker(1, 'logs', '-f', '--tail', '1', 'writer')
  try {
    await new Promise(resolve => follower.stdout?.once('data', resolve))
    // Nobody reads on: the daemon waits for the follower, and others do not.
    for (let round = 0; round < 3; round++) assert.equal((await api('GET', '/containers/json')).status, 200)
    assert.ok(await isWriting(), 'others were answered only when the writer had ended')
  } finally {
    follower.kill()
  }
  await ok('rm', '-f', 'writer')
})

test('docker exec -t and run -t lose no output of quick commands', async () => {
  await ok('run', '-d', '--network', 'none', '--name', 'quick', 'busybox', 'sleep', '1000')
  const answers = await Promise.all(
    Array.from({ length: QUICK }, async () => (await docker('exec', '-t', 'quick', 'echo', 'said')).stdout.trim()),
  )
  assert.deepEqual(
    answers,
    Array.from({ length: QUICK }, () => 'said'),
  )
  const runs = await Promise.all(
    Array.from({ length: 5 }, async () =>
      (await docker('run', '--rm', '-t', '--network', 'none', 'busybox', 'echo', 'said')).stdout.trim(),
    ),
  )
  assert.deepEqual(
    runs,
    Array.from({ length: 5 }, () => 'said'),
  )
  await ok('rm', '-f', 'quick')
})

test('docker exec -i loses no output of a command that ends before it has read its input', async () => {
  await ok('run', '-d', '--network', 'none', '--name', 'early', 'busybox', 'sleep', '1000')
  for (let round = 0; round < QUICK; round++) {
    const { status, stdout } = await lab.dockerWith(
      { input: 'abcdef\nghi\n' },
      1,
      'exec',
      '-i',
      'early',
      'sh',
      '-c',
      'head -c 2; exit 3',
    )
    assert.deepEqual([status, stdout], [3, 'ab'])
  }
  await ok('rm', '-f', 'early')
})

test('docker run forwards a signal that comes right after the first output', async () => {
  for (let round = 0; round < 5; round++) {
    const child = spawn(
      'docker',
      [
        'run',
        '--rm',
        '--network',
        'none',
        'busybox',
        'sh',
        '-c',
        'trap "echo caught; exit 5" INT; echo ready; while :; do sleep 0.05; done',
      ],
      { env: { ...process.env, DOCKER_HOST: `unix://${lab.socket(1)}` } },
    )
    child.stdout.once('data', () => child.kill('SIGINT'))
    assert.equal(await new Promise(resolve => child.once('close', resolve)), 5)
  }
})

test('the archive API writes into a container, and refuses members that lead out of it', async () => {
  await ok('run', '-d', '--network', 'none', '--name', 'put', 'busybox', 'sleep', '1000')
  const tar = execFileSync('tar', [
    '-c',
    '-C',
    '/etc',
    '--transform',
    's,^hostname,../../../../tmp/shoal-out,',
    '-P',
    'hostname',
  ])
  const refused = await api('PUT', '/containers/put/archive?path=/tmp', tar)
  assert.deepEqual([refused.status, /outside of where it is unpacked/.test(refused.text)], [400, true])
  assert.equal(
    (await api('PUT', '/containers/put/archive?path=/tmp', execFileSync('tar', ['-cz', '-C', '/etc', 'hostname'])))
      .status,
    200,
  )
  assert.equal(
    await ok('exec', 'put', 'cat', '/tmp/hostname'),
    execFileSync('cat', ['/etc/hostname']).toString().trim(),
  )
  assert.equal((await api('PUT', '/containers/put/archive?path=/nosuch', tar)).status, 404)
  await ok('rm', '-f', 'put')
})

terminalTests(() => lab)
largeStreamTests(() => lab)

/** Prints what the host's journal receives: by perl, because Node has no datagram sockets of Unix. */
const JOURNAL = [
  'mkdir -p /run/systemd && mount -t tmpfs tmpfs /run/systemd && mkdir /run/systemd/journal',
  "exec perl -e 'use IO::Socket::UNIX; $| = 1; my $s = IO::Socket::UNIX->new(Type => SOCK_DGRAM, " +
    'Local => "/run/systemd/journal/socket") or die; print "ready\\n"; ' +
    'while (defined $s->recv(my $b, 65536)) { print $b, "\\n" }\'',
].join('; ')

test('the journald driver numbers the entries of each run of a container', async t => {
  const journal = spawn('bash', [lab.script, 'exec', '1', 'sh', '-c', JOURNAL], {
    env: { ...process.env, LAB: lab.name },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  t.after(() => journal.kill())
  let text = ''
  journal.stdout.on('data', chunk => (text += String(chunk)))
  await eventually('the journal', SOON_MS, async () => text.startsWith('ready') || undefined)
  await ok('run', '--name', 'noted', '--log-driver', 'journald', 'busybox', 'sh', '-c', 'echo one; echo two')
  await ok('start', '-a', 'noted')
  const field = (name: string): readonly (string | undefined)[] =>
    [...text.matchAll(new RegExp(`^${name}=(.*)$`, 'gm'))].map(match => match[1])
  await eventually('both runs', SOON_MS, async () => field('MESSAGE').length === 4 || undefined)
  assert.deepEqual(field('MESSAGE'), ['one', 'two', 'one', 'two'])
  assert.deepEqual(field('CONTAINER_LOG_ORDINAL'), ['1', '2', '1', '2'])
  const [first, second, third, fourth] = field('CONTAINER_LOG_EPOCH')
  assert.match(first ?? '', /^[0-9a-f]{64}$/)
  assert.deepEqual([first === second, first === third, third === fourth], [true, false, true])
  await ok('rm', 'noted')
})
