/** npm run sim:world: plays seeds of the simulated world, and shrinks a failure to a story. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { WORLD_FEATURES } from './features.ts'
import { describeRun, repeatCommand, runSeeds, shrinkFailure } from './run-seeds.ts'
import { StoryPool } from './story-pool.ts'
import { drawStory, type Story } from './story.ts'

const USAGE = `usage: npm run sim:world -- [OPTION...]
  --from S        the first seed; by default one taken from the clock
  --seeds N       how many seeds; by default as many as fit into the time
  --minutes M     stop after this time; 1 if neither this nor --seeds is given
  --with FEATURE  play only the seeds that have this feature
  --workers N     processes; 2 if not given
  --events        print how often each command, fault and event happened
  --coverage      print the share of the branches of manager/ that were reached, by folder
  --seed S        play one seed, shrink it if it fails, and print its story
  --story FILE    the same for a stored story, without shrinking
  --save FILE     store the story of --seed
  --whole         do not shrink
  --lines N       how many of the last events to print with a story; 40 if not given
  --plant BUG     put a bug in, and stop at the first seed that shows it to its invariant`

const text = { type: 'string' } as const
const flag = { type: 'boolean' } as const
const { values } = parseArgs({
  options: {
    ...{ from: text, seeds: text, minutes: text, workers: text, seed: text, story: text, save: text, lines: text },
    ...{ plant: text, with: text, events: flag, coverage: flag, whole: flag, help: flag },
  },
})
const plants = WORLD_FEATURES.flatMap(feature => feature.plants ?? [])
const plant = plants.find(({ name }) => name === values.plant)
const numbers = [values.from, values.seeds, values.minutes, values.workers, values.seed, values.lines]
const isUnknown =
  (values.plant !== undefined && plant === undefined) ||
  (values.with !== undefined && WORLD_FEATURES.every(({ name }) => name !== values.with))
const isWrong = isUnknown || numbers.some(each => !(Number(each ?? 1) > 0))
if (values.help === true || isWrong) {
  console.log(`${USAGE}\n${plants.map(({ name, what }) => `    ${name}: ${what}`).join('\n')}`)
  process.exit(isWrong ? 2 : 0)
}

const coverageFolder = values.coverage === true ? mkdtempSync(join(tmpdir(), 'shoal-coverage-')) : undefined
if (coverageFolder !== undefined) process.env['NODE_V8_COVERAGE'] = coverageFolder
{
  await using pool = new StoryPool(plant?.edits)
  const isOne = values.seed !== undefined || values.story !== undefined
  process.exitCode = (await (isOne ? playOne(pool) : playMany(pool))) ? 0 : 1
}
if (coverageFolder !== undefined) {
  console.log((await import('./coverage.ts')).describeCoverage(coverageFolder))
  rmSync(coverageFolder, { recursive: true })
}

async function playOne(pool: StoryPool): Promise<boolean> {
  let story =
    values.story === undefined
      ? drawStory(Number(values.seed), WORLD_FEATURES)
      : (JSON.parse(readFileSync(values.story, 'utf8')) as Story)
  const first = await pool.play({ story, only: plant?.invariant })
  const { violation } = first
  if (violation !== undefined && values.story === undefined && values.whole !== true)
    story = await shrinkFailure(pool, story, first)
  const result = await pool.play({ story, only: violation?.invariant, wantsTimeline: true })
  console.log(describeRun(story, result, Number(values.lines ?? 40)))
  if (values.save !== undefined) writeFileSync(values.save, `${JSON.stringify(story)}\n`)
  return violation === undefined
}

async function playMany(pool: StoryPool): Promise<boolean> {
  const beganMs = performance.now()
  const minutes = (): number => (performance.now() - beganMs) / 60_000
  const minutesMax = Number(values.minutes ?? (values.seeds === undefined ? 1 : Infinity))
  const from = Number(values.from ?? Math.floor(Date.now() / 1000))
  const { seeds, failures, events } = await runSeeds(pool, {
    from,
    count: Number(values.seeds ?? Infinity),
    workers: Number(values.workers ?? 2),
    only: plant?.invariant,
    needs: values.with,
    isOver: found => minutes() > minutesMax || (plant !== undefined && found.length > 0),
    onFailure: failure => console.log(`${repeatCommand(failure)}    # ${failure.message}`),
  })
  if (values.events === true)
    for (const name of Object.keys(events).sort()) console.log(`${String(events[name]).padStart(9)}  ${name}`)
  console.log(`${seeds} seeds from ${from}, ${Math.round(seeds / minutes())} a minute, ${failures.length} failed`)
  return failures.length === 0
}
