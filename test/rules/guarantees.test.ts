/** The manual's guarantees and the manager's features are all in the simulated world. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { managerFeatures } from '../../src/features/manager.ts'
import { WORLD_FEATURES } from '../simulation/world/features.ts'

test('each guarantee names, in a comment, an invariant that has a planted bug, and no other invariant has one', () => {
  const page = readFileSync(new URL('../../../docs/guide/guarantees.md', import.meta.url), 'utf8')
  const named = [...page.matchAll(/^## .*(?:\n\n<!-- (\w+) -->)?/gm)].map(([, invariant]) => invariant)
  const planted = WORLD_FEATURES.flatMap(({ plants = [] }) => plants.map(({ invariant }) => invariant))
  assert.deepEqual(new Set(planted), new Set(named))
})

test('the text that each planted bug replaces is in the compiled product once', () => {
  for (const { name, edits } of WORLD_FEATURES.flatMap(({ plants = [] }) => plants))
    for (const { file, from } of edits) {
      const compiled = readFileSync(new URL(`../../${file.replace(/\.ts$/, '.js')}`, import.meta.url), 'utf8')
      assert.equal(compiled.split(from).length - 1, 1, `${name}: "${from}" in ${file}`)
    }
})

test('each feature of the manager has its workload in the simulated world', () => {
  const covered = WORLD_FEATURES.flatMap(({ covers = [] }) => covers)
  const missing = managerFeatures().flatMap(({ name }) => (covered.includes(name) ? [] : name))
  assert.deepEqual(missing, [], 'these entries of src/features/manager.ts need a folder in test/simulation/world')
})
