import { versionNeeded } from '../../../api/swarm/capability.ts'
import { humanDuration } from '../../../base/duration.ts'
import { ShoalError } from '../../../base/errors.ts'
import { binarySize } from '../../../base/human-size.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { INSPECT_FORMAT_HELP, renderObject } from '../../../cli/output/format.ts'
import { renderTable } from '../../../cli/output/table.ts'
import { isUnknownRoute } from '../../../client/api-client.ts'
import { millisecondsText, percentText, type Diagnosis, type Figures, type Verdict } from '../model.ts'

const ROWS_MAX = 10
/** Tasks or paths are listed if the 95th percentile of one is this many times another's, and noticeably longer. */
const DIFFERENT_FACTOR = 2
const DIFFERENT_MS = 100

export const SERVICE_WHY = command({
  usage: '[OPTIONS] SERVICE',
  examples: ['shoal service why shop_web', 'shoal service why --format json shop_web'],
  words: [1, 1],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { words: [service = ''], flags: { format } }) => {
    const diagnosis = await readDiagnosis(context, service)
    print(context, format === undefined ? describeDiagnosis(diagnosis, Date.now()) : renderObject(diagnosis, format))
  },
})

async function readDiagnosis(context: CliContext, service: string): Promise<Diagnosis> {
  try {
    const path = `/shoal/services/${encodeURIComponent(service)}/why` as const
    return await context.api().json('GET', path, { signal: context.signal })
  } catch (error) {
    if (!isUnknownRoute(error)) throw error
    const message = `"service why" needs ${versionNeeded('diagnosis')} on the manager: upgrade it`
    throw new ShoalError('not-implemented', 'managers-outdated', message)
  }
}

interface Column {
  readonly heading: string
  readonly cell: (figures: Figures) => string
}

const REQUEST_COLUMNS: readonly Column[] = [
  { heading: 'REQUESTS', cell: ({ Requests }) => String(Requests) },
  { heading: 'ERRORS', cell: ({ Errors }) => String(Errors) },
  { heading: 'UNANSWERED', cell: ({ Unanswered }) => String(Unanswered) },
  { heading: 'MEDIAN', cell: ({ MedianMs }) => millisecondsText(MedianMs) },
  { heading: 'P95', cell: ({ P95Ms }) => millisecondsText(P95Ms) },
]
const RESOURCE_COLUMNS: readonly Column[] = [
  { heading: 'CPU', cell: ({ CPUs, CPULimit }) => ofLimit(CPUs?.toFixed(2), CPULimit) },
  { heading: 'THROTTLED', cell: ({ Throttled }) => (Throttled === undefined ? '-' : percentText(Throttled)) },
  { heading: 'MEMORY PEAK', cell: each => ofLimit(sizeText(each.MemoryPeakBytes), sizeText(each.MemoryLimitBytes)) },
  { heading: 'KILLS', cell: each => (each.LimitKills === undefined ? '-' : String(killsOf(each))) },
]

type Row = readonly [name: string, figures: Figures]

export function describeDiagnosis(diagnosis: Diagnosis, nowMs: number): string {
  const { Service, IsRouted, Recent, Deployments, Tasks, RecentPaths, UnreadNodes, Verdict } = diagnosis
  const requestColumns = UnreadNodes.length === 0 ? REQUEST_COLUMNS : REQUEST_COLUMNS.map(unknownWithoutRequests)
  const columns = [...(IsRouted ? requestColumns : []), ...RESOURCE_COLUMNS]
  const since = Deployments.at(-1)
  const before = Deployments.at(-2)
  const window = `last ${Recent.Seconds}s`
  const periods: readonly Row[] = [
    ...(before === undefined ? [] : [['before', before.Figures] as const]),
    ...(since === undefined ? [] : [['since', since.Figures] as const]),
    [window, Recent.Figures],
  ]
  const tasks = Tasks.map(({ Name, Node, Figures }): Row => [Node === '' ? Name : `${Name} on ${Node}`, Figures])
  const paths = RecentPaths.map(({ Path, Figures }): Row => [Path, Figures])
  const age = since && humanDuration(nowMs - Date.parse(since.At)).toLowerCase()
  const revision = since?.Revision === undefined ? '' : `, in revision ${since.Revision} of its stack`
  return [
    age && `${printableLine(Service.Name)} was last deployed ${age} ago${revision}.`,
    tableOf('', periods, columns),
    differ(tasks) && tableOf(`TASK (${window})`, tasks.toSorted(slowestFirst), columns),
    differ(paths) && tableOf(`PATH (${window})`, paths, REQUEST_COLUMNS),
    UnreadNodes.map(({ Node, Reason }) => printableLine(`Figures are missing: ${Node} ${Reason}.`)).join('\n'),
    describeVerdict(Verdict),
  ]
    .filter(Boolean)
    .join('\n\n')
}

/** A node that gave no figures may have had all the requests. */
function unknownWithoutRequests({ heading, cell }: Column): Column {
  return { heading, cell: figures => (figures.Requests === 0 ? '-' : cell(figures)) }
}

function describeVerdict({ Cause, Title, Evidence, Remedy }: Verdict): string {
  const title = Cause === 'none' || Cause === 'unknown' ? `${Title}.` : `Cause: ${Title}.`
  return [title, `  ${Evidence}`, ...(Remedy === '' ? [] : [`Remedy: ${Remedy}`])].map(printableLine).join('\n')
}

function tableOf(heading: string, rows: readonly Row[], columns: readonly Column[]): string {
  const cells = rows.slice(0, ROWS_MAX).map(([name, figures]) => [name, ...columns.map(({ cell }) => cell(figures))])
  const table = renderTable([heading, ...columns.map(column => column.heading)], cells, 0)
  return rows.length > ROWS_MAX ? `${table}\nand ${rows.length - ROWS_MAX} more` : table
}

function differ(rows: readonly Row[]): boolean {
  const times = rows.flatMap(([, { P95Ms }]) => P95Ms ?? [])
  const fastest = Math.min(...times)
  const faulty = rows.filter(([, figures]) => figures.Errors + figures.Unanswered + killsOf(figures) > 0)
  const isUneven = Math.max(...times) >= Math.max(DIFFERENT_FACTOR * fastest, fastest + DIFFERENT_MS)
  return isUneven || (faulty.length > 0 && faulty.length < rows.length)
}

function slowestFirst([, a]: Row, [, b]: Row): number {
  return b.Unanswered - a.Unanswered || (b.P95Ms ?? 0) - (a.P95Ms ?? 0)
}

function killsOf({ LimitKills = 0, HostKills = 0 }: Figures): number {
  return LimitKills + HostKills
}

function ofLimit(used: string | undefined, limit: string | number | undefined): string {
  return used === undefined ? '-' : limit === undefined ? used : `${used} of ${limit}`
}

function sizeText(bytes: number | undefined): string | undefined {
  return bytes === undefined ? undefined : binarySize(bytes, 3)
}
