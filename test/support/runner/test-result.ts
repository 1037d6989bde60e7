import { isExpectedSkip } from './exceptions.ts'

/** One line of what reporter.ts writes: a test that ended. */
export interface TestResult {
  readonly test: string
  readonly kind: 'passed' | 'failed' | 'skipped'
  /** Zero for a subtest, whose time is part of its parent's. */
  readonly seconds?: number
  /** Why it was skipped. */
  readonly reason?: string
  /** Where it failed: a source file and a line. */
  readonly place?: string
  readonly error?: readonly string[]
}

export interface Failure {
  readonly test: string
  readonly place: string
  readonly error: readonly string[]
}

/** How a test file ended. */
export interface FileResult {
  readonly file: string
  readonly seconds: number
  readonly passed: number
  readonly skipped: readonly { readonly test: string; readonly reason: string }[]
  readonly failures: readonly Failure[]
}

/** How the process of a test file ended, and what it left. */
export interface FileRun {
  readonly file: string
  readonly seconds: number
  /** For example "ended with status 1"; undefined after status 0. */
  readonly fault: string | undefined
  /** Lines of JSON, one for each test. */
  readonly results: string
  readonly output: string
}

const OUTPUT_LINES_MAX = 20

export function readFileRun(run: FileRun): FileResult {
  const results = run.results
    .split('\n')
    .filter(line => line !== '')
    .map(line => JSON.parse(line) as TestResult)
  const failures = results
    .filter(({ kind }) => kind === 'failed')
    .map(({ test, place = run.file, error = [] }) => ({ test, place, error }))
  // A file that cannot be loaded, or that is killed, reports no test.
  if (failures.length === 0 && run.fault !== undefined)
    failures.push({
      test: `${run.file} ${run.fault}`,
      place: run.file,
      error: run.output
        .split('\n')
        .filter(line => line.trim() !== '')
        .slice(-OUTPUT_LINES_MAX),
    })
  const skips = results.filter(({ kind }) => kind === 'skipped').map(({ test, reason = '' }) => ({ test, reason }))
  for (const { test, reason } of skips.filter(({ reason }) => !isExpectedSkip(reason)))
    failures.push({ test, place: run.file, error: [`unexpected skip: ${reason === '' ? 'no reason given' : reason}`] })
  if (results.length === 0 && failures.length === 0)
    failures.push({ test: `${run.file} has a test`, place: run.file, error: ['the file ended without running one'] })
  return {
    file: run.file,
    seconds: run.seconds,
    passed: results.filter(({ kind }) => kind === 'passed').length,
    skipped: skips.filter(({ reason }) => isExpectedSkip(reason)),
    failures,
  }
}
