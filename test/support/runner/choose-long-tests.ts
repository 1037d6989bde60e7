import type { Landing } from './landing.ts'
import type { LongTest } from './long-tests.ts'

export interface Choice {
  /** Tests of the change that there is time for, the most telling first. */
  readonly covering: readonly LongTest[]
  /** Tests of the change that there is no time for. */
  readonly leftOut: readonly LongTest[]
  readonly rotating: readonly LongTest[]
}

export interface Budget {
  readonly seconds: number
  /** Of these, how many the rotation may fill up to. */
  readonly rotationSeconds: number
}

/** The long tests of one landing: first those that cover the change, then the others in rotation. */
export function chooseLongTests(tests: readonly LongTest[], { changed, rotation }: Landing, budget: Budget): Choice {
  const touched = rankCovering(tests, changed)
  const covering = fit(touched, budget.seconds)
  const start = rotation % tests.length
  const others = [...tests.slice(start), ...tests.slice(0, start)].filter(test => !touched.includes(test))
  return {
    covering,
    leftOut: touched.filter(test => !covering.includes(test)),
    rotating: fit(others, budget.rotationSeconds - secondsOf(covering)),
  }
}

/**
 * Each changed file gets its closest test before any gets a second, so that a large change leaves no part out. Tests
 * that were edited themselves follow the closest ones.
 */
function rankCovering(tests: readonly LongTest[], changed: readonly string[]): readonly LongTest[] {
  const lists = changed.map(path => testsOfPath(tests, path))
  const [closest = [], ...further] = tests.map((_, round) => mostWanted(lists.flatMap(list => list[round] ?? [])))
  const edited = tests.filter(({ file }) =>
    changed.some(path => path === file || path.startsWith(file.replace(/\.test\.ts$/, '/'))),
  )
  return [...new Set([...closest, ...edited, ...further.flat()])]
}

/** Without repeats, the most frequent first. */
function mostWanted(tests: readonly LongTest[]): readonly LongTest[] {
  const counts = new Map<LongTest, number>()
  for (const test of tests) counts.set(test, (counts.get(test) ?? 0) + 1)
  return [...counts].sort(([, a], [, b]) => b - a).map(([test]) => test)
}

/** The tests that cover a path: those whose main subject it is first, then by the deeper prefix, then the shorter. */
export function testsOfPath(tests: readonly LongTest[], path: string): readonly LongTest[] {
  // A unit test or a page changes nothing that runs on hosts, unless a row names it.
  const isCode = !/\.test\.ts$|\.md$/.test(path)
  return tests
    .flatMap(test => {
      const place = test.covers.findIndex(prefix => (isCode ? path.startsWith(prefix) : path === prefix))
      return place < 0 ? [] : [{ test, isMain: place === 0, depth: test.covers[place]?.split('/').length ?? 0 }]
    })
    .sort((a, b) => Number(b.isMain) - Number(a.isMain) || b.depth - a.depth || a.test.seconds - b.test.seconds)
    .map(({ test }) => test)
}

function fit(tests: readonly LongTest[], seconds: number): readonly LongTest[] {
  let left = seconds
  return tests.filter(test => {
    if (test.seconds > left) return false
    left -= test.seconds
    return true
  })
}

const secondsOf = (tests: readonly LongTest[]): number => tests.reduce((sum, { seconds }) => sum + seconds, 0)

export function describeChoice({ source, changed }: Landing, choice: Choice): readonly string[] {
  const line = (title: string, tests: readonly LongTest[]): readonly string[] =>
    tests.length === 0 ? [] : [`${title} (${secondsOf(tests)} s): ${tests.map(({ file }) => nameOf(file)).join(' ')}`]
  return [
    `changed files: ${changed.length}, ${source}`,
    ...line('tests that cover them', choice.covering),
    ...line('tests that cover them too, but do not fit', choice.leftOut),
    ...line('tests in rotation', choice.rotating),
  ]
}

export const nameOf = (file: string): string => file.replace(/^test\/hosts\/(long\/)?|\.test\.ts$/g, '')
