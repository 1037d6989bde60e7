/** PostgreSQL under writes on a sticky volume, while hosts die and cables are pulled. */
import assert from 'node:assert/strict'
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { StickyVolumeJson } from '../../../../src/api/engine/sticky-volume-json.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { importPostgres, PostgresWriter } from '../../../support/postgres.ts'
import { eventually } from '../../../support/until.ts'
import { bash, hostNumber, VolumeLab, WAIT_MS } from '../../../support/volume-lab.ts'

const MANAGERS = [1, 2, 3]
const WORKERS = [4, 5]
const PORT = 5432
/** The time of a copy is told by the leader, which hears of it a moment later. */
const REPORT_DELAY_MS = 1_000
let lab: Lab
let cluster: VolumeLab
let writer: PostgresWriter

before(async () => {
  lab = await Lab.up('shoalfaults', 5, { images: false })
  await Promise.all([lab.form(5, 3), importPostgres(lab, WORKERS)])
  cluster = new VolumeLab(lab)
  await cluster.docker('swarm', 'update', '--dispatcher-heartbeat', '2s')
  mkdirSync(join(lab.folder, 'witness'))
  const flags = [
    ...[
      '--mount',
      `type=bind,src=${join(lab.folder, 'witness')},dst=/witness`,
      '-e',
      'NODE={{.Node.Hostname}} {{.Task.ID}}',
    ],
    ...['--constraint', 'node.role==worker', '-p', `${PORT}:5432`],
  ]
  await cluster.create('db', ['db'], ...flags, 'postgres')
  writer = new PostgresWriter(lab, PORT)
  await writer.progress()
})
after(async () => dispose(writer, lab))

const otherWorker = (host: number): number => 9 - host
const ballast = (host: number): string => join(cluster.dataOf(host, 'db'), 'ballast')

/** Each epoch has one host that writes, and no two tasks overlap, not even on one host. */
async function assertOneWriter(): Promise<void> {
  const withoutRepeats = (lines: readonly string[]) => lines.filter((line, at) => line !== lines[at - 1])
  const tasks = withoutRepeats(readFileSync(join(lab.folder, 'witness/writers'), 'utf8').trim().split('\n'))
  assert.equal(tasks.length, new Set(tasks).size, `tasks overlap: ${[...new Set(tasks.slice(-4))].join(', ')}`)
  const hosts = withoutRepeats(tasks.map(line => line.split(' ')[0] ?? ''))
  const { Epoch, Node } = await cluster.until('db')
  assert.deepEqual([hosts.length, hosts.at(-1)], [Epoch, Node], hosts.join(' '))
}

async function assertNothingLost(): Promise<void> {
  await writer.progress()
  assert.deepEqual(await writer.lost(), [])
  await assertOneWriter()
}

async function powerOff(host: number): Promise<void> {
  // At once; the script takes a moment to find all processes.
  process.kill(lab.pid(host, 'daemon'), 'SIGKILL')
  await lab.lab('reboot', String(host))
}

async function untilDown(host: number): Promise<void> {
  await eventually(`h${host} is down`, WAIT_MS, async () =>
    (await cluster.docker('node', 'inspect', '-f', '{{.Status.State}}', `h${host}`)) === 'down' ? true : undefined,
  )
}

async function powerOn(host: number): Promise<void> {
  await lab.start(host)
  await cluster.untilReady(host)
}

async function findLeader(): Promise<number> {
  return eventually('a leader', WAIT_MS, async () => {
    const nodes = await cluster.docker('node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
    return nodes.includes('Unreachable') ? undefined : Number(/h(\d) Leader/.exec(nodes)?.[1]) || undefined
  })
}

type Fault = (hosts: { source: number; target: number; leader: number }) => Promise<void>

const lose =
  (side: 'source' | 'target'): Fault =>
  async hosts => {
    await powerOff(hosts[side])
    await untilDown(hosts[side])
    await powerOn(hosts[side])
  }

const FAULTS: Readonly<Record<string, Fault>> = {
  'the source is killed': lose('source'),
  'the target is killed': lose('target'),
  'the leader is killed': async ({ leader }) => {
    for (const what of ['daemon', 'manager'] as const) process.kill(lab.pid(leader, what), 'SIGKILL')
    await cluster.until('db', ({ Move }) => Move === undefined)
    await powerOn(leader)
  },
  'the source is cut off': async ({ source }) => {
    await lab.lab('cut', String(source))
    await untilDown(source)
    await lab.lab('mend', String(source))
    await cluster.untilReady(source)
  },
}

const STEPS: Readonly<Record<string, (volume: StickyVolumeJson) => boolean>> = {
  'the first pass': ({ ID, Move }) => {
    const tree = join(cluster.volumesFolder(hostNumber(Move?.To)), '.trees', ID, Move?.ID ?? '', 'data')
    return existsSync(tree) && readdirSync(tree).length > 0
  },
  'the stop': ({ Move }) => Move?.Phase === 'stopping',
  'the last pass': ({ Move }) => Move?.Phase === 'finishing',
}

test('a drain and a move lose no write', async t => {
  const from = await cluster.hostOf('db')
  let sinceMs = Date.now()
  await cluster.docker('node', 'update', '--availability', 'drain', `h${from}`)
  await cluster.hostOf('db', otherWorker(from))
  await assertNothingLost()
  t.diagnostic(`drain: no write for ${writer.longestGapMs(sinceMs)} ms`)
  await cluster.docker('node', 'update', '--availability', 'active', `h${from}`)
  sinceMs = Date.now()
  t.diagnostic(
    await cluster.shoal('volume', 'move', 'db', '--to', `h${from}`).then(said => said.split('\n').at(-1) ?? ''),
  )
  await assertNothingLost()
  t.diagnostic(`move: no write for ${writer.longestGapMs(sinceMs)} ms; ${writer.acknowledged.size} writes are there`)
  // So that each pass lasts long enough to be interrupted.
  await bash('head -c 100M /dev/urandom >"$1"', ballast(from))
})

test('a killed host keeps the service waiting, and has every write when it is back', async () => {
  const host = await cluster.hostOf('db')
  await powerOff(host)
  await cluster.errorOf('db', /data of volume db is on node h\d, which has been down since/)
  assert.equal(await lab.ok(otherWorker(host), 'ps', '-q'), '')
  await powerOn(host)
  await assertNothingLost()
})

for (const [step, isReached] of Object.entries(STEPS))
  for (const [fault, inflict] of Object.entries(FAULTS))
    test(`no write is lost when ${fault} during ${step}`, async t => {
      const source = await cluster.hostOf('db')
      const leader = await findLeader()
      cluster.manager = MANAGERS.find(host => host !== leader) ?? 1
      await cluster.shoal('volume', 'move', '-d', 'db')
      if (step === 'the last pass') {
        await cluster.until('db', ({ Move }) => Move?.Phase === 'stopping')
        appendFileSync(ballast(source), 'x')
      }
      await cluster.until('db', isReached)
      await inflict({ source, target: otherWorker(source), leader })
      const { Node, MoveFailure } = await cluster.until('db', ({ State }) => State === 'here')
      await assertNothingLost()
      t.diagnostic(Node === `h${source}` ? `stayed: ${MoveFailure?.Message}` : 'moved')
    })

/** Only writes after the copy's time may be missing, and the service names that time. */
async function assertLossIsNamed(copyTime: string): Promise<string> {
  await writer.progress()
  const said = await cluster.errorOf(
    'db',
    new RegExp(`continued from the copy of ${copyTime.slice(0, 19).replace('T', ' ')}`),
  )
  const lost = await writer.lost()
  assert.deepEqual(
    lost.filter(atMs => atMs < Date.parse(copyTime) - REPORT_DELAY_MS),
    [],
  )
  if (lost.length > 0) writer.forget(Math.min(...lost), Math.max(...lost))
  return `${said}: ${lost.length} writes`
}

async function untilCopied(): Promise<number> {
  const sinceMs = Date.now()
  const { Node } = await cluster.until('db', ({ Copies }) => Date.parse(Copies[0]?.Time ?? '') > sinceMs)
  return hostNumber(Node)
}

async function lastCopyTime(): Promise<string> {
  return (await cluster.until('db', ({ State, Copying }) => State === 'away' && !Copying)).Copies[0]?.Time ?? ''
}

test('after the loss of a host the service goes on from a copy, and says from when', async t => {
  await cluster.docker(
    'service',
    'update',
    '-d',
    '--label-add',
    'shoal.volume.copies=1',
    '--label-add',
    'shoal.volume.every=10s',
    'db',
  )
  await untilCopied()
  const host = await untilCopied()
  await powerOff(host)
  const copyTime = await lastCopyTime()
  await cluster.errorOf('db', /`shoal volume move db --from-copy` starts it from the copy of/)
  await cluster.shoal('volume', 'move', 'db', '--from-copy', '--force')
  t.diagnostic(await assertLossIsNamed(copyTime))
  await powerOn(host)
  const aside = `db.epoch-${(await cluster.until('db')).Epoch - 1}`
  await eventually('the old data is set aside', WAIT_MS, async () => lab.ok(host, 'volume', 'inspect', aside))
  await assertNothingLost()
})

test('a daemon that is killed during a freeze leaves the database running', async () => {
  const host = await untilCopied()
  const [id] = (await lab.ok(host, 'ps', '-q', '--no-trunc')).split('\n')
  const files = [
    `freezer/shoalfaults-lab/h${host}/docker-${id}/freezer.state`,
    `shoalfaults-lab/h${host}/docker-${id}/cgroup.events`,
  ]
  const file = files.map(each => join('/sys/fs/cgroup', each)).find(existsSync) ?? ''
  const isFrozen = (): boolean => /FROZEN|frozen 1/.test(readFileSync(file, 'utf8'))
  await eventually('a copy freezes the database', WAIT_MS, async () => isFrozen() || undefined, 5)
  process.kill(lab.pid(host, 'daemon'), 'SIGKILL')
  await eventually('it is thawed', 10_000, async () => !isFrozen() || undefined)
  await powerOn(host)
  await assertNothingLost()
})

const SILENCES: Readonly<Record<string, readonly [begin: string, end: (host: number) => Promise<unknown>]>> = {
  'is cut off': ['cut', host => lab.lab('mend', String(host))],
  'has lost its daemon': ['kill', host => lab.start(host)],
}

for (const [silence, [begin, end]] of Object.entries(SILENCES))
  test(`with failover, a host that ${silence} stops writing before its copy takes over`, async t => {
    await cluster.docker('service', 'update', '-d', '--label-add', 'shoal.volume.failover=15s', 'db')
    const host = await untilCopied()
    const leases = join(lab.folder, `h${host}/exec/sticky-volumes/leases`)
    await eventually('the host holds a lease', WAIT_MS, async () =>
      readdirSync(leases).find(name => name.endsWith('.lease')),
    )
    await untilCopied()
    const sinceMs = Date.now()
    await lab.lab(begin, String(host))
    const copyTime = await lastCopyTime()
    await cluster.hostOf('db', otherWorker(host))
    t.diagnostic(`${await assertLossIsNamed(copyTime)}; no write for ${writer.longestGapMs(sinceMs)} ms`)
    await end(host)
    await cluster.untilReady(host)
    await assertNothingLost()
  })
