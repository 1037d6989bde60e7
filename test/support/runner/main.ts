/** Runs a suite; start.cjs installs and builds first. The last line of a run is "N passed, N failed". */
import { randomUUID } from 'node:crypto'
import { parseArgs } from 'node:util'
import { messageOf } from '../../../src/base/errors.ts'
import { CI_MINUTES_MAX, planLanding } from './ci.ts'
import { findLacks, makeDeclaredPath } from './needs.ts'
import { isPlan, PLANS } from './plans.ts'
import { piecesOf } from './steps.ts'
import { suitesOf } from './suites.ts'
import { listTestFiles } from './test-files.ts'
import { partOf, TestRecord, type Piece } from './test-record.ts'
import { TestRun, type WholeSuite } from './test-run.ts'

const USAGE = `usage: npm run suite -- NAME [OPTION…] [WORD…]
Words select the test files with one of them in their paths.

${Object.entries(PLANS)
  .map(([name, { summary }]) => `  ${name.padEnd(17)}${summary}`)
  .join('\n')}

  --concurrency N  run at most N files at a time
  --list           with all: say what is left, and fail if anything is. With ci: print the long tests that it would run
  --part I/N       with all: run only the Ith of N parts, one for each machine`

const id = randomUUID()
const print = (lines: readonly string[]): void => lines.forEach(line => console.log(line))
const { values, positionals } = readArguments()
const [name = '', ...words] = positionals

function readArguments() {
  const options = { concurrency: { type: 'string' }, list: { type: 'boolean' }, part: { type: 'string' } } as const
  try {
    return parseArgs({ options, allowPositionals: true })
  } catch (error) {
    console.error(`${messageOf(error).split('. ')[0]}\n\n${USAGE}`)
    return process.exit(2)
  }
}

function openWholeSuite(): WholeSuite {
  const all = piecesOf(PLANS.all, suitesOf(listTestFiles()))
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(values.part ?? '1/1')?.map(Number) ?? []
  if (number < 1 || number > count) throw new Error(`--part ${values.part} is no part such as 2/3`)
  const unknown = words.find(word => !all.some(({ file }) => file.includes(word)))
  if (unknown !== undefined) throw new Error(`no test file has "${unknown}" in its path`)
  const isNamed = ({ file }: Piece): boolean => words.length === 0 || words.some(word => file.includes(word))
  return { record: new TestRecord('.', id), pieces: partOf(all, number, count).filter(isNamed) }
}

/** @returns whether the record is whole, or a landing possible */
function list(): boolean {
  if (name !== 'all') {
    const { lines, fault } = planLanding()
    print(fault === undefined ? lines : [...lines, fault])
    return fault === undefined
  }
  const { record, pieces } = openWholeSuite()
  print(record.describe(pieces))
  return pieces.every(piece => record.hasPassed(piece))
}

async function run(plan: keyof typeof PLANS): Promise<boolean> {
  // A wrong CI_BASE, or too large a landing, is reported before the first test.
  const fault = plan === 'ci' || plan === 'overflow' ? planLanding().fault : undefined
  if (fault !== undefined) throw new Error(fault)
  if (plan === 'all' && process.getuid?.() !== 0) throw new Error('the whole suite needs root')
  const testRun = new TestRun({
    id,
    print,
    words,
    lacks: plan === 'test' ? findLacks() : [],
    isCi: !['', '0', 'false'].includes(process.env['CI'] ?? ''),
    declaredPath: makeDeclaredPath(),
    sharesMachine: plan === 'test',
    concurrency: values.concurrency === undefined ? undefined : Number(values.concurrency),
    whole: plan === 'all' ? openWholeSuite() : undefined,
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => testRun.stop(signal))
  if (plan === 'ci')
    setTimeout(() => testRun.stop(`the limit of ${CI_MINUTES_MAX} minutes`), CI_MINUTES_MAX * 60_000).unref()
  return testRun.complete(PLANS[plan].steps)
}

if (!isPlan(name) || (values.part !== undefined && name !== 'all')) {
  console.error(USAGE)
  process.exit(2)
}
try {
  process.exit((values.list === true ? list() : await run(name)) ? 0 : 1)
} catch (error) {
  print([messageOf(error), '0 passed, 1 failed'])
  process.exit(1)
}
