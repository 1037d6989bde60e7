import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { KeptLogsFixture, timeAt, type Piece } from '../../../../../test/support/kept-logs.ts'

async function open(t: TestContext): Promise<KeptLogsFixture> {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-search-'))
  const logs = await new KeptLogsFixture(folder).start()
  await logs.clock.advance(100_000)
  t.after(async () => {
    await logs.stop()
    rmSync(folder, { recursive: true })
  })
  return logs
}

/** Four tasks that write in turn, two of them removed. Line n is `line n`, at n ms. */
async function interleave(logs: KeptLogsFixture, count: number): Promise<readonly string[]> {
  const all = Array.from({ length: count }, (_, at) => `line ${at} ${'x'.repeat(at % 90)}`)
  for (const turn of [0, 1, 2, 3]) {
    const pieces = all.flatMap((text, at): Piece[] => (at % 4 === turn ? [[at, `${text}\n`]] : []))
    const log = logs.run('web', pieces, { isJson: turn % 2 === 0 })
    if (turn < 2) await logs.remove(log)
  }
  await logs.kept.settled()
  return all
}

test('lines of running and removed tasks in both formats come by time, with any pattern, range and tail', async t => {
  const logs = await open(t)
  const all = await interleave(logs, 70_000)
  const descriptors = readdirSync('/proc/self/fd').length
  assert.deepEqual(await logs.texts('web'), all)
  assert.deepEqual(await logs.texts('web', { pattern: 'line' }), all)
  const pattern = String.raw`^LINE \d*77 x+$`
  const matching = all.filter(text => new RegExp(pattern, 'i').test(text))
  assert.deepEqual(await logs.texts('web', { pattern, ignoreCase: true }), matching)
  assert.deepEqual(await logs.texts('web', { pattern, ignoreCase: true, tail: 500 }), matching.slice(-500))
  const range = { since: timeAt(33_001), until: timeAt(41_000) }
  assert.deepEqual(await logs.texts('web', range), all.slice(33_001, 41_000))
  assert.deepEqual(await logs.texts('web', { ...range, tail: 7 }), all.slice(40_993, 41_000))
  assert.deepEqual(await logs.texts('web', { tail: 9000 }), all.slice(-9000))
  assert.deepEqual(await logs.texts('web', { tail: 0 }), [])
  assert.deepEqual(logs.problems, [])
  // Node opens a few of its own for the first child process.
  assert.ok(readdirSync('/proc/self/fd').length <= descriptors + 3)
})

test('a search that may hold few lines takes several passes, and has the same result', async t => {
  const logs = await open(t)
  const all = await interleave(logs, 30_000)
  const hits = await logs.hits({ services: ['web'] }, { heldBytesMax: 500_000 })
  assert.deepEqual(
    hits.map(({ text }) => text),
    all,
  )
  const last = await logs.hits({ services: ['web'], tail: 5000 }, { heldBytesMax: 500_000 })
  assert.deepEqual(
    last.map(({ text }) => text),
    all.slice(-last.length),
  )
  assert.deepEqual(logs.problems, [`its lines are so long that only the last ${last.length} are shown`])
})

for (const isJson of [true, false])
  test(`a line of ${isJson ? 'JSON' : 'records'} has its text, time and stream, also after the removal`, async t => {
    const logs = await open(t)
    const odd = '"q" \\ <&> \t\0\x1b[0m é😀\u2028'
    const pieces: Piece[] = [
      [1, `${odd}\n`],
      [2, 'be'],
      [3, 'error\n', true],
      [4.000001, 'gun\n'],
      [5, '\n'],
      [6, Buffer.from([0x61, 0xff, 0x0a])],
      [9e9, 'no end'],
    ]
    const log = logs.run('web', pieces, { isJson })
    const expected = [
      [timeAt(1), odd, false],
      [timeAt(3), 'error', true],
      [timeAt(4.000001), 'begun', false],
      [timeAt(5), '', false],
      [timeAt(6), 'a\ufffd', false],
      [timeAt(9e9), 'no end', false],
    ]
    for (const state of ['running', 'removed']) {
      for (const pattern of ['', '^.*$']) {
        const hits = await logs.hits({ services: ['web'], pattern })
        assert.deepEqual(
          hits.map(({ time, text, isError }) => [time, text, isError]),
          expected,
          state,
        )
      }
      assert.deepEqual(await logs.texts('web', { pattern: 'hidden|KEY|stdout|20\\d\\d|task' }), [], 'only text matches')
      if (state === 'running') await logs.remove(log)
      await logs.kept.settled()
    }
  })

test("a terminal's lines end before the carriage return, and a clock that was set back loses no line", async t => {
  const logs = await open(t)
  await logs.keep(
    'web',
    [
      [5000, 'late\r\n'],
      [1000, 'early\r\n'],
    ],
    { tty: true },
  )
  assert.deepEqual(await logs.texts('web', { pattern: '[ey]$' }), ['early', 'late'])
})

test('a stack has the lines of its services, and not those of a stack whose name begins alike', async t => {
  const logs = await open(t)
  await logs.keep('shop_web', [[1, 'web\n']])
  await logs.keep('shop_eu_web', [[2, 'another stack\n']])
  const { task } = logs.run('shop_db', [[3, 'db\n']])
  logs.run('shop_db', [[4, 'db again\n']])
  assert.deepEqual(
    (await logs.hits({ stack: 'shop' })).map(({ text }) => text),
    ['web', 'db', 'db again'],
  )
  assert.deepEqual(await logs.texts('shop_db', { task: task.id }), ['db'])
})

test('a damaged block is reported, and the others are read', async t => {
  const logs = await open(t)
  for (const text of ['one', 'two', 'three']) await logs.keep('web', [[text.length, `${text}\n`]])
  const [path = ''] = logs.kept.archive.segmentPaths('web')
  const bytes = readFileSync(path)
  bytes.write('T', bytes.indexOf('two\n'))
  writeFileSync(path, bytes)
  assert.deepEqual(await logs.texts('web', { pattern: '.' }), ['one', 'three'])
  assert.deepEqual(logs.problems, ['a part of the kept log of web is damaged'])
})

test('a task that is removed during a search is found once', async t => {
  const logs = await open(t)
  const pieces = Array.from({ length: 30_000 }, (_, at): Piece => [at, `line ${at}\n`])
  const log = logs.run('web', pieces)
  let count = 0
  for await (const hits of logs.search({ services: ['web'] })) {
    if (count === 0) await logs.remove(log)
    await logs.kept.settled()
    assert.ok(hits.length < pieces.length)
    count += hits.length
  }
  assert.equal(count, pieces.length)
})
