import stringWidth from 'string-width'
import { printableLine } from '../../base/text/printable.ts'

/** Texts with one column per character, whose width need not be computed. */
const ONE_WIDE = /^[ -~…]*$/
/** Minimum width of a column, with its padding. */
const COLUMN_MIN = 10
const GAP = 3

/** A table in Docker's layout: padded columns, without trailing blanks. Control characters in cells are escaped. */
export function renderTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  columnMin = COLUMN_MIN,
): string {
  return layOutTable(
    headings,
    rows.map(row => row.map(printableLine)),
    columnMin,
  )
}

/** As renderTable(), with the cells as they are. */
export function layOutTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  columnMin = COLUMN_MIN,
): string {
  const all = [headings, ...rows]
  const widths = headings.map((_heading, column) =>
    all.reduce((widest, row) => Math.max(widest, widthOf(row[column] ?? '') + GAP), columnMin),
  )
  return all
    .map(row =>
      row
        .map((cell, at) =>
          at === row.length - 1 ? cell : cell + ' '.repeat(Math.max(0, (widths[at] ?? 0) - widthOf(cell))),
        )
        .join(''),
    )
    .join('\n')
}

function widthOf(text: string): number {
  return ONE_WIDE.test(text) ? text.length : stringWidth(text)
}
