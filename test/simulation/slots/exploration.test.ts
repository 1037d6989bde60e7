import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { play } from './explore.ts'
import { PLANTS } from './plants.ts'
import { STORIES } from './stories.ts'

const MAIN = fileURLToPath(new URL('main.js', import.meta.url))
/** An exploration that has become shallow proves nothing. */
const STATES_MIN = 150_000

function runMain(...args: readonly string[]): Promise<{ readonly hasFailed: boolean; readonly output: string }> {
  return new Promise(resolve => {
    execFile(process.execPath, [MAIN, ...args], (error, stdout, stderr) =>
      resolve({ hasFailed: error !== null, output: stdout + stderr }),
    )
  })
}

test('in every state each slot acts or names its wait, and no task stops without a successor', async t => {
  const { hasFailed, output } = await runMain()
  assert(!hasFailed, `repeat with npm run sim:slots --\n${output}`)
  t.diagnostic(output.trim())
  assert(Number.parseInt(output) >= STATES_MIN, output)
})

for (const { name } of PLANTS)
  test(`the exploration finds a planted bug: ${name}`, async () => {
    assert.match((await runMain('--plant', name)).output, /^--story .* # /m)
  })

for (const [name, story] of Object.entries(STORIES))
  test(`a mended fault stays mended: ${name}`, () => {
    const states: string[] = []
    assert.equal(
      play(story, state => states.push(state)),
      undefined,
      states.join('\n'),
    )
  })
