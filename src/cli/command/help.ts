import type { Command, Entry } from './command.ts'
import { isSwitch } from './parse.ts'
import type { Flags } from './flag.ts'

/** Columns of a terminal whose width is unknown. */
const WIDTH = 80
/** Minimum width of the texts beside long flags. */
const TEXT_WIDTH_MIN = 30

/** The output of `shoal COMMAND --help`. */
export function commandHelp(
  program: string,
  { names, summary }: Pick<Entry, 'names' | 'summary'>,
  { usage, note, examples, flags }: Pick<Command, 'usage' | 'note' | 'examples' | 'flags'>,
  width = WIDTH,
): string {
  const aliases = names.map(name => `${program} ${name}`).join(', ')
  return sections([
    ['Usage:', `  ${usageOf(program, names[0], usage)}`, true],
    [summary],
    note === undefined ? [] : [wrap(note, width).join('\n')],
    names.length > 1 ? ['Aliases:', `  ${aliases}`] : [],
    ['Examples:', examples.map(line => `  ${line}`).join('\n')],
    Object.values(flags).some(({ isHidden }) => isHidden !== true) ? ['Options:', flagLines(flags, width)] : [],
  ])
}

/** `shoal container ls [OPTIONS]` */
export function usageOf(program: string, name: string, usage: string): string {
  return `${program} ${name} ${usage}`.trimEnd()
}

/** The help of a command group, or of the program itself. */
export function groupHelp(options: {
  readonly program: string
  /** `container`; empty for the program itself. */
  readonly group: string
  readonly summary: string
  readonly lists: readonly (readonly [heading: string, rows: readonly (readonly [name: string, summary: string])[]])[]
  /** Commands that are listed without summaries, by topic. */
  readonly topics?: readonly (readonly [topic: string, words: readonly string[]])[]
  readonly flags?: Flags
  readonly width?: number
}): string {
  const { group, summary, lists, topics = [], flags = {}, width = WIDTH } = options
  const program = `${options.program} ${group}`.trimEnd()
  const longest = Math.max(...lists.flatMap(([, rows]) => rows.map(([name]) => name.length)))
  return sections([
    ['Usage:', `  ${program} ${group === '' ? '[OPTIONS] ' : ''}COMMAND`, true],
    [summary],
    ...lists
      .filter(([, rows]) => rows.length > 0)
      .map(([heading, rows]): Section => [
        heading,
        rows.map(([name, text]) => `  ${name.padEnd(longest)}   ${text}`).join('\n'),
      ]),
    topics.length > 0
      ? [
          'More commands:',
          columns(
            topics.map(([topic, words]) => [`  ${topic}`, words.join(' ')]),
            width,
          ),
        ]
      : [],
    Object.keys(flags).length > 0 ? ['Options:', flagLines(flags, width)] : [],
    [`Run '${program} COMMAND --help' for more information on a command.`],
  ])
}

type Section = readonly [heading?: string, text?: string, isOneLine?: boolean]

function sections(all: readonly Section[]): string {
  return all
    .filter(([heading]) => heading !== undefined)
    .map(([heading = '', text, isOneLine]) =>
      text === undefined ? heading : `${heading}${isOneLine === true ? '' : '\n'}${text}`,
    )
    .join('\n\n')
}

function flagLines(flags: Flags, width: number): string {
  const rows = Object.entries(flags)
    .filter(([, { isHidden }]) => isHidden !== true)
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, flag]): readonly [string, string] => {
      const short = flag.short === undefined ? '    ' : `-${flag.short}, `
      return [`  ${short}--${name}${isSwitch(flag) ? '' : ` ${flag.value}`}`, flag.help]
    })
  return columns(rows, width)
}

/** Formats two columns, wrapping the right one. If a left cell exceeds half a line, its text goes below it. */
function columns(rows: readonly (readonly [start: string, text: string])[], width: number): string {
  const left = Math.min(Math.max(...rows.map(([start]) => start.length)) + 3, Math.floor(width / 2))
  return rows
    .map(([start, text]) => {
      const lines = wrap(text, Math.max(TEXT_WIDTH_MIN, width - left)).map(line => `${' '.repeat(left)}${line}`)
      const fits = start.length + 2 < left
      return fits ? `${start.padEnd(left)}${lines.join('\n').slice(left)}` : [start, ...lines].join('\n')
    })
    .join('\n')
}

function wrap(text: string, width: number): readonly string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const last = lines.at(-1)
    if (last !== undefined && last.length + 1 + word.length <= width) lines[lines.length - 1] = `${last} ${word}`
    else lines.push(word)
  }
  return lines
}
