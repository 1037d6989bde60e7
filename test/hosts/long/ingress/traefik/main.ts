/**
 * main.js TRAEFIK FOLDER SEED REQUESTS: sends seeded requests through both proxies, and prints a `Report` as JSON. It
 * must be the first process of new network, mount and PID namespaces: the proxies end with it.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { SeededRandom } from '../../../../../src/platform/clock/seeded-random.ts'
import { describe, randomCase, short, simplerCases, type Case } from './cases.ts'
import { exchange, isSecure } from './client.ts'
import { judge, leading, type Difference, type Outcome, type Verdict } from './compare.ts'
import { EQUIVALENCES, NAMES, RULES } from './differences.ts'
import type { Observation } from './observation.ts'
import { ORDERED_STACKS } from './ordered-stacks.ts'
import { ENTRY_POINTS, servicesOf, SHOAL_ADDRESS, startShoal, startTraefik } from './proxies.ts'
import { Recorder } from './recorder.ts'
import { PUBLISHED_STACKS, type Stack } from './stacks.ts'

export interface Report {
  /** Labels that one of the proxies did not take. */
  readonly refused: readonly string[]
  /** Requests that reached a task through both proxies, by stack. */
  readonly served: Readonly<Record<string, number>>
  /** Requests with an accepted difference, by its name. */
  readonly accepted: Readonly<Record<string, number>>
  /** Each kind of other difference, with a small request that shows it. */
  readonly unexplained: readonly string[]
}

type Result = Outcome & Verdict

const AT_ONCE = 24
const KINDS_SHOWN = 100
const SHRINK_MS = 15_000

assert.equal(process.pid, 1, 'run differential-traefik.test.js, which makes the namespaces')
const [program = '', folder = '', seed, requests] = process.argv.slice(2)
const stacks = [...PUBLISHED_STACKS, ...ORDERED_STACKS]
const recorder = new Recorder()
let exchanges = 0

function askTraefik(sent: Case): Promise<Observation> {
  const [address = ''] = ENTRY_POINTS[sent.stack.entryPoints[isSecure(sent) ? 1 : 0]] ?? []
  return exchange(recorder, String(exchanges++), address, sent)
}

async function send(sent: Case): Promise<Result> {
  const [traefik, shoal] = await Promise.all([
    askTraefik(sent),
    exchange(recorder, String(exchanges++), SHOAL_ADDRESS, sent),
  ])
  const result = { sent, traefik, shoal, ...judge({ sent, traefik, shoal }, RULES) }
  const names = EQUIVALENCES.filter(({ forTraefik }) => forTraefik(sent) !== undefined).map(({ name }) => name)
  if (result.unexplained.length === 0 || names.length === 0) return result
  const other = EQUIVALENCES.reduce((each, { forTraefik }) => forTraefik(each) ?? each, sent)
  const outcome = { sent, traefik: await askTraefik(other), shoal }
  const { accepted, unexplained } = judge(outcome, RULES)
  return { ...outcome, accepted: new Set([...accepted, ...names]), unexplained }
}

function kindOf({ aspect, theirs, ours }: Difference): string {
  const shape = (value: string | undefined): string => (value === undefined ? 'absent' : 'present')
  const values = aspect === 'client.status' ? [theirs, ours] : [shape(theirs), shape(ours)]
  return [aspect.replace(/-\d+$/, ''), ...values].join(' ')
}

const unexplainedIn = ({ unexplained }: Result): readonly Difference[] => leading(unexplained)

/** Leaves out parts of the request for as long as the difference stays. */
async function smallest(kind: string, first: Result): Promise<string> {
  const find = (outcome: Result): Difference | undefined => unexplainedIn(outcome).find(each => kindOf(each) === kind)
  const endMs = performance.now() + SHRINK_MS
  let best = first
  for (let rest = [...simplerCases(best.sent)]; rest.length > 0 && performance.now() < endMs;) {
    const outcome = await send(rest.shift() as Case)
    if (find(outcome) === undefined) continue
    best = outcome
    rest = [...simplerCases(best.sent)]
  }
  const { aspect, theirs, ours } = find(best) as Difference
  const show = (value: string | undefined): string => (value === undefined ? 'absent' : JSON.stringify(short(value)))
  const status = best.shoal.get('client.status')
  return `${aspect}: Traefik ${show(theirs)}, Shoal ${show(ours)} (${status})\n    ${describe(best.sent)}`
}

execFileSync('ip', ['link', 'set', 'lo', 'up'])
for (const { name, labels, address } of servicesOf(stacks))
  for (const [label, port] of Object.entries(labels))
    if (label.endsWith('.server.port')) await recorder.listen(name, address, Number(port))
const refused = (await Promise.all([startTraefik(program, folder, stacks), startShoal(folder, stacks)])).flat()

const random = new SeededRandom(Number(seed))
const turns = [...PUBLISHED_STACKS, ...stacks]
const cases = Array.from({ length: Number(requests) }, (_, at) => randomCase(random, turns[at % turns.length] as Stack))
const served = Object.fromEntries(stacks.map(({ name }) => [name, 0]))
const accepted = Object.fromEntries(NAMES.map(name => [name, 0]))
const kinds = new Map<string, { readonly first: Result; count: number }>()
const queue = cases.values()
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    for (const sent of queue) {
      const outcome = await send(sent)
      if (outcome.traefik.has('task.service') && outcome.shoal.has('task.service'))
        served[sent.stack.name] = (served[sent.stack.name] ?? 0) + 1
      for (const name of outcome.accepted) accepted[name] = (accepted[name] ?? 0) + 1
      for (const kind of new Set(unexplainedIn(outcome).map(kindOf)))
        kinds.set(kind, { first: kinds.get(kind)?.first ?? outcome, count: (kinds.get(kind)?.count ?? 0) + 1 })
    }
  }),
)
const unexplained = await Promise.all(
  [...kinds]
    .slice(0, KINDS_SHOWN)
    .map(async ([kind, { first, count }]) => `${await smallest(kind, first)} (${count}×)`),
)
const report: Report = { refused, served, accepted, unexplained: unexplained.sort() }
process.stdout.write(JSON.stringify(report), () => process.exit())
