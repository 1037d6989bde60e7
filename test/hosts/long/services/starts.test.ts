/**
 * The starts of docs/architecture/starts.md, side by side on one host. STARTS=NAME,… selects some. COLUMN=compose,
 * 0.4.0 or 0.5.0 runs them there, and expects the recorded outcomes. Each run prints its column for recorded.ts.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Host } from '../../../support/starts/host.ts'
import { isWorse, type Seen } from '../../../support/starts/outcomes.ts'
import { COLUMNS, RECORDED, type Column } from '../../../support/starts/recorded.ts'
import { STARTS, type Start } from '../../../support/starts/starts.ts'
import { Trial, type Result } from '../../../support/starts/trial.ts'
import { releasedBuild, VERSION_0_4, VERSION_0_5 } from '../../upgrade/released-build.ts'

const LAB = 'shoalstarts'
const FIRST_PORT = 20_000
/** Between two trials. A crowd of deployments would take longer to start a container than some rows' timeouts allow. */
const STAGGER_MS = 1500
/** What all rows together may add to the time of one, on two cores. */
const CROWDING_SECONDS = 30
const RELEASES = { '0.4.0': VERSION_0_4, '0.5.0': VERSION_0_5 }

async function buildOf(column: Column): Promise<string | undefined> {
  if (column === 'compose') return undefined
  return column === 'now' ? process.cwd() : releasedBuild(RELEASES[column])
}

function assertWanted(start: Start, { outcome, seconds, complaint }: Result): void {
  const { name, kind, known: wanted = start.wanted } = start
  const { withinSeconds = Infinity, says } = wanted
  const seen = `"${outcome}" after ${seconds} s\n${complaint ?? ''}`
  for (const release of ['0.4.0', '0.5.0'] as const) {
    const [before] = RECORDED[release][name] ?? assert.fail(`${release} has no record`)
    assert.ok(!isWorse(kind, outcome, before), `worse than "${before}" of ${release}: ${seen}`)
  }
  assert.ok(!isWorse(kind, outcome, wanted.outcome), `worse than the wanted "${wanted.outcome}": ${seen}`)
  assert.ok(seconds <= withinSeconds + CROWDING_SECONDS, `it took ${seconds} s, and may take ${withinSeconds}`)
  if (says === undefined || complaint === undefined) return
  // A stack's name may contain the words.
  const said = complaint.replaceAll(name, '')
  assert.ok(
    says.some(words => said.includes(words)),
    `up does not say ${says.join(' or ')}`,
  )
}

test('each start ends as its user wants, and no worse than in a release', { concurrency: true }, async t => {
  const column = COLUMNS.find(each => each === (process.env['COLUMN'] ?? 'now'))
  assert.ok(column !== undefined, `COLUMN is one of ${COLUMNS.join(', ')}`)
  const names = process.env['STARTS']?.split(',') ?? STARTS.map(({ name }) => name)
  const starts = names.map(name => STARTS.find(start => start.name === name) ?? assert.fail(`no start is ${name}`))
  await using host = await Host.start(LAB, await buildOf(column))
  const seen: Record<string, Seen> = {}
  const trials = starts.map((start, at) => ({ start, trial: new Trial(host, start, FIRST_PORT + at) }))
  await Promise.all(trials.map(async ({ trial }, at) => sleep((at * STAGGER_MS) / 2).then(async () => trial.prepare())))
  await Promise.all(
    trials.map(async ({ start, trial }, at) =>
      t.test(start.name, async each => {
        await sleep(at * STAGGER_MS)
        const result = await trial.run()
        seen[start.name] = [result.outcome, result.seconds]
        each.diagnostic(`${result.outcome}, ${result.seconds} s\n${result.complaint ?? ''}`.trim())
        if (column === 'now') assertWanted(start, result)
        else assert.equal(result.outcome, RECORDED[column][start.name]?.[0])
      }),
    ),
  )
  t.diagnostic(`${column}: ${JSON.stringify(seen, names)}`)
})
