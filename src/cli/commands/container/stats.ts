import type { ContainerStatsResponse } from '../../../api/engine/engine-json.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { readUserSettings } from '../../container/user-settings.ts'
import { listStats, statsRow, throttlingNote } from '../../output/container-stats.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { containerPath } from '../../container/container-path.ts'

/** The daemon measures containers once a second. */
const REFRESH_MS = 1000
const [CURSOR_HOME, CLEAR_TO_LINE_END, CLEAR_BELOW] = ['\u001b[H', '\u001b[K', '\u001b[J']

type StatsIfAvailable = ContainerStatsResponse | undefined
interface Measurement {
  readonly stats: ReadonlyMap<string, StatsIfAvailable>
  readonly failures: readonly string[]
}
interface Options {
  readonly all: boolean
  readonly format: string | undefined
  readonly 'no-trunc': boolean
}

export const CONTAINER_STATS = command({
  usage: '[OPTIONS] [CONTAINER...]',
  examples: ['shoal stats', 'shoal stats --no-stream web db'],
  words: [0],
  flags: {
    all: toggle('Show all containers, not only running ones', { short: 'a' }),
    format: text(FORMAT_HELP),
    'no-stream': toggle('Print the usage once and exit'),
    'no-trunc': toggle('Print IDs and long columns in full'),
  },
  run: async (context, { words, flags }) => {
    const format = flags.format ?? readUserSettings(context.environment).statsFormat
    const read = async (): Promise<Measurement> => measure(context, await namesOf(context, words, flags))
    for (let isFirst = true; !context.signal.aborted; isFirst = false) {
      const beganMs = context.clock.monotonicMs()
      const { stats, failures } = await read()
      const table = tableOf(stats, { ...flags, format })
      const notes = format === undefined ? [...stats.values()].flatMap(each => throttlingNote(each) ?? []) : []
      if (flags['no-stream']) show(context, table, notes)
      // Only named containers that are missing at the start are an error. One removed later leaves an empty row.
      if (isFirst && words.length > 0 && failures.length > 0)
        throw new ShoalError('unknown', 'some-failed', failures.join('\n'))
      if (flags['no-stream']) return
      refresh(context, table, notes)
      // A measurement takes about a second itself.
      await context.clock.sleep(Math.max(0, REFRESH_MS - (context.clock.monotonicMs() - beganMs)), context.signal)
    }
  },
})

/** The containers on the command line; else those that run now, with --all also the stopped ones. */
async function namesOf(context: CliContext, words: readonly string[], { all }: Options): Promise<readonly string[]> {
  if (words.length > 0) return words
  const containers = await context.api().get('/containers/json', { all })
  return containers.map(({ Id }) => Id ?? '')
}

/** @throws ShoalError `some-failed` if the request fails for every container */
async function measure(context: CliContext, names: readonly string[]): Promise<Measurement> {
  const { signal } = context
  const answers = await Promise.allSettled(
    names.map(name => context.api().json('GET', `${containerPath(name)}/stats`, { query: { stream: false }, signal })),
  )
  signal.throwIfAborted()
  const failures = answers.flatMap(answer => (answer.status === 'rejected' ? [messageOf(answer.reason)] : []))
  if (failures.length > 0 && failures.length === names.length)
    throw new ShoalError('unknown', 'some-failed', failures.join('\n'))
  const stats = names.map((name, at) => {
    const answer = answers[at]
    return [name, answer?.status === 'fulfilled' ? answer.value : undefined] as const
  })
  return { stats: new Map(stats), failures }
}

function tableOf(measured: ReadonlyMap<string, StatsIfAvailable>, options: Options): string {
  const rows = [...measured].map(([name, stats]) => statsRow(name, stats, options['no-trunc']))
  return renderList(listStats(rows), { format: options.format })
}

/** Notes go to stderr, so that scripts read the same table as from Docker. */
function show(context: CliContext, table: string, notes: readonly string[]): void {
  print(context, table)
  for (const note of notes) context.stderr.write(`${note}\n`)
}

/** Replaces the previous table on a terminal; elsewhere prints the new one below it. */
function refresh(context: CliContext, table: string, notes: readonly string[]): void {
  if (context.stdout.isTTY !== true) return show(context, table, notes)
  const screen = [table, ...notes].join('\n')
  context.stdout.write(
    `${CURSOR_HOME}${screen.replaceAll('\n', `${CLEAR_TO_LINE_END}\n`)}${CLEAR_TO_LINE_END}\n${CLEAR_BELOW}`,
  )
}
