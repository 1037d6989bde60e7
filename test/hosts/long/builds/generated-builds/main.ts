/** Compares generated builds for a range of seeds. docs/architecture/testing.md describes it. */
import { parseArgs } from 'node:util'
import { Limiter } from '../../../../../src/base/async/limiter.ts'
import { COMMAND, describeEvents } from './report.ts'
import { benchOf, startDaemons, trySeed, type Sockets } from './try-seed.ts'

const USAGE = `${COMMAND} [OPTION...]
  --from N           the first seed (1)
  --seeds N          how many; each has about five builds (20)
  --at-once N        sequences at a time (2)
  --shrinks N        tries to make each failure smaller (100)
  --errors           count dockerd's errors by their text
  --shoal SOCKET     with --dockerd SOCKET: use these daemons, whose build caches grow, and start none`

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '20' },
    'at-once': { type: 'string', default: '2' },
    shrinks: { type: 'string', default: '100' },
    errors: { type: 'boolean', default: false },
    shoal: { type: 'string' },
    dockerd: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
})

async function trySeeds(sockets: Sockets): Promise<void> {
  const bench = await benchOf(sockets)
  const limiter = new Limiter(Number(values['at-once']))
  const seeds = Array.from({ length: Number(values.seeds) }, (_, at) => Number(values.from) + at)
  const startMs = performance.now()
  const eventsOf = async (seed: number): Promise<readonly string[]> => {
    const { events, report } = await trySeed(bench, seed, Number(values.shrinks))
    if (report === undefined) return events
    console.log(`${report}\n`)
    process.exitCode = 1
    return events
  }
  const events = (await Promise.all(seeds.map(async seed => limiter.run(async () => eventsOf(seed))))).flat()
  console.log(describeEvents(events.filter(event => values.errors || !event.startsWith('error: '))))
  console.log(`${seeds.length} seeds in ${Math.round((performance.now() - startMs) / 1000)} s`)
}

const { shoal, dockerd } = values
if (values.help || (shoal === undefined) !== (dockerd === undefined)) {
  console.log(USAGE)
  process.exitCode = values.help ? 0 : 2
} else if (shoal !== undefined && dockerd !== undefined) await trySeeds({ shoal, dockerd })
else {
  const daemons = await startDaemons('shoalseeds')
  await using _peer = daemons.peer
  await trySeeds(daemons)
}
