/**
 * Input and output at once: 100 MB through a container as a filter, by each command, client and way to the daemon, at
 * each pair of speeds, beside today's dockerd. Prints the table.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { Lab } from '../../../support/lab.ts'
import { sendThrough, textOf, type Pace } from '../../../support/paced-streams.ts'
import { Peer } from '../../../support/peer.ts'
import { COMMANDS, startLocally, startOnWorker, type Command, type Way } from './stream-table/commands.ts'

const BYTES = 100_000_000
/** Part of the data after which a side ends early. */
const EARLY = 0.1
/** The ways in which a client finds that its output is closed. */
const BROKEN_PIPE = /^(SIGPIPE|status 141|status 1 write \/dev\/stdout: .*)$/
/** Longer than the monitor waits for an attachment that only watches. */
const LONG_STOP_MS = 12_000
const DOCKERD_TRIES = 3
const SLEEP = ['sleep', '3600']

type Column = Pick<Pace, 'isReaderSlow' | 'isWriterSlow'> & { readonly endsEarly?: 'process' | 'reader' }
const COLUMNS: Readonly<Record<string, Column>> = {
  'reader slow': { isReaderSlow: true },
  'writer slow': { isWriterSlow: true },
  both: { isReaderSlow: true, isWriterSlow: true },
  'process ends early': { isReaderSlow: true, endsEarly: 'process' },
  'reader closes early': { endsEarly: 'reader' },
}

type Name = keyof typeof COMMANDS
type Client = 'docker' | 'shoal' | 'API'
type Route = 'unix' | 'TCP' | 'TLS' | 'other node' | 'TLS, other node'
const LOCAL: readonly Name[] = ['run -i', 'start -ai', 'attach', 'exec -i']
const ROWS: readonly (readonly [Client, Route, readonly Name[]])[] = [
  ['docker', 'unix', LOCAL],
  ['shoal', 'unix', LOCAL],
  ['docker', 'TCP', ['run -i', 'exec -i']],
  ['shoal', 'TCP', ['run -i']],
  ['docker', 'TLS', ['run -i', 'attach']],
  ['shoal', 'TLS', ['start -ai', 'exec -i']],
  ['docker', 'other node', ['exec -i']],
  ['shoal', 'TLS, other node', ['attach']],
  ['API', 'unix', ['exec -it', 'attach/ws']],
  ['API', 'other node', ['exec -it', 'attach/ws']],
]

const folder = mkdtempSync(join(tmpdir(), 'stream-table-'))
const PEM = join(folder, 'pair.pem')
const TLS = ['--tlsverify', '--tlscacert', PEM, '--tlscert', PEM, '--tlskey', PEM]
const data = textOf(BYTES)
const table = [['command', 'client', 'way', ...Object.keys(COLUMNS)]]
const ofDockerd = new Map<Name, readonly string[]>()
const idle = new Map<string, string>()
const started: AsyncDisposable[] = []
let lab: Lab
let peer: Peer

before(async () => {
  writeFileSync(PEM, certificatePair('localhost'))
  peer = await Peer.up('shoaltablepeer')
  started.push(peer)
  lab = await Lab.up('shoaltable', 0, { idleHosts: 2, images: false })
  started.push(lab)
  await Promise.all([lab.start(1, '-H', 'tcp://127.0.0.1:2376', ...TLS), lab.start(2, '-H', 'tcp://127.0.0.1:2375')])
  await lab.importBusybox([1, 2])
  await lab.form(2, 1)
})
after(async () => {
  const widths = table[0]?.map((_, at) => Math.max(...table.map(row => row[at]?.length ?? 0))) ?? []
  for (const row of table) console.log(`| ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`)
  await Promise.all(started.map(async hosts => hosts[Symbol.asyncDispose]()))
  rmSync(folder, { recursive: true })
})

async function wayTo(socket: string, client: readonly string[], startOn = startLocally): Promise<Way> {
  const start = (command: readonly string[]): Promise<string> => startOn(socket, command)
  const place = `${socket} ${startOn.name}`
  idle.set(place, idle.get(place) ?? (await start(SLEEP)))
  return { socket, client, start, idle: idle.get(place) ?? '', isDockerd: socket === peer.socket() }
}

function wayToShoal(client: Client, route: Route): Promise<Way> {
  const host = route === 'TCP' ? 2 : 1
  const address = route.startsWith('TLS')
    ? ['tcp://localhost:2376', ...TLS]
    : [route === 'TCP' ? 'tcp://localhost:2375' : `unix://${lab.socket(host)}`]
  const program = client === 'shoal' ? resolve('deploy/bin/shoal') : 'docker'
  const words = ['nsenter', `--net=/run/netns/${lab.name}-h${host}`, program, '--config', folder, '-H', ...address]
  return wayTo(lab.socket(host), words, route.endsWith('other node') ? startOnWorker : startLocally)
}

/** A script that passes so many bytes on and ends. */
function passOn(bytes: number): string {
  return `dd bs=100000 count=${bytes / 100_000} iflag=fullblock 2>/dev/null`
}

async function cellOf(command: Command, way: Way, { endsEarly, ...speeds }: Column): Promise<string> {
  const { keepsInputOpen = false, bytes: all = BYTES } = command
  const limit = endsEarly === 'process' ? all * EARLY : keepsInputOpen ? all : undefined
  const script = limit === undefined ? 'cat' : passOn(limit)
  const pace = { ...speeds, keepsInputOpen, readerLeavesAt: endsEarly === 'reader' ? all * EARLY : Infinity }
  const { bytes, end } = await sendThrough(await command.open(way, script), data.subarray(0, all), pace)
  return `${bytes / 1e6} MB, ${end.replace(BROKEN_PIPE, 'broken pipe')}`
}

function rowOf(name: Name, way: Way): Promise<readonly string[]> {
  return Promise.all(Object.values(COLUMNS).map(column => cellOf(COMMANDS[name], way, column)))
}

async function dockerdRow(name: Name, client: Client): Promise<readonly string[]> {
  const known = ofDockerd.get(name)
  if (known !== undefined) return known
  const socket = peer.socket()
  const way = await wayTo(socket, ['docker', '--config', folder, '-H', `unix://${socket}`])
  let row = await rowOf(name, way)
  // dockerd waits only 2 s for the last output of a process, which a busy machine may miss.
  for (let tries = 1; tries < DOCKERD_TRIES && !isDeepStrictEqual(row, rightRow(COMMANDS[name], client)); tries++)
    row = await rowOf(name, way)
  const version = (await peer.docker(['version', '-f', '{{.Server.Version}}'])).stdout.split('+')[0]?.trim()
  table.push([name, client === 'API' ? client : 'docker', `dockerd ${version}`, ...row])
  ofDockerd.set(name, row)
  return row
}

function rightRow({ bytes = BYTES }: Command, client: Client): readonly string[] {
  const [end, left] = client === 'API' ? ['closed', 'closed'] : ['status 0', 'broken pipe']
  const [whole, part] = [`${bytes / 1e6} MB, ${end}`, `${(bytes * EARLY) / 1e6} MB`]
  return [whole, whole, whole, `${part}, ${end}`, `${part}, ${left}`]
}

for (const name of Object.keys(COMMANDS) as Name[])
  for (const [client, route] of ROWS.filter(([, , names]) => names.includes(name)))
    test(`${name} (${client}, ${route}) passes input and output at once, at any two speeds`, async () => {
      const theirs = await dockerdRow(name, client)
      const ours = await rowOf(name, await wayToShoal(client, route))
      table.push([name, client, route, ...ours])
      assert.deepEqual(ours, rightRow(COMMANDS[name], client))
      // dockerd resets a connection with unread input, and a client in Node then loses the last output at times.
      const isCompared = (_: string, at: number): boolean =>
        client !== 'API' || Object.values(COLUMNS)[at]?.endsEarly !== 'process'
      assert.deepEqual(ours.filter(isCompared), theirs.filter(isCompared))
    })

test('an attachment that pipes input in gets all output, however long its reader stops', async () => {
  const filter = await COMMANDS.attach.open(await wayToShoal('docker', 'unix'), passOn(BYTES * EARLY))
  const pace = { isReaderSlow: true, stopMs: LONG_STOP_MS, keepsInputOpen: true }
  const part = data.subarray(0, BYTES * EARLY)
  assert.deepEqual(await sendThrough(filter, part, pace), { bytes: part.length, end: 'status 0' })
})
