import { printError, type CliContext } from '../cli-context.ts'

/** Warnings of one kind differ in their positions, paths and names, and end in the same words. */
const ENDING_WORDS = 6
/** Up to this many of one kind are printed in full. */
const IN_FULL_MAX = 2
const LINES_NAMED_MAX = 8

/** Prints warnings about stack files. Many of one kind become one line, so that the others are still read. */
export function printWarnings(context: CliContext, warnings: readonly string[]): void {
  for (const line of foldWarnings(warnings)) printError(context, line)
}

export function foldWarnings(warnings: readonly string[]): readonly string[] {
  const kinds = new Map<string, string[]>()
  for (const warning of warnings) {
    const ending = lineOf(warning) === undefined ? warning : warning.split(' ').slice(-ENDING_WORDS).join(' ')
    const known = kinds.get(ending) ?? []
    known.push(warning)
    kinds.set(ending, known)
  }
  return [...kinds.values()].flatMap(([first = '', ...others]) => {
    if (others.length < IN_FULL_MAX) return [first, ...others]
    const lines = [...new Set(others.map(lineOf))]
    const named = lines.slice(0, LINES_NAMED_MAX).join(', ') + (lines.length > LINES_NAMED_MAX ? ', …' : '')
    return `${first} (and ${others.length} more like it, in ${lines.length === 1 ? 'line' : 'lines'} ${named})`
  })
}

function lineOf(warning: string): string | undefined {
  return /^.*?:(\d+):\d+: /.exec(warning)?.[1]
}
