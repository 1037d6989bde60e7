/**
 * Runs the tests; start.cjs installs and builds first. `main.js WHAT [--concurrency N] [WORD…]`: with words, only files
 * with one of them in their names. The last line is "N passed, N failed". `--list` only prints the long tests that a
 * landing would run.
 */
import { randomUUID } from 'node:crypto'
import { parseArgs } from 'node:util'
import { messageOf } from '../../../src/base/errors.ts'
import { CI_MINUTES_MAX, planLanding } from './ci.ts'
import { findLacks } from './needs.ts'
import { isPlan, PLANS } from './plans.ts'
import { TestRun } from './test-run.ts'

const { values, positionals } = parseArgs({
  options: { concurrency: { type: 'string' }, list: { type: 'boolean' } },
  allowPositionals: true,
})
const [what = '', ...words] = positionals
if (!isPlan(what)) {
  console.error(`main.js ${Object.keys(PLANS).join(' | ')} [--concurrency N] [WORD…]`)
  process.exit(2)
}
if (values.list === true || what === 'ci' || what === 'overflow') {
  // A wrong CI_BASE is reported before the first test.
  try {
    const { lines } = planLanding()
    if (values.list === true) console.log(lines.join('\n'))
  } catch (error) {
    console.log(`${messageOf(error)}\n0 passed, 1 failed`)
    process.exit(1)
  }
  if (values.list === true) process.exit(0)
}
const run = new TestRun({
  id: randomUUID(),
  print: lines => lines.forEach(line => console.log(line)),
  words,
  lacks: what === 'test' ? findLacks() : [],
  isCi: !['', '0', 'false'].includes(process.env['CI'] ?? ''),
  sharesMachine: what === 'test',
  concurrency: values.concurrency === undefined ? undefined : Number(values.concurrency),
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => run.stop(signal))
if (what === 'ci') setTimeout(() => run.stop(`the limit of ${CI_MINUTES_MAX} minutes`), CI_MINUTES_MAX * 60_000).unref()
try {
  process.exit((await run.complete(PLANS[what])) ? 0 : 1)
} catch (error) {
  console.log(error)
  console.log('0 passed, 1 failed')
  process.exit(1)
}
