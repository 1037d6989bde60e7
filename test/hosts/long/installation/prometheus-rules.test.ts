/** The rules in deploy/prometheus, by promtool. The tests troubles and task-disks check that their metrics exist. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { promtool } from '../../../support/promtool.ts'

test('promtool accepts the rules, and they pass their tests', async () => {
  const checked = await promtool(['check', 'rules', 'deploy/prometheus/shoal.rules.yml'])
  assert.match(checked.stdout, /SUCCESS: 7 rules found/, checked.stderr)
  const tested = await promtool(['test', 'rules', 'deploy/prometheus/shoal.rules.test.yml'])
  assert.equal(tested.status, 0, tested.stdout + tested.stderr)
})
