import { countEnded } from './batches.ts'
import { check, outcomeOfCheck, type CheckOptions } from './check.ts'
import { nameOf } from './choose-long-tests.ts'
import { LONG_TESTS_END_SECONDS, planLanding, SEED_RANGE } from './ci.ts'
import { MARK, markedProcesses, takeDownLeftovers, type MarkedProcess } from './leftovers.ts'
import { findWrongSeconds, longTestOf } from './long-tests.ts'
import { describeLeftOut, type Lack } from './needs.ts'
import type { Step } from './plans.ts'
import { runFile } from './run-file.ts'
import { runSuite, type Suite } from './run-suite.ts'
import { narrow, suitesOf, withAllRounds } from './suites.ts'
import {
  describeCheck,
  describeFileRun,
  describeProgress,
  describeRun,
  describeSuite,
  outcomeOfSuite,
  type Outcome,
} from './summary.ts'
import { listTestFiles } from './test-files.ts'
import { listTraces, newTraces } from './traces.ts'

interface TestRunOptions {
  readonly id: string
  readonly print: (lines: readonly string[]) => void
  /** Only files with one of these in their names; none for all. */
  readonly words: readonly string[]
  /** Files at a time, instead of each suite's own number. */
  readonly concurrency: number | undefined
  /** Files that these affect are left out, which in CI is a failure. */
  readonly lacks: readonly Lack[]
  readonly isCi: boolean
  /** Docker or the demo may be at work beside the run, so new mounts and namespaces need not be its leftovers. */
  readonly sharesMachine: boolean
}

const CHECKS = [
  ['generated code is what proto/ says', 'node', 'proto/generate.mjs', '--check'],
  ['house rules (layers, cycles, ambient effects)', 'node', 'dist/test/rules/main.js'],
  ['mistakes that the linter knows (npm run lint)', 'npm', 'run', '--silent', 'lint'],
  ['shell and Lua (npm run lint:scripts)', 'npm', 'run', '--silent', 'lint:scripts'],
  ['layout (npm run format)', 'npm', 'run', '--silent', 'format:check'],
] as const

const FEW_SEEDS = ['--from', '21', '--seeds', '4', '--workers', '1']

/** What was just killed takes a moment to go. */
const TRACES_TRIES = 20
const TRACES_PAUSE_MS = 500
const PROGRESS_MS = 10_000

/** One run of a plan, from the first check to the summary. */
export class TestRun {
  readonly #options: TestRunOptions
  readonly #suites = suitesOf(listTestFiles(), process.env['FUZZ_SEED'])
  readonly #outcomes: Outcome[] = []
  readonly #stopped = new AbortController()
  readonly #pids: number[] = []
  readonly #leftOut: string[] = []
  readonly #beganMs = performance.now()
  #marked: readonly MarkedProcess[] = []
  /** Test files. */
  #ran = 0

  constructor(options: TestRunOptions) {
    this.#options = options
  }

  /** Ends the test files that run, and starts no others. */
  stop(reason: string): void {
    this.#marked = markedProcesses(this.#options.id)
    this.#stopped.abort(reason)
  }

  /** @returns whether all is well */
  async complete(plan: readonly (readonly Step[])[]): Promise<boolean> {
    const before = this.#options.sharesMachine ? undefined : listTraces()
    for (const steps of plan) await Promise.all(steps.map(async step => this.#complete(step)))
    if (this.#stopped.signal.aborted) await this.#takeDownLeftovers()
    if (before !== undefined)
      this.#reportCheck(outcomeOfCheck('the run left nothing behind', await this.#tracesSince(before)))
    await this.#takeDownLeftovers()
    const mayBeEmpty = plan.flat().includes('overflow') && this.#options.words.length === 0
    if (this.#ran + this.#leftOut.length === 0 && !mayBeEmpty && !this.#stopped.signal.aborted)
      this.#reportCheck(outcomeOfCheck('there is a test to run', ['no test file has such a name']))
    this.#reportLeftOut()
    this.#options.print(describeRun(this.#outcomes))
    return this.#outcomes.every(({ failures }) => failures.length === 0)
  }

  #reportLeftOut(): void {
    const { lacks, isCi, print } = this.#options
    const lines = describeLeftOut(this.#leftOut, lacks)
    if (isCi && lines.length > 0) this.#reportCheck(outcomeOfCheck('in CI, no test is left out', lines))
    else print(lines)
  }

  async #takeDownLeftovers(): Promise<void> {
    await takeDownLeftovers(this.#options.id, this.#pids, this.#marked)
  }

  async #complete(step: Step): Promise<void> {
    if (this.#stopped.signal.aborted) return
    // Words choose test files.
    const hasWords = this.#options.words.length > 0
    if (step === 'checks') await (hasWords ? undefined : this.#completeChecks())
    else if (step === 'switched-off') await (hasWords ? undefined : this.#completeSwitchedOff())
    else if (step === 'few-seeds') await (hasWords ? undefined : this.#completeSeeds(FEW_SEEDS))
    else if (step === 'seed-range') await (hasWords ? undefined : this.#completeSeeds(SEED_RANGE))
    else if (step === 'all-rounds') await this.#completeSuite(withAllRounds(this.#suites.unit))
    else if (step === 'chosen') await this.#completeChosen()
    else if (step === 'overflow') await this.#completeOverflow()
    else await this.#completeSuite(this.#suites[step])
  }

  get #checkOptions(): CheckOptions {
    return { env: { [MARK]: this.#options.id }, signal: this.#stopped.signal }
  }

  async #completeChecks(): Promise<void> {
    for (const [title, ...command] of CHECKS) {
      if (this.#stopped.signal.aborted) break
      this.#reportCheck(await check(title, this.#checkOptions, ...command))
    }
  }

  async #completeSeeds(options: readonly string[]): Promise<void> {
    const title = `the simulated world keeps all guarantees (npm run sim:world -- ${options.join(' ')})`
    this.#reportCheck(await check(title, this.#checkOptions, 'node', 'dist/test/simulation/world/main.js', ...options))
  }

  async #completeSwitchedOff(): Promise<void> {
    const title = 'tests notice a missing capability (npm run test:switched-off)'
    const program = 'dist/test/hosts/long/compatibility/switched-off/main.js'
    this.#reportCheck(await check(title, this.#checkOptions, 'node', program))
  }

  async #completeSuite(whole: Suite, mayStart?: (file: string) => boolean): Promise<readonly string[]> {
    const { id, words, print, lacks } = this.#options
    const { files } = narrow(whole, words)
    this.#leftOut.push(...files.filter(file => lacks.some(({ affects }) => affects(file))))
    const suite = { ...whole, files: files.filter(file => !this.#leftOut.includes(file)) }
    if (suite.files.length === 0) return []
    /** How many files each process has ended, by its first file. */
    const counters = new Map<string, () => number>()
    const showProgress = (): void => {
      const done = [...counters.values()].reduce((sum, count) => sum + count(), 0)
      print([describeProgress(suite, done, (performance.now() - this.#beganMs) / 1000)])
    }
    showProgress()
    const ticker = suite.onHosts || suite.lowPriority ? undefined : setInterval(showProgress, PROGRESS_MS)
    const result = await runSuite(
      { ...suite, concurrency: this.#options.concurrency ?? suite.concurrency, env: { ...suite.env, [MARK]: id } },
      async (file, options) => {
        const onStart = (pid: number, readResults: () => string): void => {
          this.#pids.push(pid)
          counters.set(file, () => countEnded(readResults()))
        }
        const run = await runFile(file, { ...options, onStart })
        counters.set(file, () => 1 + (options.others?.length ?? 0))
        // Minutes pass between them.
        if (suite.onHosts === true) print([describeFileRun(run)])
        return run
      },
      { signal: this.#stopped.signal, mayStart },
    ).finally(() => clearInterval(ticker))
    this.#ran += result.files.length
    this.#outcomes.push(outcomeOfSuite(result))
    print([...describeSuite(result), ...findWrongSeconds(result.files)])
    return result.files.map(({ file }) => file)
  }

  /** The long tests of this landing, as many as there is time for. */
  async #completeChosen(): Promise<void> {
    const { print, words } = this.#options
    const { tests, lines } = planLanding()
    print(lines)
    const suite = { ...this.#suites.long, name: 'long tests of this landing', files: tests.map(({ file }) => file) }
    const hasTime = (file: string): boolean =>
      (performance.now() - this.#beganMs) / 1000 + (longTestOf(file)?.seconds ?? 0) <= LONG_TESTS_END_SECONDS
    const ran = await this.#completeSuite(suite, hasTime)
    const late = narrow(suite, words).files.filter(file => !ran.includes(file))
    if (late.length > 0) print([`chosen, but out of time on this machine: ${late.map(nameOf).join(' ')}`])
  }

  async #completeOverflow(): Promise<void> {
    const files = planLanding().overflow.map(({ file }) => file)
    this.#options.print([`tests that cover the change and do not fit into .ci/run: ${files.length}`])
    await this.#completeSuite({ ...this.#suites.long, name: 'overflow of this landing', files })
  }

  async #tracesSince(before: readonly string[]): Promise<readonly string[]> {
    for (let tries = 1; ; tries++) {
      const left = newTraces(before, listTraces())
      if (left.length === 0 || tries === TRACES_TRIES) return left
      await new Promise(resolve => setTimeout(resolve, TRACES_PAUSE_MS))
    }
  }

  #reportCheck(outcome: Outcome): void {
    this.#outcomes.push(outcome)
    this.#options.print(describeCheck(outcome))
  }
}
