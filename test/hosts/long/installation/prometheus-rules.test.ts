/** The rules in deploy/prometheus, by promtool. long/services/troubles checks that their metrics are served. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { promtool } from '../../../support/promtool.ts'

test('promtool accepts the rules, and they pass their tests', async () => {
  const checked = await promtool(['check', 'rules', 'deploy/prometheus/shoal.rules.yml'])
  assert.match(checked.stdout, /SUCCESS: 6 rules found/, checked.stderr)
  const tested = await promtool(['test', 'rules', 'deploy/prometheus/shoal.rules.test.yml'])
  assert.equal(tested.status, 0, tested.stdout + tested.stderr)
})
