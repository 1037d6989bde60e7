import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { CURRENT_DOCKER } from '../../../../support/current-docker.ts'
import type { Difference, Scenario } from '../cases/case.ts'
import { DifferenceTable } from './difference-table.ts'
import { runScenario, type Compared, type Daemons } from './run-scenario.ts'

/** More than there are cores, since scenarios often wait. */
const CONCURRENCY = 4

/** Declares a test named "area: name" for each scenario, and one that finds outdated rows among the differences. */
export function testScenarios(
  areas: readonly (readonly [area: string, scenarios: readonly Scenario[]])[],
  rows: readonly Difference[],
  daemons: () => Daemons,
  onStep?: (name: string, step: Compared) => void,
): void {
  const differences = new DifferenceTable(rows)
  const all = areas
    .flatMap(([area, scenarios]) => scenarios.map(scenario => ({ name: `${area}: ${scenario.name}`, scenario })))
    .sort((a, b) => Number(b.scenario.slow === true) - Number(a.scenario.slow === true))
  for (const alone of [false, true])
    describe(alone ? 'one after the other' : 'at once', { concurrency: alone ? 1 : CONCURRENCY }, () => {
      for (const [index, { name, scenario }] of all.entries()) {
        if ((scenario.alone === true) !== alone) continue
        test(name, async () => {
          const prefix = `q${String(index).padStart(3, '0')}x`
          const steps = await runScenario(scenario, daemons(), { program: CURRENT_DOCKER.docker, prefix })
          for (const step of steps) onStep?.(name, step)
          const faults = steps.flatMap(step => differences.judge(step) ?? [])
          assert.ok(faults.length === 0, `\n${faults.join('\n')}`)
        })
      }
    })

  test('every listed difference still is one', () => {
    assert.deepEqual(differences.outdated(), [])
  })
}
