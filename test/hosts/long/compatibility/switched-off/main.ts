/**
 * Takes capabilities away, one after the other, and sees whether their tests notice. Each scenario runs first on a
 * Docker Swarm and to Shoal as it is, and must agree. Then Shoal's hosts are started with one function replaced, and
 * the same story must not. An argument selects the capabilities with it in their names.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readTable, type CapabilityRow } from '../../../../rules/coverage/table.ts'
import { CURRENT_DOCKER } from '../../../../support/current-docker.ts'
import { Lab, run } from '../../../../support/lab.ts'
import { Peer } from '../../../../support/peer.ts'
import { eventually } from '../../../../support/until.ts'
import type { Scenario } from '../cases/case.ts'
import { CLUSTER_SCENARIOS } from '../cluster-cases/all-cases.ts'
import { CLUSTER_DIFFERENCES } from '../cluster-cases/differences.ts'
import { Cluster } from '../differential/cluster.ts'
import { Daemon, type Respondent } from '../differential/daemon.ts'
import { DifferenceTable } from '../differential/difference-table.ts'
import { runScenario } from '../differential/run-scenario.ts'
import { loaderOf } from './loader.ts'
import { Recorded } from './recorded.ts'
import { SWITCHES, type Switch } from './switches.ts'

const HOSTS = [1, 2, 3]
const PATIENCE_MS = 30_000
const READY_MS = 60_000
/** How many scenarios run at once while Shoal is unchanged. */
const AT_ONCE = 4
const STORY = 'test/hosts/long/compatibility/differential-cluster.test.ts: '

interface Told {
  readonly theirs: Recorded
  /** Why it does not even pass as Shoal is. */
  readonly fault: Promise<string | undefined>
}

class Stories {
  readonly #ours: Cluster
  readonly #told = new Map<Scenario, Told>()
  readonly #prefixes: string[] = []

  constructor(lab: Lab) {
    this.#ours = new Cluster(HOSTS.map(host => new Daemon(lab.socket(host), PATIENCE_MS)))
  }

  /** How Shoal, unchanged, differs from the real swarm in a scenario. */
  async asItIs(scenario: Scenario, peer: Peer): Promise<string | undefined> {
    const before = this.#told.get(scenario)
    if (before !== undefined) return before.fault
    const theirs = new Recorded(new Cluster(HOSTS.map(host => new Daemon(peer.socket(host), PATIENCE_MS))))
    const fault = this.#tell(scenario, theirs, this.#ours).finally(() => theirs.replay())
    this.#told.set(scenario, { theirs, fault })
    return fault
  }

  /** The same once more, with the answers that the real swarm gave. */
  async again(scenario: Scenario): Promise<string | undefined> {
    const theirs = this.#told.get(scenario)?.theirs
    if (theirs === undefined) throw new Error(`not run yet: ${scenario.name}`)
    // What a broken cluster was left with goes when the next one has started.
    const ours: Respondent = { ask: this.#ours.ask.bind(this.#ours), clean: async () => {} }
    const fault = await this.#tell(scenario, theirs, ours)
    theirs.replay()
    return fault
  }

  async clean(): Promise<void> {
    for (const prefix of this.#prefixes.splice(0)) await this.#ours.clean(prefix).catch(() => {})
  }

  async #tell(scenario: Scenario, theirs: Respondent, ours: Respondent): Promise<string | undefined> {
    const prefix = `off${String(performance.now()).replace(/\D/g, '').slice(-7)}`
    this.#prefixes.push(prefix)
    const table = new DifferenceTable(CLUSTER_DIFFERENCES)
    try {
      const steps = await runScenario(scenario, { theirs, ours }, { program: CURRENT_DOCKER.docker, prefix })
      // Either manager may lead after a restart, which must not pass for a missing capability.
      const judged = steps.filter(({ line }) => !line.includes('.ManagerStatus'))
      return judged.map(step => table.judge(step)).find(fault => fault !== undefined)
    } catch (error) {
      return String(error)
    }
  }
}

function storyOf(capability: string): Scenario {
  const proof = readTable<CapabilityRow>('capabilities').find(row => row.capability === capability)?.proof ?? ''
  const found = Object.entries(CLUSTER_SCENARIOS)
    .flatMap(([area, scenarios]) =>
      scenarios.map(scenario => ({ name: `${STORY}${area}: ${scenario.name}`, scenario })),
    )
    .find(({ name }) => name === proof)
  if (found === undefined) throw new Error(`no story shows: ${capability}`)
  return found.scenario
}

/** All of Shoal's processes end and start again, with the function replaced. Containers and data stay. */
async function restartWith(lab: Lab, file: string): Promise<void> {
  await Promise.all(HOSTS.map(async host => lab.lab('kill', String(host))))
  const env = { LAB: lab.name, SHOAL_BUNDLES: '0', NODE_OPTIONS: `--import=${file}` }
  const started = await Promise.all(HOSTS.map(async host => run('bash', [lab.script, 'start', String(host)], { env })))
  const failed = started.find(({ status }) => status !== 0)
  if (failed !== undefined) throw new Error(failed.stderr)
  await eventually('all hosts are ready', READY_MS, async () =>
    (await lab.ok(1, 'node', 'ls', '--format', '{{.Status}}')) === 'Ready\nReady\nReady' ? true : undefined,
  )
}

function say(mark: string, { capability }: Switch, text: string): void {
  const lines = text.split('\n').filter(line => line.trim() !== '')
  process.stdout.write(`${mark} ${capability}\n       ${lines.slice(0, 9).join('\n       ').slice(0, 900)}\n`)
}

const wanted = process.argv[2] ?? ''
const switches = SWITCHES.filter(({ capability }) => capability.toLowerCase().includes(wanted.toLowerCase()))
const folder = mkdtempSync(join(tmpdir(), 'switched-off-'))
let missed = 0
const lab = await Lab.up('shoaloff', HOSTS.length)
try {
  await lab.form(HOSTS.length, 2)
  const stories = new Stories(lab)
  const broken = new Set<Switch>()
  {
    await using peer = await Peer.up('shoaloffpeer', HOSTS.length)
    await peer.form(2)
    const tell = async (each: Switch): Promise<void> => {
      const fault = await stories.asItIs(storyOf(each.capability), peer)
      if (fault === undefined) return
      broken.add(each)
      say('FAILS  as it is:', each, fault)
    }
    const isAlone = (each: Switch): boolean => storyOf(each.capability).alone === true
    const atOnce = switches.filter(each => !isAlone(each)).values()
    await Promise.all(
      Array.from({ length: AT_ONCE }, async () => {
        for (const each of atOnce) await tell(each)
      }),
    )
    for (const each of switches.filter(isAlone)) await tell(each)
  }
  for (const [at, each] of switches.entries()) {
    if (broken.has(each)) continue
    const file = join(folder, `${at}.mjs`)
    writeFileSync(file, loaderOf(each, readFileSync(join('dist', `${each.module}.js`), 'utf8')))
    await restartWith(lab, file)
    await stories.clean()
    const fault = await stories.again(storyOf(each.capability))
    if (fault === undefined) missed++
    say(
      fault === undefined ? 'MISSED' : 'ok    ',
      each,
      fault ?? `${each.module}: ${each.member} is gone, and nothing failed`,
    )
  }
  missed += broken.size
} finally {
  await lab[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true, force: true })
}
process.stdout.write(`${switches.length - missed} of ${switches.length} noticed\n`)
process.exitCode = missed === 0 ? 0 : 1
