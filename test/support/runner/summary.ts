import type { Flaky } from './retry.ts'
import type { Suite, SuiteResult } from './run-suite.ts'
import type { Failure, FileResult } from './test-result.ts'

/** What a check or a suite of tests has shown. */
export interface Outcome {
  readonly title: string
  readonly passed: number
  readonly failures: readonly Failure[]
  readonly flaky: readonly Flaky[]
}

const SLOWEST_FILES = 5
const CHARACTERS_MAX = 180
/** Of the report that follows a suite, and of the one at the end of the run. */
const REPORT_LINES_MAX = 150
const SUMMARY_LINES_MAX = 50
const NAMES_MAX = 8

export function outcomeOfSuite({ name, files, flaky }: SuiteResult): Outcome {
  return {
    title: name,
    passed: files.reduce((sum, { passed }) => sum + passed, 0),
    failures: files.flatMap(({ failures }) => failures),
    flaky,
  }
}

/** Printed when a test file has ended. Its first failures follow at once, since the suite may end hours later. */
export function describeFile({ file, seconds, failures }: FileResult): readonly string[] {
  return [
    `${`${seconds.toFixed(1)} s`.padStart(13)} ${file}${failures.length === 0 ? '' : `: ${failures.length} failed`}`,
    ...failures.slice(0, 2).flatMap(failure => describeFailure(failure, 20)),
  ]
}

/** Printed while a suite runs. @param seconds since the start of the whole run */
export function describeProgress({ name, files }: Suite, done: number, seconds: number): string {
  const state = files.length > 1 ? `${done} of ${files.length} files` : 'running'
  return `${`${Math.round(seconds)} s`.padStart(13)} ${name}: ${state}`
}

/** Printed when a suite has ended. */
export function describeSuite(result: SuiteResult): readonly string[] {
  const { passed, failures, flaky } = outcomeOfSuite(result)
  const slowest = [...result.files].sort((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_FILES)
  return [
    `${failures.length === 0 ? 'ok  ' : 'FAIL'} ${result.name}: ${passed} passed, ${failures.length} failed in ` +
      `${Math.round(result.seconds)} s`,
    ...slowest.map(({ file, seconds }) => `  slow ${seconds.toFixed(1)} s ${file}`),
    ...result.files.flatMap(({ skipped }) => skipped.map(({ test, reason }) => `skipped: ${test}: ${reason}`)),
    ...[...failures.flatMap(failure => describeFailure(failure, 40)), ...flaky.flatMap(describeFlaky)].slice(
      0,
      REPORT_LINES_MAX,
    ),
  ]
}

export function describeCheck({ title, failures }: Outcome): readonly string[] {
  return failures.length === 0 ? [`ok   ${title}`] : [`FAIL ${title}`, ...failures.flatMap(({ error }) => error)]
}

/**
 * The end of a run: what failed, in few lines, because the end of a long output is often all that is seen. What failed
 * twice comes before what failed once.
 */
export function describeRun(outcomes: readonly Outcome[]): readonly string[] {
  const passed = outcomes.reduce((sum, outcome) => sum + outcome.passed, 0)
  const failures = outcomes.flatMap(outcome => outcome.failures)
  const details = [
    ...outcomes.flatMap(outcome =>
      outcome.failures.length === 0
        ? []
        : [
            `FAIL ${outcome.title}`,
            ...withoutRepeats(outcome.failures).flatMap(failure =>
              describeFailure(failure, outcome.failures.length > 5 ? 3 : 7),
            ),
          ],
    ),
    ...outcomes.flatMap(({ flaky }) => flaky.flatMap(describeFlaky)),
  ]
  return [
    ...(details.length === 0 ? [] : ['what failed:', ...details.slice(0, SUMMARY_LINES_MAX)]),
    ...(failures.length === 0 ? [] : [`failed: ${nameFailures(failures)}`]),
    `${passed} passed, ${failures.length} failed`,
  ]
}

function describeFailure({ test, place, error }: Failure, linesMax: number): readonly string[] {
  // Of a long difference, the lines that differ.
  const isChange = (line: string, at: number): boolean => at === 0 || /^[+-] /.test(line)
  const brief = error.length > linesMax && error.some(line => /^[+-] /.test(line)) ? error.filter(isChange) : error
  const lines = brief.slice(0, linesMax).map(line => `    ${line.slice(0, CHARACTERS_MAX)}`)
  const rest = error.length - lines.length
  return [
    `- ${test.slice(0, CHARACTERS_MAX)}${place === '' ? '' : ` (${place})`}`,
    ...lines,
    ...(rest > 0 ? [`    … ${rest} more lines`] : []),
  ]
}

function describeFlaky({ file, first }: Flaky): readonly string[] {
  return [
    `FLAKY ${file}: known to be so, and passed at the second try; at first:`,
    ...first.failures.flatMap(failure => describeFailure(failure, 7)),
  ]
}

/** An error like the one before is not repeated. */
function withoutRepeats(failures: readonly Failure[]): readonly Failure[] {
  return failures.map((failure, at) =>
    failure.error.join('\n') === failures[at - 1]?.error.join('\n') ? { ...failure, error: ['the same'] } : failure,
  )
}

function nameFailures(failures: readonly Failure[]): string {
  const names = failures.slice(0, NAMES_MAX).map(({ test }) => test.slice(0, 60))
  return [...names, ...(failures.length > NAMES_MAX ? [`and ${failures.length - NAMES_MAX} more`] : [])].join('; ')
}
