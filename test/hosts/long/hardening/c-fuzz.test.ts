/** Each fuzz target for a fixed number of runs from a fixed seed. `npm run fuzz` is the long run. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fuzz, type Target } from './c-fuzz/targets.ts'

const RUNS: Readonly<Record<Target, number>> = { tar: 50_000, chunks: 20_000, log: 3_000, unpack: 1_000 }

for (const [target, runs] of Object.entries(RUNS))
  test(`fuzzing finds no fault in ${target}, and reaches code that its seeds do not`, async t => {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-fuzz-'))
    const { executions, edges, firstEdges, allEdges } = await fuzz(target as Target, folder, [
      '-seed=1',
      `-runs=${runs}`,
    ])
    // After a failure it stays, with the input.
    rmSync(folder, { recursive: true })
    t.diagnostic(`${firstEdges}, then ${edges} of ${allEdges} edges`)
    assert.ok(executions >= runs && edges > firstEdges, `${executions} runs, ${firstEdges} to ${edges} edges`)
  })
