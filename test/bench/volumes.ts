/** A move of 100,000 small files and one of 2 GB, beside rsync alone over plain TCP between the same two hosts. */
import { spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs'
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Lab } from '../support/lab.ts'
import { eventually } from '../support/until.ts'
import { bash, VolumeLab } from '../support/volume-lab.ts'
import { memoryMiB, quantile, timed, type Row } from './measure.ts'

const [FOLDERS, FILES_IN_FOLDER, FILE_BYTES] = [100, 1_000, 2_000]
const LARGE_MIB = 1_908
const ROUNDS_MAX = 3
/** Files that changed this recently count as being written. */
const SETTLE_MS = 2_500
const SAMPLE_MS = 500

export async function volumes(rounds: number): Promise<readonly (Row & { readonly peer?: number })[]> {
  await using lab = await Lab.up('shoalbenchvol', 2)
  await lab.form(2, 1)
  const cluster = new VolumeLab(lab)
  await cluster.create('db', ['data'])
  let host = await cluster.hostOf('db')
  await fill(cluster.dataOf(host, 'data'))
  const figures: Record<string, number[]> = {}
  const note = (name: string, value: number): number => (figures[name] ??= []).push(value)
  const idleMiB = memoryMiB(new RegExp(`${lab.folder}/h[12]/data`))
  const plain = join(lab.folder, 'plain')
  for (let round = 0; round < Math.min(rounds, ROUNDS_MAX); round++) {
    await bash('rm -rf "$1"; sync', plain)
    await sleep(SETTLE_MS)
    note('rsync', await rsyncAlone(lab, host, plain))
    let peakMiB = 0
    const sampler = setInterval(() => {
      peakMiB = Math.max(peakMiB, memoryMiB(new RegExp(`${lab.folder}/h[12]/(data|exec)`)))
    }, SAMPLE_MS)
    note('move', await timed(() => cluster.shoal('volume', 'move', 'data')).finally(() => clearInterval(sampler)))
    note('memory', peakMiB - idleMiB)
    note('pause', (await cluster.until('data')).Origin?.PauseMs ?? NaN)
    await lab.ok(
      host,
      'volume',
      'rm',
      await eventually(
        'old data',
        60_000,
        async () => (await lab.ok(host, 'volume', 'ls', '-q', '-f', 'name=epoch')) || undefined,
      ),
    )
    host = await cluster.hostOf('db', 3 - host)
  }
  const label = (text: string): Promise<string> =>
    cluster.docker('service', 'update', '-d', '--label-add', `shoal.volume.${text}`, 'db')
  await label('freeze=1m')
  await label('copies=1')
  let { Copies } = await cluster.until('data', ({ Copies }) => Copies.length > 0)
  // The first of these copies has no spare to update.
  for (let round = 0; round <= Math.min(rounds, ROUNDS_MAX); round++) {
    const kind = round === 0 ? 'second' : 'later'
    change(cluster.dataOf(host, 'data'), round)
    await bash('sync')
    await sleep(SETTLE_MS)
    note(`${kind} rsync`, await rsyncAlone(lab, host, plain))
    await label('every=5s')
    const { Copying } = await cluster.until('data', ({ Copying }) => Copying !== undefined)
    await label('every=1h')
    const before = Copies[0]?.Time
    ;({ Copies } = await cluster.until('data', ({ Copies }) => Copies[0]?.Time !== before))
    note(kind, Date.now() - Date.parse(Copying?.StartedAt ?? ''))
    await sleep(SETTLE_MS)
  }
  const median = (name: string): number => quantile(figures[name] ?? [], 0.5)
  return [
    { name: 'volume.move (peer: rsync)', value: median('move'), peer: median('rsync'), unit: 'ms' },
    { name: 'volume.move.pause', value: median('pause'), unit: 'ms' },
    { name: 'volume.move.memory.added', value: median('memory'), unit: 'MiB' },
    { name: 'volume.copy.1%.second (peer: rsync)', value: median('second'), peer: median('second rsync'), unit: 'ms' },
    { name: 'volume.copy.1%.later (peer: rsync)', value: median('later'), peer: median('later rsync'), unit: 'ms' },
  ]
}

async function fill(data: string): Promise<void> {
  for (let folder = 0; folder < FOLDERS; folder++) {
    mkdirSync(join(data, String(folder)))
    for (let file = 0; file < FILES_IN_FOLDER; file++)
      writeFileSync(join(data, `${folder}/${file}`), randomBytes(FILE_BYTES))
  }
  await bash(`head -c ${LARGE_MIB}M /dev/urandom >"$1/large"`, data)
}

/** Rewrites one of a hundred files, and one of a hundred mebibytes of the large one. */
function change(data: string, round: number): void {
  for (let folder = 0; folder < FOLDERS; folder++)
    for (let file = round; file < FILES_IN_FOLDER; file += 100)
      writeFileSync(join(data, `${folder}/${file}`), randomBytes(FILE_BYTES))
  const large = openSync(join(data, 'large'), 'r+')
  for (let at = round; at < LARGE_MIB; at += 100) writeSync(large, randomBytes(2 ** 20), 0, 2 ** 20, at * 2 ** 20)
  closeSync(large)
}

/** One pass without encryption, and the flush that a move has too. @returns its duration */
async function rsyncAlone(lab: Lab, from: number, into: string): Promise<number> {
  const config = join(lab.folder, 'rsyncd.conf')
  const data = join(lab.folder, `h${from}/data/volumes/data/_data`)
  writeFileSync(config, `reverse lookup = no\n[v]\npath = ${data}\nuid = 0\ngid = 0\nnumeric ids = yes\n`)
  const pid = readFileSync(join(lab.folder, `h${from}/host.pid`), 'utf8').trim()
  const server = spawn('nsenter', ['-t', pid, '-n', 'rsync', '--daemon', '--no-detach', `--config=${config}`], {
    stdio: 'ignore',
  })
  try {
    await sleep(SAMPLE_MS)
    const command = `rsync -aHAXS --numeric-ids --delete --inplace rsync://10.99.0.${from}/v/ "$1/" && sync -f "$1"`
    return await timed(() => bash(`ip netns exec ${lab.name}-h${3 - from} bash -c '${command}' - "$1"`, into))
  } finally {
    server.kill()
  }
}
