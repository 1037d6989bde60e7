/** The table of docs/architecture/starts.md. */
import { COLUMNS, RECORDED } from './recorded.ts'
import { STARTS, type Start, type Wanted } from './starts.ts'

const HEADINGS = ['start', 'when', 'with', 'Compose', '0.4.0', '0.5.0', 'wanted', 'now']

export function tableOfStarts(): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`
  const rule = `|${'---|'.repeat(HEADINGS.length)}`
  return [line(HEADINGS), rule, ...STARTS.map(start => line(cellsOf(start)))].join('\n')
}

function cellsOf(start: Start): readonly string[] {
  const { name, description, kind, occasion, wanted, known } = start
  const goal = known === undefined ? textOf(wanted) : `${textOf(wanted)}. **Known shortfall:** ${known.reason}`
  const seen = COLUMNS.map(column => {
    const [outcome, seconds] = RECORDED[column][name] ?? []
    if (outcome === undefined) return 'not run'
    return outcome === 'waits' || outcome === 'stays down' ? outcome : `${outcome} (${seconds} s)`
  })
  return [`\`${name}\`, ${kind}: ${description}`, occasion, settingOf(start), ...seen.toSpliced(-1, 0, goal)]
}

function settingOf({ keys = {}, image, address, hasVisitors, timeouts = {} }: Start): string {
  const parts = [
    'volumes' in keys && 'volume',
    ('healthcheck' in keys || image === 'web') && 'check',
    address === 'route' && 'route',
    hasVisitors && 'visitors',
    ...Object.entries(timeouts).map(([kind, seconds]) => `${kind} ${seconds} s`),
  ]
  return parts.filter(part => typeof part === 'string').join(', ')
}

function textOf({ outcome, withinSeconds, says }: Wanted): string {
  const bound = withinSeconds === undefined ? '' : ` within ${withinSeconds} s`
  const words = says?.map(each => `\`${each.replace('shoal.update.', '')}\``).join(' or ')
  return `${outcome}${bound}${words === undefined ? '' : `; ${outcome === 'serves' ? 'else ' : ''}says ${words}`}`
}
