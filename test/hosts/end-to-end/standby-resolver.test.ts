/** Containers look up names while their daemon restarts, crashes or is stopped. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'

/** Answers every query for an address with 192.0.2.7, until its input ends. */
const UPSTREAM = `
  const { decode, encode } = require('dns-packet'), socket = require('dgram').createSocket('udp4')
  socket.on('message', (bytes, { port, address }) => {
    const { id, questions } = decode(bytes)
    const answers = questions[0].type === 'A' ? [{ type: 'A', name: questions[0].name, data: '192.0.2.7' }] : []
    socket.send(encode({ type: 'response', id, questions, answers }), port, address)
  }).bind(53, '10.99.0.254')
  process.stdin.resume().on('end', () => process.exit())`
const FLAGS = ['--dns', '10.99.0.254']
const LOOK_UP = 'while :; do for name in db outside.test; do nslookup -type=a $name >/dev/null; echo $?; done; done'

let lab: Lab
let stopUpstream: () => void
const pids = new Map<string, string>()

before(async () => {
  lab = await Lab.up('standby', 1, { flags: FLAGS })
  const upstream = spawn('ip', ['netns', 'exec', `${lab.name}-lan`, process.execPath, '-e', UPSTREAM])
  stopUpstream = () => upstream.stdin.end()
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', 'shop')
  await lab.ok(1, 'network', 'create', '--internal', 'closed')
  await lab.ok(1, 'service', 'create', '-q', '--name', 'db', '--network', 'shop', '--init', 'busybox', 'sleep', '900')
  for (const [name, network] of Object.entries({ app: 'shop', vault: 'closed' })) {
    await lab.ok(1, 'run', '-d', '--init', '--name', name, '--network', network, 'busybox', 'sleep', '900')
    pids.set(name, await lab.ok(1, 'inspect', '-f', '{{.State.Pid}}', name))
  }
})

after(async () => {
  stopUpstream()
  await lab[Symbol.asyncDispose]()
})

/** Runs a command in a container without the daemon. */
async function inside(name: string, script: string): Promise<string> {
  return (await run('nsenter', ['-t', pids.get(name) ?? '', '-m', '-n', '/bin/sh', '-c', script])).stdout.trim()
}

async function resolves(container: string, name: string): Promise<boolean> {
  return (await inside(container, `nslookup -type=a ${name} >/dev/null; echo $?`)) === '0'
}

/** The holders of sockets and the standby resolvers. */
function helpers(): readonly { readonly pid: number; readonly isStandby: boolean }[] {
  return readdirSync('/proc').flatMap(pid => {
    const path = `/proc/${pid}/cmdline`
    let command = ''
    try {
      command = readFileSync(path, 'utf8')
    } catch {
      return []
    }
    const isOurs = command.includes('resolver-main.js') && command.includes(lab.folder)
    return isOurs ? { pid: Number(pid), isStandby: !command.includes('--hold') } : []
  })
}

async function untilOnlyHolder(): Promise<number> {
  return eventually('one holder is left', 20_000, async () => {
    const [first, ...others] = helpers()
    return first?.isStandby === false && others.length === 0 ? first.pid : undefined
  })
}

test('no lookup fails through a restart and a crash', async () => {
  await eventually('the upstream answers', 20_000, async () => (await resolves('app', 'outside.test')) || undefined)
  await lab.ok(1, 'exec', '-d', 'app', 'sh', '-c', `(${LOOK_UP}) >/log & echo $! >/pid; wait`)
  const count = async (): Promise<number> => Number(await inside('app', 'wc -l </log'))
  for (const how of ['stop', 'kill', 'stop']) {
    await lab.lab(how, '1')
    const earlier = await count()
    await eventually('lookups go on', 20_000, async () => (await count()) > earlier + 10 || undefined)
    await lab.start(1, ...FLAGS)
  }
  await lab.ok(1, 'exec', 'app', 'sh', '-c', 'kill $(cat /pid)')
  assert.equal(await inside('app', 'sort -u /log'), '0')
})

test('the daemon takes the sockets back, and knows new names at once', async () => {
  const earlier = await lab.ok(1, 'exec', 'app', 'netstat', '-lntu')
  await lab.lab('stop', '1')
  await lab.start(1, ...FLAGS)
  await lab.ok(1, 'run', '-d', '--init', '--name', 'later', '--network', 'closed', 'busybox', 'sleep', '900')
  assert.equal(await inside('vault', 'for i in $(seq 20); do nslookup -type=a later >/dev/null || echo no; done'), '')
  assert.equal(await lab.ok(1, 'exec', 'app', 'netstat', '-lntu'), earlier)
  await untilOnlyHolder()
})

test('without the daemon, an internal network still has its own names and no others', async () => {
  await lab.lab('stop', '1')
  const names = ['vault', 'db', 'outside.test']
  assert.deepEqual(await Promise.all(names.map(name => resolves('vault', name))), [true, false, false])
  await lab.start(1, ...FLAGS)
})

test('a holder that is killed is replaced', async () => {
  const killed = await untilOnlyHolder()
  process.kill(killed, 'SIGKILL')
  const folder = join(lab.folder, 'h1/exec/resolvers')
  const isReplaced = (name: string): boolean => !readFileSync(join(folder, name), 'utf8').includes(`"pid":${killed},`)
  await eventually('the records name another', 20_000, async () => readdirSync(folder).every(isReplaced) || undefined)
  await lab.lab('kill', '1')
  assert(await resolves('app', 'db'))
  await lab.start(1, ...FLAGS)
})

test('nothing stays behind without containers', async () => {
  await lab.ok(1, 'rm', '-f', 'app', 'vault', 'later')
  await lab.ok(1, 'service', 'rm', 'db')
  await eventually('no container is left', 30_000, async () => (await lab.ok(1, 'ps', '-q')) === '' || undefined)
  await lab.lab('stop', '1')
  await eventually('the holder ends', 20_000, async () => helpers().length === 0 || undefined)
})
