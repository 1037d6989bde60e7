import { countEnded } from './batches.ts'
import { check, outcomeOfCheck } from './check.ts'
import { nameOf } from './choose-long-tests.ts'
import { LONG_TESTS_END_SECONDS, planLanding } from './ci.ts'
import { MARK, markedProcesses, takeDownLeftovers, type MarkedProcess } from './leftovers.ts'
import { findWrongSeconds, longTestOf } from './long-tests.ts'
import { describeLeftOut, type Lack } from './needs.ts'
import { STEPS_OF_NPM_TEST, type Step } from './plans.ts'
import { runFile } from './run-file.ts'
import { runSuite, type Suite } from './run-suite.ts'
import { checksOf, pieceOf, suiteOf, type Check } from './steps.ts'
import { narrow, suitesOf } from './suites.ts'
import {
  describeCheck,
  describeFile,
  describeProgress,
  describeRun,
  describeSuite,
  outcomeOfSuite,
  type Outcome,
} from './summary.ts'
import { listTestFiles } from './test-files.ts'
import type { Piece, PieceResult, TestRecord } from './test-record.ts'
import type { FileResult } from './test-result.ts'
import { listTraces, newTraces } from './traces.ts'

/** The pieces of the whole suite that this run is for. It skips those that have passed, and records the others. */
export interface WholeSuite {
  readonly record: TestRecord
  readonly pieces: readonly Piece[]
}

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
  /** The PATH for the steps of `npm test`, in every plan. */
  readonly declaredPath: string
  /** Docker or the demo may be at work beside the run, so new mounts and namespaces need not be its leftovers. */
  readonly sharesMachine: boolean
  readonly whole: WholeSuite | undefined
}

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
  /** Test files and checks. */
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
    const { whole, words } = this.#options
    const mayBeEmpty = whole !== undefined || (plan.flat().includes('overflow') && words.length === 0)
    if (this.#ran + this.#leftOut.length === 0 && !mayBeEmpty && !this.#stopped.signal.aborted)
      this.#reportCheck(outcomeOfCheck('there is a test to run', ['no test file has such a name']))
    this.#reportLeftOut()
    this.#options.print([...(whole?.record.describe(whole.pieces) ?? []), ...describeRun(this.#outcomes)])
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
    const suite = suiteOf(step, this.#suites)
    const env: Suite['env'] = STEPS_OF_NPM_TEST.includes(step) ? { PATH: this.#options.declaredPath } : {}
    if (suite !== undefined) await this.#completeSuite({ ...suite, env: { ...suite.env, ...env } })
    else if (step === 'chosen') await this.#completeChosen()
    else if (step === 'overflow') await this.#completeOverflow()
    else await this.#completeChecks(checksOf(step), env)
  }

  #isDue(piece: Piece): boolean {
    const { whole } = this.#options
    return (
      whole === undefined || (whole.pieces.some(({ name }) => name === piece.name) && !whole.record.hasPassed(piece))
    )
  }

  /** What an interruption has ended has neither passed nor failed. */
  #record(results: readonly PieceResult[]): void {
    if (!this.#stopped.signal.aborted) this.#options.whole?.record.add(results)
  }

  async #completeChecks(checks: readonly Check[], env: Readonly<Record<string, string>>): Promise<void> {
    const { id, words } = this.#options
    const { signal } = this.#stopped
    for (const { name, file, command, seconds } of checks) {
      const isNamed = words.length === 0 || words.some(word => file.includes(word))
      if (signal.aborted || !isNamed || !this.#isDue({ name, file, seconds })) continue
      const beganMs = performance.now()
      const outcome = await check(name, { env: { ...env, [MARK]: id }, signal }, ...command)
      this.#ran++
      this.#reportCheck(outcome)
      this.#record([{ name, file, seconds: (performance.now() - beganMs) / 1000, hasPassed: outcome.passed > 0 }])
    }
  }

  async #completeSuite(all: Suite, mayStart?: (file: string) => boolean): Promise<readonly string[]> {
    const { id, words, print, lacks } = this.#options
    const files = narrow(all, words).files.filter(file => this.#isDue(pieceOf(all, file)))
    this.#leftOut.push(...files.filter(file => lacks.some(({ affects }) => affects(file))))
    const suite = { ...all, files: files.filter(file => !this.#leftOut.includes(file)) }
    if (suite.files.length === 0) return []
    const concurrency = this.#options.concurrency ?? suite.concurrency
    /** How many files each process has ended, by its first file. */
    const counters = new Map<string, () => number>()
    const showProgress = (): void => {
      const done = [...counters.values()].reduce((sum, count) => sum + count(), 0)
      print([describeProgress(suite, done, (performance.now() - this.#beganMs) / 1000)])
    }
    const onEnd = (results: readonly FileResult[]): void => {
      // Minutes pass between them.
      if (suite.onHosts === true) print(results.flatMap(describeFile))
      this.#record(
        results.map(({ file, seconds, failures }) => ({
          ...pieceOf(suite, file),
          seconds,
          hasPassed: failures.length === 0,
        })),
      )
    }
    showProgress()
    const ticker = suite.onHosts || suite.lowPriority ? undefined : setInterval(showProgress, PROGRESS_MS)
    const result = await runSuite(
      { ...suite, concurrency, env: { ...suite.env, [MARK]: id } },
      async (file, options) => {
        const onStart = (pid: number, readResults: () => string): void => {
          this.#pids.push(pid)
          counters.set(file, () => countEnded(readResults()))
        }
        const run = await runFile(file, { ...options, onStart })
        counters.set(file, () => 1 + (options.others?.length ?? 0))
        return run
      },
      { signal: this.#stopped.signal, mayStart, onEnd },
    ).finally(() => clearInterval(ticker))
    this.#ran += result.files.length
    this.#outcomes.push(outcomeOfSuite(result))
    print([...describeSuite(result), ...(concurrency === 1 ? findWrongSeconds(result.files) : [])])
    return result.files.map(({ file }) => file)
  }

  /** The edited long tests, and then as many others of this landing as there is time for. */
  async #completeChosen(): Promise<void> {
    const { print, words } = this.#options
    const { edited, tests, lines } = planLanding()
    const { long } = this.#suites
    print(lines)
    await this.#completeSuite({ ...long, name: 'edited long tests', files: edited.map(({ file }) => file) })
    const files = tests.map(({ file }) => file)
    const suite = { ...long, name: 'long tests of this landing', files, concurrency: 1, sideBySide: false }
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
