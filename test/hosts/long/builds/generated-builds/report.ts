/** Prints failures and statistics. */
import type { Build, Entry } from './build.ts'
import type { Difference } from './differences.ts'
import type { Failure } from './shrink.ts'
import { modeOf } from './write-build.ts'

const DIFFERENCES_SHOWN = 6
export const COMMAND = 'node dist/test/hosts/long/builds/generated-builds/main.js'

function describeEntry(entry: Entry): string {
  const { path, type, owner, text, members, attributes = {}, revision } = entry
  return [
    `${type} ${JSON.stringify(path)}`,
    ...(type === 'link' || type === 'symlink' ? [] : [modeOf(entry).toString(8)]),
    ...(owner === undefined ? [] : [owner.join(':')]),
    ...(text === undefined ? [] : [JSON.stringify(text)]),
    ...Object.entries(attributes).map(([name, value]) => `${name}=0x${Buffer.from(value).toString('hex')}`),
    ...(members === undefined ? [] : [`archive of (${members.map(describeEntry).join('; ')})`]),
    ...(revision === undefined ? [] : [`modified +${revision} s`]),
  ].join(' ')
}

function linesOf({ dockerfile, files }: Build): string[] {
  return [...dockerfile, ...files.map(describeEntry)]
}

/** The first build whole, and of the others what has changed. */
function describeBuild(build: Build, at: number, all: readonly Build[]): string[] {
  const lines = linesOf(build)
  const previous = all[at - 1]
  const old = previous === undefined ? undefined : linesOf(previous)
  const shown =
    old === undefined
      ? lines
      : [
          ...old.filter(line => !lines.includes(line)).map(line => `- ${line}`),
          ...lines.flatMap((line, index) => (old.includes(line) ? [] : [`+ (${index + 1}) ${line}`])),
        ]
  return [`build ${at + 1}: ${build.flags.join(' ')}`, ...shown.map(line => line.replace(/^/gm, '    '))]
}

/** Of texts with several lines, only those that the other one lacks. */
function ownLines(text: string | undefined, other: string | undefined): string {
  if (text === undefined) return '(none)'
  const others = other?.split('\n') ?? []
  const own = text.split('\n').filter(line => !others.includes(line))
  const isReordered = own.length === 0 && others.every(line => text.split('\n').includes(line))
  return JSON.stringify(isReordered ? text : own.join('\n')).slice(0, 600)
}

function describeDifference({ subject, expected, actual }: Difference, oracle: string): string[] {
  return [
    `  ${subject}`,
    `    ${`${oracle}:`.padEnd(10)}${ownLines(expected, actual)}`,
    `    Shoal:    ${ownLines(actual, expected)}`,
  ]
}

export function describeFailure(seed: number, { sequence, mismatch: { oracle, differences } }: Failure): string {
  return [
    `seed ${seed}: the last build differs in ${differences.length} facts (${COMMAND} --from ${seed} --seeds 1)`,
    ...sequence.flatMap(describeBuild),
    ...differences.slice(0, DIFFERENCES_SHOWN).flatMap(difference => describeDifference(difference, oracle)),
  ].join('\n')
}

export function countOf(events: readonly string[], event: string): number {
  return events.filter(each => each === event).length
}

/** The share of dockerd's builds that gave something to compare. */
export function successRate(events: readonly string[]): number {
  return countOf(events, 'succeeded on dockerd') / countOf(events, 'compared with dockerd')
}

export function describeEvents(events: readonly string[]): string {
  const counts = [...new Set(events)].sort().map(event => `${String(countOf(events, event)).padStart(6)} ${event}`)
  return [...counts, `${(100 * successRate(events)).toFixed(1)} % of the builds succeeded on dockerd`].join('\n')
}
