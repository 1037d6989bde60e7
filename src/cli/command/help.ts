import type { Command, Entry, Table } from './command.ts'
import type { Flags } from './flag.ts'
import { isSwitch } from './parse.ts'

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
function groupHelp(options: {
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

type Row = readonly [name: string, summary: string]

/** The output of `shoal --help`: common commands with their summaries, then the names of all others. */
export function rootHelp(table: Table, width?: number): string {
  const { program, groups, sections, topics, flags } = table
  const common = sections[''] ?? []
  const rows = firstWords(table)
  const listedNames = new Set([...common, ...topics].flatMap(([, words]) => words))
  const others = rows.map(([name]) => name).filter(name => !listedNames.has(name))
  return groupHelp({
    program,
    group: '',
    summary: groups[''] ?? '',
    lists: fillSections(common, rows),
    topics: topics.map(([topic, words], at) => [topic, at === topics.length - 1 ? [...words, ...others] : words]),
    flags,
    ...(width === undefined ? {} : { width }),
  })
}

/** The output of `shoal GROUP --help`: the group's sections, then the commands that are in none. */
export function subcommandHelp({ program, groups, sections }: Table, group: string, rows: readonly Row[]): string {
  const first = sections[group] ?? []
  const others = rows.filter(([name]) => !first.some(([, words]) => words.includes(name)))
  const lists = [...fillSections(first, rows), [first.length > 0 ? 'Other commands:' : 'Commands:', others] as const]
  return groupHelp({ program, group, summary: groups[group] ?? '', lists })
}

function fillSections(sections: Table['sections'][string], rows: readonly Row[]): (readonly [string, Row[]])[] {
  return sections.map(([heading, words]) => [heading, words.flatMap(word => rows.filter(([name]) => name === word))])
}

/** Command groups, and commands of a single word. A word that is both counts as a group. */
export function firstWords({ entries, groups }: Pick<Table, 'entries' | 'groups'>): readonly Row[] {
  return [
    ...Object.entries(groups).filter(([name]) => name !== ''),
    ...entries
      .filter(({ isHidden }) => isHidden !== true)
      .flatMap(({ names, summary }) =>
        names.filter(name => !name.includes(' ') && !Object.hasOwn(groups, name)).map((name): Row => [name, summary]),
      ),
  ].sort(([one], [other]) => (one < other ? -1 : 1))
}
