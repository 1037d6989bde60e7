import { GoMap, GoStruct, type Methods } from '../../base/go-template/value.ts'
import { printableLine } from '../../base/text/printable.ts'
import { Format } from './format.ts'
import { Labels } from './labels.ts'
import { layOutTable, renderTable } from './table.ts'

/** The help text of --format for lists. */
export const FORMAT_HELP = "Output format: table, json, a Go template, or 'table TEMPLATE'"

/** A row of a list; templates refer to its field names. */
export type ListRow = Readonly<Record<string, string | boolean | Labels>>

type Show = (text: string) => string

/** A list: its columns in order, and rows as objects with Docker's field names. */
export interface Listing<Row> {
  /** A cell is a field of the row, or the result of a function. */
  readonly columns: readonly (readonly [heading: string, cell: (keyof Row & string) | ((row: Row) => string)])[]
  readonly rows: readonly Row[]
  /** Headings for fields without a column, where they differ from the field name. */
  readonly headings?: Readonly<Record<string, string>>
}
/** `quiet` prints only the field `idField`, by default ID. */
export interface ListOptions {
  readonly format?: string | undefined
  readonly quiet?: boolean
  readonly idField?: string
}

/**
 * Renders a list: a table, only IDs (`quiet`), JSON lines (`--format json`), a Go template per row such as
 * '{{.Name}}\t{{.Image}}', or a table of such columns ('table {{.Name}}\t{{.Image}}').
 * @throws ShoalError `bad-format`
 */
export function renderList<Row extends ListRow>(listing: Listing<Row>, options: ListOptions): string {
  const { columns, rows } = listing
  const format = options.format ?? 'table'
  if (options.quiet === true) return rows.map(row => String(row[options.idField ?? 'ID'] ?? '')).join('\n')
  if (format === 'json') return renderRows(listing, new Format('{{json .}}')).join('\n')
  if (format === 'table')
    return renderTable(
      columns.map(([heading]) => heading),
      rows.map(row => columns.map(([, cell]) => (typeof cell === 'function' ? cell(row) : String(row[cell] ?? '')))),
    )
  if (format.startsWith('table')) return renderColumns(listing, format.slice('table'.length).trim())
  return renderRows(listing, new Format(format)).join('\n')
}

/** As in most lists of Docker, `--format` takes precedence over `--quiet`. */
export function renderListOf<Row extends ListRow>(listing: Listing<Row>, options: ListOptions): string {
  return renderList(listing, { ...options, quiet: options.quiet === true && (options.format ?? 'table') === 'table' })
}

function renderRows<Row extends ListRow>({ rows }: Listing<Row>, format: Format, show?: Show): readonly string[] {
  return rows.map(row => {
    const fields = Object.keys(row).map(name => `.${name}`)
    return format.render(valueOfRow(row, show), `; the fields are ${fields.join(' ')}`)
  })
}

/** A row as data for a template. */
export function valueOfRow(row: ListRow, show: Show = text => text): GoStruct {
  const fields = Object.entries(row).sort(([one], [other]) => (one < other ? -1 : 1))
  const labels = fields.map(([, value]) => value).find(value => value instanceof Labels)
  const methods: Methods = labels === undefined ? {} : { Label: name => show(labels.get(name)) }
  const shown = fields.map(([name, value]) => [name, typeof value === 'boolean' ? value : show(String(value))] as const)
  return new GoStruct('row', Object.fromEntries(shown), methods)
}

/** Tabs separate the columns. The headings are the template's output for the field names. */
function renderColumns<Row extends ListRow>(listing: Listing<Row>, template: string): string {
  const format = new Format(template)
  const rows = renderRows(listing, format, printableLine)
  const headings: Record<string, string> = {}
  for (const [, field = ''] of template.matchAll(/\.([A-Z]\w*)/g)) headings[field] = headingOf(field)
  Object.assign(headings, listing.headings)
  for (const [heading, cell] of listing.columns) if (typeof cell === 'string') headings[cell] = heading
  const heading = format.renderHeading(new GoMap(Object.entries(headings), 'string', { Label: headingOfLabel }))
  return layOutTable(
    heading.split('\t'),
    rows.map(row => row.split('\t')),
  )
}

/** `CREATED AT` for the field CreatedAt. */
function headingOf(field: string): string {
  return field.replace(/(?<=[a-z])(?=[A-Z])/g, ' ').toUpperCase()
}

/** `build number` for the label com.example.build-number. */
function headingOfLabel(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1).replace(/[-_]/g, ' ')
}
