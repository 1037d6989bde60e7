import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readFileSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { randomInt } from '../../base/random.ts'
import { SeededRandom } from '../clock/seeded-random.ts'
import { rounds } from '../../../test/support/rounds.ts'
import { crc32c } from './crc32c.ts'
import { NodeLogDisk, type LogDisk } from './log-disk.ts'
import type { LogKey } from './log-seal.ts'
import { HEAD_BYTES } from './segment-format.ts'
import { SegmentLog, type SegmentLogOptions } from './segment-log.ts'
import { SimulatedLogDisk } from './simulated-log-disk.ts'

const root = mkdtempSync(join(tmpdir(), 'shoal-segment-log-'))
after(() => rmSync(root, { recursive: true }))
const SEGMENT_BYTES = 8192
const OPTIONS: SegmentLogOptions = { owner: { clusterId: 'cluster', nodeId: 'node' }, segmentBytes: SEGMENT_BYTES }
const KEYS: readonly LogKey[] = ['a', 'b'].map(letter => ({
  id: letter.repeat(32),
  key: new Uint8Array(32).fill(letter.charCodeAt(0)),
}))
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

let places = 0
function newFolder(): string {
  return join(root, String(places++))
}

function textsOf(log: SegmentLog): readonly string[] {
  const texts: string[] = []
  for (let group = log.read(log.start); group !== undefined; group = log.read(group.next))
    texts.push(...group.records.map(record => new TextDecoder().decode(record)))
  return texts
}

function reopened(disk: LogDisk, options = OPTIONS): readonly string[] {
  const log = SegmentLog.open(disk, options)
  try {
    return textsOf(log)
  } finally {
    log.close()
  }
}

/** A folder with a log of three segments, as after kill -9 of an idle process, and its records. */
function writtenFolder(): { readonly folder: string; readonly records: readonly string[] } {
  const folder = newFolder()
  const log = SegmentLog.open(new NodeLogDisk(folder), OPTIONS)
  const records = Array.from({ length: 8 }, (_, i) => `${i} ${'x'.repeat(1000)}`)
  for (const record of records) {
    log.append([bytes(record)])
    log.prepare()
  }
  const copy = newFolder()
  cpSync(folder, copy, { recursive: true })
  log.close()
  assert.equal(readdirSync(copy).filter(name => name.endsWith('.log')).length, 3)
  return { folder: copy, records }
}

const segmentOf = (folder: string, number: number): string =>
  join(folder, `${number.toString(16).padStart(16, '0')}.log`)

function flip(contents: Buffer, at: number): void {
  contents.writeUInt8(contents.readUInt8(at) ^ 0x40, at)
}

function alter(path: string, change: (contents: Buffer) => void): void {
  const contents = readFileSync(path)
  change(contents)
  writeFileSync(path, contents)
}

test('CRC-32C has the check value of RFC 3720, also when computed in parts', () => {
  assert.equal(crc32c(bytes('123456789')), 0xe3069283)
  assert.equal(crc32c(bytes('6789'), crc32c(bytes('12345'))), 0xe3069283)
})

test('a log of several segments is read back completely, and can be continued', () => {
  const { folder, records } = writtenFolder()
  const log = SegmentLog.open(new NodeLogDisk(folder), OPTIONS)
  log.append([bytes('more')])
  assert.deepEqual(textsOf(log), [...records, 'more'])
  log.close()
  assert.deepEqual(reopened(new NodeLogDisk(folder)), [...records, 'more'])
})

/** Possible disk damage. Each must be detected, because a silent gap would lose acknowledged records. */
const DAMAGES: readonly (readonly [name: string, damage: (folder: string) => void, message: RegExp])[] = [
  [
    'a byte flipped in the first segment',
    folder =>
      alter(segmentOf(folder, 1), contents => {
        flip(contents, HEAD_BYTES + 40)
      }),
    /damaged in 0{15}1\.log at offset 4096/,
  ],
  [
    "a byte flipped in a group's header",
    folder =>
      alter(segmentOf(folder, 2), contents => {
        flip(contents, HEAD_BYTES + 2)
      }),
    /damaged in 0{15}2\.log/,
  ],
  [
    'a byte flipped in the last group',
    folder =>
      alter(segmentOf(folder, 3), contents => {
        flip(contents, HEAD_BYTES + 1100)
      }),
    /damaged in 0{15}3\.log/,
  ],
  [
    'a zeroed page',
    folder =>
      alter(segmentOf(folder, 1), contents => {
        contents.fill(0, HEAD_BYTES, HEAD_BYTES + 2048)
      }),
    /damaged in 0{15}1\.log/,
  ],
  [
    'a zeroed tail of the last segment',
    folder =>
      alter(segmentOf(folder, 3), contents => {
        contents.fill(0, HEAD_BYTES)
      }),
    /damaged in 0{15}3\.log/,
  ],
  ['a cut tail', folder => truncateSync(segmentOf(folder, 3), HEAD_BYTES + 100), /damaged in 0{15}3\.log/],
  [
    'a cut tail of a segment in the middle',
    folder => truncateSync(segmentOf(folder, 2), HEAD_BYTES + 100),
    /damaged in 0{15}2\.log/,
  ],
  ['a removed segment in the middle', folder => rmSync(segmentOf(folder, 2)), /segment 0{15}2\.log is missing/],
  ['a removed last segment', folder => rmSync(segmentOf(folder, 3)), /segment 0{15}3\.log is missing/],
  [
    'a damaged head',
    folder =>
      alter(segmentOf(folder, 2), contents => {
        flip(contents, 20)
      }),
    /damaged in 0{15}2\.log at offset 0/,
  ],
  ['an emptied segment', folder => truncateSync(segmentOf(folder, 1), 0), /damaged in 0{15}1\.log at offset 0/],
  [
    'a segment in the place of another',
    folder => cpSync(segmentOf(folder, 1), segmentOf(folder, 2)),
    /damaged in 0{15}2\.log/,
  ],
  [
    'a segment of an older copy',
    folder => {
      const { folder: other } = writtenFolder()
      alter(segmentOf(other, 3), contents => {
        contents.fill(0, HEAD_BYTES + 10)
      })
      cpSync(segmentOf(other, 3), segmentOf(folder, 3))
    },
    /damaged in 0{15}3\.log/,
  ],
]

for (const [name, damage, message] of DAMAGES) {
  test(`${name} is noticed at open, and the message tells the way out`, () => {
    const { folder } = writtenFolder()
    damage(folder)
    assert.throws(
      () => SegmentLog.open(new NodeLogDisk(folder), OPTIONS),
      (error: Error & { code?: string }) => {
        assert.equal(error.code, 'log-damaged')
        assert.match(error.message, message)
        assert.match(error.message, /docker swarm leave --force.*docker node rm.*restore the folder from a backup/s)
        return true
      },
    )
  })
}

test('any flipped byte in flushed data is detected', () => {
  const { folder } = writtenFolder()
  const path = segmentOf(folder, 3)
  const contents = readFileSync(path)
  const end = contents.findLastIndex((byte, at) => at >= HEAD_BYTES && byte !== 0) + 1
  for (let at = HEAD_BYTES; at < end; at += 7) {
    const flipped = Buffer.from(contents)
    flip(flipped, at)
    writeFileSync(path, flipped)
    assert.throws(() => reopened(new NodeLogDisk(folder)), { code: 'log-damaged' }, `offset ${at}`)
  }
})

test('a log with a newer format, another owner or a missing key has its own error', () => {
  const { folder } = writtenFolder()
  assert.throws(
    () => reopened(new NodeLogDisk(folder), { ...OPTIONS, owner: { clusterId: 'cluster', nodeId: 'other' } }),
    { code: 'log-foreign', message: /belongs to node node of cluster cluster, not to node other/ },
  )
  alter(segmentOf(folder, 1), contents => {
    contents.writeUInt32LE(3, 8)
    contents.writeUInt32LE(crc32c(contents.subarray(0, 508)), 508)
  })
  assert.throws(() => reopened(new NodeLogDisk(folder)), { code: 'log-format-unknown' })
  const sealed = new NodeLogDisk(newFolder())
  SegmentLog.open(sealed, { ...OPTIONS, keys: KEYS }).close()
  assert.throws(() => reopened(sealed), { code: 'log-key-missing' })
})

test('an encrypted log has no readable records, and opens only with its key', () => {
  const folder = newFolder()
  const options = { ...OPTIONS, keys: KEYS.slice(0, 1) }
  const log = SegmentLog.open(new NodeLogDisk(folder), options)
  log.append([bytes('a secret')])
  log.close()
  assert.equal(readFileSync(segmentOf(folder, 1)).includes('secret'), false)
  assert.deepEqual(reopened(new NodeLogDisk(folder), options), ['a secret'])
  const wrong = [{ id: KEYS[0]?.id ?? '', key: new Uint8Array(32) }]
  assert.throws(() => reopened(new NodeLogDisk(folder), { ...OPTIONS, keys: wrong }), { code: 'log-key-wrong' })
})

test('after a key change the old key is needed until its segments are dropped', () => {
  const [first, second] = KEYS as readonly [LogKey, LogKey]
  const disk = new NodeLogDisk(newFolder())
  const log = SegmentLog.open(disk, { ...OPTIONS, keys: [first] })
  log.append([bytes('old')])
  log.useKeys([second, first])
  const segment = log.append([bytes('new')])
  assert.deepEqual(textsOf(log), ['old', 'new'])
  assert.deepEqual(log.keyIds, [first.id, second.id])
  log.drop(segment)
  assert.deepEqual(log.keyIds, [second.id])
  log.close()
  assert.deepEqual(reopened(disk, { ...OPTIONS, keys: [second] }), ['new'])
})

test('a log that continues under other keys leaves no empty segments', () => {
  const folder = newFolder()
  const options = { ...OPTIONS, segmentBytes: 1024 * 1024, keys: KEYS }
  const log = SegmentLog.open(new NodeLogDisk(folder), options)
  for (let i = 0; i < 6; i++) {
    log.append([bytes(`under key ${i % 2}`)])
    log.useKeys([KEYS[(i + 1) % 2] as LogKey, ...KEYS])
  }
  log.close()
  const sizes = readdirSync(folder)
    .filter(name => name.endsWith('.log'))
    .sort()
    .map(name => statSync(join(folder, name)).size)
  assert.equal(sizes.length, 7)
  assert.ok(
    sizes.slice(0, -1).every(size => size < 2 * HEAD_BYTES),
    String(sizes),
  )
  assert.deepEqual(
    reopened(new NodeLogDisk(folder), options),
    [0, 1, 0, 1, 0, 1].map(key => `under key ${key}`),
  )
  assert.deepEqual(reopened(new NodeLogDisk(folder), options).length, 6, 'and again after it was opened')
})

test('records larger than a segment are read back', () => {
  const disk = new NodeLogDisk(newFolder())
  const log = SegmentLog.open(disk, OPTIONS)
  const large = 'x'.repeat(9 * 1024 * 1024)
  log.append([bytes('small'), bytes(large), bytes('small')])
  log.append([bytes('next')])
  log.close()
  assert.deepEqual(
    reopened(disk).map(text => text.length),
    [5, large.length, 5, 4],
  )
})

test('on a full disk an append fails, and later ones are not acknowledged', () => {
  const disk = new SimulatedLogDisk()
  const log = SegmentLog.open(disk, OPTIONS)
  log.append([bytes('first')])
  disk.failure = new Error('ENOSPC: no space left on device')
  assert.throws(() => log.append([bytes('second')]), {
    code: 'log-write-failed',
    message: /no space left on device; free or repair the disk/,
  })
  disk.failure = undefined
  assert.throws(() => log.append([bytes('third')]), { code: 'log-write-failed' })
  assert.equal(reopened(disk)[0], 'first')
})

test('a disk that fills up during a write keeps acknowledged records, and the log continues once there is room', () => {
  for (let roomBytes = 0; roomBytes < 4 * SEGMENT_BYTES; roomBytes += 500) {
    const disk = new SimulatedLogDisk()
    let log = SegmentLog.open(disk, OPTIONS)
    const acknowledged: string[] = []
    disk.room = { bytes: roomBytes }
    assert.throws(
      () => {
        for (;;) {
          const text = `${acknowledged.length} ${'y'.repeat(700)}`
          log.append([bytes(text)])
          acknowledged.push(text)
        }
      },
      { code: 'log-write-failed', message: /ENOSPC/ },
    )
    log.close()
    disk.room = undefined
    log = SegmentLog.open(disk, OPTIONS)
    assert.deepEqual(textsOf(log).slice(0, acknowledged.length), acknowledged)
    log.append([bytes('more')])
    assert.equal(textsOf(log).at(-1), 'more')
    log.close()
  }
})

test('after a machine crash at any operation, acknowledged records survive in order', () => {
  let losses = 0
  for (let seed = 0; seed < rounds(400); seed++) {
    const random = new SeededRandom(seed)
    const disk = new SimulatedLogDisk()
    let acknowledged: string[] = []
    let begun: string[] = []
    for (let life = 0; life < 6; life++) {
      const found = reopened(disk)
      assert.deepEqual(
        found.slice(0, acknowledged.length),
        acknowledged,
        `seed ${seed} life ${life}: acknowledged records are there`,
      )
      assert.deepEqual(
        found,
        begun.slice(0, found.length),
        `seed ${seed} life ${life}: and nothing but what was written`,
      )
      if (found.length < begun.length) losses += 1
      acknowledged = [...found]
      begun = [...found]
      const log = SegmentLog.open(disk, OPTIONS)
      disk.operationsLeft = randomInt(random, 60)
      try {
        for (;;) {
          const batch = Array.from(
            { length: 1 + randomInt(random, 4) },
            (_, i) => `${life}.${begun.length + i} ${'y'.repeat(randomInt(random, 1200))}`,
          )
          begun = [...begun, ...batch]
          log.append(batch.map(bytes))
          acknowledged = [...begun]
          if (random.next() < 0.2) log.prepare()
        }
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'log-write-failed')
      }
      disk.crash(random)
    }
  }
  assert.ok(losses > 100, 'crashes do lose what was not acknowledged')
})

test('unflushed records of a killed process are durable once the next process has read them', () => {
  let unflushed = 0
  for (let seed = 0; seed < rounds(300); seed++) {
    const random = new SeededRandom(seed)
    const disk = new SimulatedLogDisk()
    const log = SegmentLog.open(disk, OPTIONS)
    let acknowledged = 0
    // At this operation the process is killed, or a flush fails. The machine and its page cache survive.
    if (seed % 2 === 0) disk.operationsLeft = randomInt(random, 30)
    else {
      disk.failure = new Error('EIO')
      disk.failsAfter = randomInt(random, 30)
    }
    assert.throws(
      () => {
        for (;;) {
          log.append([bytes(`${acknowledged} ${'y'.repeat(randomInt(random, 1500))}`)])
          acknowledged += 1
        }
      },
      { code: 'log-write-failed' },
    )
    disk.operationsLeft = Infinity
    disk.failure = undefined
    const read = reopened(disk)
    if (read.length > acknowledged) unflushed += 1
    disk.crash(random)
    assert.deepEqual(reopened(disk), read, `seed ${seed}`)
  }
  assert.ok(unflushed > rounds(50), 'some read what was not acknowledged')
})

test('a crash during a rewrite leaves the old or the new log', () => {
  const outcomes = new Set<string>()
  for (let seed = 0; seed < rounds(200); seed++) {
    const random = new SeededRandom(seed)
    const disk = new SimulatedLogDisk()
    const log = SegmentLog.open(disk, OPTIONS)
    for (let i = 0; i < 8; i++) log.append([bytes(`old ${'z'.repeat(2000)}`)])
    disk.operationsLeft = randomInt(random, 20)
    let isDone = false
    try {
      log.rewrite([bytes('new')])
      isDone = true
    } catch (error) {
      assert.equal((error as { code?: string }).code, 'log-write-failed')
    }
    disk.crash(random)
    const found = reopened(disk).map(text => text.slice(0, 3))
    outcomes.add(found.join())
    assert.ok(
      found.join() === 'new' || (!isDone && found.join() === Array(8).fill('old').join()),
      `seed ${seed}: ${found.join()}`,
    )
  }
  assert.equal(outcomes.size, 2)
})

test('a crash while segments are dropped never leaves a gap', () => {
  for (let seed = 0; seed < rounds(100); seed++) {
    const random = new SeededRandom(seed)
    const disk = new SimulatedLogDisk()
    const log = SegmentLog.open(disk, OPTIONS)
    let segment = 0
    for (let i = 0; i < 20; i++) segment = log.append([bytes(`${i} ${'z'.repeat(2000)}`)])
    disk.operationsLeft = randomInt(random, 12)
    try {
      log.drop(segment)
    } catch (error) {
      assert.equal((error as { code?: string }).code, 'log-write-failed')
    }
    disk.crash(random)
    const found = reopened(disk).map(text => parseInt(text, 10))
    assert.deepEqual(
      found,
      Array.from({ length: found.length }, (_, i) => 20 - found.length + i),
      `seed ${seed}`,
    )
  }
})

test('the next segment is filled in advance for small appends only, and both kinds are read again', () => {
  const options = { ...OPTIONS, segmentBytes: 128 * 1024 }
  for (const [recordBytes, spareBytes] of [
    [4_000, options.segmentBytes],
    [20_000, HEAD_BYTES],
  ] as const) {
    const disk = new NodeLogDisk(newFolder())
    const log = SegmentLog.open(disk, options)
    const records = Array.from({ length: 220_000 / recordBytes }, (_, at) => String(at).padEnd(recordBytes))
    for (const record of records) {
      log.append([bytes(record)])
      log.prepare()
    }
    assert.equal(statSync(join(disk.path, 'spare.new')).size, spareBytes)
    log.close()
    assert.deepEqual(reopened(disk, options), records)
  }
})
