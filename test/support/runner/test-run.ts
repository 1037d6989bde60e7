import { check, outcomeOfCheck, type CheckOptions } from './check.ts'
import { nameOf } from './choose-long-tests.ts'
import { freshSeeds, LONG_TESTS_END_SECONDS, planLanding } from './ci.ts'
import { MARK, markedProcesses, takeDownLeftovers, type MarkedProcess } from './leftovers.ts'
import { findWrongSeconds, longTestOf } from './long-tests.ts'
import type { Step } from './plans.ts'
import { runFile } from './run-file.ts'
import { runSuite, type Suite } from './run-suite.ts'
import { narrow, suitesOf } from './suites.ts'
import { describeCheck, describeFileRun, describeRun, describeSuite, outcomeOfSuite, type Outcome } from './summary.ts'
import { listTestFiles } from './test-files.ts'
import { listTraces, newTraces } from './traces.ts'

interface TestRunOptions {
  readonly id: string
  readonly print: (lines: readonly string[]) => void
  /** Only files with one of these in their names; none for all. */
  readonly words: readonly string[]
  /** Files at a time, instead of each suite's own number. */
  readonly concurrency: number | undefined
}

const CHECKS = [
  ['generated code is what proto/ says', 'node', 'proto/generate.mjs', '--check'],
  ['house rules (layers, cycles, ambient effects)', 'node', 'dist/test/rules/main.js'],
  ['mistakes that the linter knows (npm run lint)', 'npm', 'run', '--silent', 'lint'],
  ['shell and Lua (npm run lint:scripts)', 'npm', 'run', '--silent', 'lint:scripts'],
  ['layout (npm run format)', 'npm', 'run', '--silent', 'format:check'],
] as const

/** What was just killed takes a moment to go. */
const TRACES_TRIES = 20
const TRACES_PAUSE_MS = 500

/** One run of a plan, from the first check to the summary. */
export class TestRun {
  readonly #options: TestRunOptions
  readonly #suites = suitesOf(listTestFiles(), process.env['FUZZ_SEED'])
  readonly #outcomes: Outcome[] = []
  readonly #stopped = new AbortController()
  readonly #pids: number[] = []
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
    const before = listTraces()
    for (const steps of plan) await Promise.all(steps.map(async step => this.#complete(step)))
    if (this.#stopped.signal.aborted) await this.#takeDownLeftovers()
    this.#reportCheck(outcomeOfCheck('the run left nothing behind', await this.#tracesSince(before)))
    await this.#takeDownLeftovers()
    const mayBeEmpty = plan.flat().includes('overflow') && this.#options.words.length === 0
    if (this.#ran === 0 && !mayBeEmpty && !this.#stopped.signal.aborted)
      this.#reportCheck(outcomeOfCheck('there is a test to run', ['no test file has such a name']))
    this.#options.print(describeRun(this.#outcomes))
    return this.#outcomes.every(({ failures }) => failures.length === 0)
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
    else if (step === 'fresh-seeds') await (hasWords ? undefined : this.#completeFreshSeeds())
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

  async #completeFreshSeeds(): Promise<void> {
    const options = freshSeeds()
    const title = `the simulated world keeps all guarantees (npm run sim:world -- ${options.join(' ')})`
    this.#reportCheck(await check(title, this.#checkOptions, 'node', 'dist/test/simulation/world/main.js', ...options))
  }

  async #completeSwitchedOff(): Promise<void> {
    const title = 'tests notice a missing capability (npm run test:switched-off)'
    const program = 'dist/test/hosts/long/compatibility/switched-off/main.js'
    this.#reportCheck(await check(title, this.#checkOptions, 'node', program))
  }

  async #completeSuite(whole: Suite, mayStart?: (file: string) => boolean): Promise<readonly string[]> {
    const { id, words, print } = this.#options
    const suite = narrow(whole, words)
    if (suite.files.length === 0) return []
    const result = await runSuite(
      { ...suite, concurrency: this.#options.concurrency ?? suite.concurrency, env: { ...suite.env, [MARK]: id } },
      async (file, options) => {
        const run = await runFile(file, { ...options, onStart: pid => this.#pids.push(pid) })
        // Minutes pass between them.
        if (suite.onHosts === true) print([describeFileRun(run)])
        return run
      },
      { signal: this.#stopped.signal, mayStart },
    )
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
