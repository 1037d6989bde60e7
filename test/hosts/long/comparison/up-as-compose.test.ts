/**
 * Generated projects live under Compose, the last release and this checkout. SEED=… is the first seed, SEQUENCES=…
 * their number.
 */
import { join } from 'node:path'
import { test } from 'node:test'
import { generateProject } from '../../../support/comparison/generate.ts'
import { assertSameLives } from './same-lives.ts'

const SEED = Number(process.env['SEED'] ?? 1)
const SEQUENCES = Number(process.env['SEQUENCES'] ?? 6)

test('generated projects live as under Compose, on three hosts', async t => {
  await assertSameLives(t, 'shoalasc', 3, scratch =>
    Array.from({ length: SEQUENCES }, (_, at) => {
      const folder = join(scratch, `g${SEED + at}`)
      generateProject(SEED + at, folder)
      return folder
    }),
  )
})
