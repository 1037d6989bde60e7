/** npm run sim:slots: explores the states of small services, and prints a story for each fault. */
import { register } from 'node:module'
import { parseArgs } from 'node:util'
import type { Story } from './explore.ts'
import { PLANTS } from './plants.ts'

const USAGE = `usage: npm run sim:slots -- [OPTION...]
  --events N     explore all scenarios to this many events, instead of the usual passes
  --others N     of which at most this many are not updates or rollbacks; all if not given
  --only REGEXP  only the scenarios that match, such as "^2 replicated start-first"
  --story JSON   print each state of a story
  --plant BUG    put a bug in, and stop at its first fault: ${PLANTS.map(({ name }) => name).join(', ')}`

const text = { type: 'string' } as const
const { values } = parseArgs({
  options: { events: text, others: text, only: text, story: text, plant: text, help: { type: 'boolean' } },
})
const plant = PLANTS.find(({ name }) => name === values.plant)
const isWrong = (values.plant !== undefined && plant === undefined) || !(Number(values.events ?? 1) > 0)
if (values.help === true || isWrong) {
  console.log(USAGE)
  process.exit(isWrong ? 2 : 0)
}
if (plant !== undefined) register('../world/plant-loader.js', import.meta.url, { data: plant.edits })
// Only now, so that the product is loaded with the bug.
const { explore, play } = await import('./explore.ts')
const { usualPasses } = await import('./passes.ts')
const { allScenarios, scenarioText } = await import('./scenario.ts')

process.exitCode = (values.story === undefined ? exploreAll() : playOne(values.story)) ? 0 : 1

function playOne(story: string): boolean {
  const fault = play(JSON.parse(story) as Story, console.log)
  console.log(fault ?? 'no fault')
  return fault === undefined
}

function exploreAll(): boolean {
  const asked = { events: Number(values.events), others: Number(values.others ?? values.events) }
  const passes = values.events === undefined ? usualPasses() : [{ depth: asked, scenarios: allScenarios() }]
  const only = new RegExp(values.only ?? (plant === undefined ? '' : `^${plant.scenario}$`))
  const total = { states: 0, faults: 0 }
  for (const { depth, scenarios } of passes)
    for (const scenario of scenarios.filter(each => only.test(scenarioText(each)))) {
      const { states, findings } = explore(scenario, depth, plant !== undefined)
      for (const { fault, story } of findings) console.log(`--story '${JSON.stringify(story)}'    # ${fault}`)
      total.states += states
      total.faults += findings.length
    }
  console.log(`${total.states} states, ${total.faults} faults`)
  return total.faults === 0
}
