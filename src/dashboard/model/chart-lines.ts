/** A measurement in a chart. Without a `point`, the lines have a gap. */
export interface Row<T> {
  readonly atMs: number
  readonly point?: T
}

/** Samples arrive late now and then, so a gap begins only after this many steps. */
const GAP_STEPS = 1.9

/** Adds a row without a point wherever nothing was measured, so that no line suggests a value there. */
export function withGaps<T>(points: readonly T[], timeOf: (point: T) => number, stepMs: number): readonly Row<T>[] {
  const rows: Row<T>[] = []
  for (const point of points) {
    const lastMs = rows.at(-1)?.atMs ?? Infinity
    if (timeOf(point) - lastMs > GAP_STEPS * stepMs) rows.push({ atMs: lastMs + stepMs })
    rows.push({ atMs: timeOf(point), point })
  }
  return rows
}
