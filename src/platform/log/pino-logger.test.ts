import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { test } from 'node:test'
import { pino } from 'pino'
import { PinoLogger, type LogLevel } from './pino-logger.ts'
import { RepeatFilter } from './repeat-filter.ts'

function createLog(level: LogLevel): { logger: PinoLogger; lines: Record<string, unknown>[]; time: { ms: number } } {
  const lines: Record<string, unknown>[] = []
  const time = { ms: 0 }
  const write = (line: string): void => void lines.push({ ...(JSON.parse(line) as object), atMs: time.ms })
  const logger = new PinoLogger(pino({ level: 'debug' }, { write }), {
    level,
    repeats: new RepeatFilter(() => time.ms),
  })
  return { logger, lines, time }
}

test('a warning that repeats each second is written at growing intervals, with its count', () => {
  const { logger, lines, time } = createLog('info')
  for (; time.ms <= 600_000; time.ms += 1_000) logger.warn('refused', { err: new Error('no'), delayMs: time.ms })
  assert.deepEqual(
    lines.map(({ atMs, repeated }) => [atMs, repeated]),
    [
      [0, undefined],
      [60_000, 59],
      [180_000, 119],
      [420_000, 239],
    ],
  )
})

test('warnings about other objects or with other errors, and one after a quiet minute, are written', () => {
  const { logger, lines, time } = createLog('info')
  for (const taskId of ['a', 'b', 'a']) logger.with({ taskId }).warn('failed')
  for (const reason of ['x', 'y', 'x']) logger.error('failed', { err: new Error(reason) })
  assert.equal(lines.length, 4)
  time.ms += 60_000
  logger.with({ taskId: 'b' }).warn('failed')
  assert.equal(lines.length, 5)
})

test('the level debug writes every repetition', () => {
  const { logger, lines } = createLog('debug')
  for (let count = 0; count < 3; count++) logger.warn('refused')
  assert.equal(lines.length, 3)
})

test('a process whose log is on a full disk goes on', () => {
  const full = openSync('/dev/full', 'w')
  const script = `const { PinoLogger } = await import('${new URL('pino-logger.js', import.meta.url).href}')
    const logger = PinoLogger.create('info')
    for (let line = 0; line < 20_000; line++) logger.info('x'.repeat(100))
    setImmediate(() => console.log('alive'))`
  const { status, stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', full],
  })
  closeSync(full)
  assert.deepEqual([status, String(stdout)], [0, 'alive\n'])
})
