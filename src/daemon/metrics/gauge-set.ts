import { Gauge, type Registry } from 'prom-client'

/** Gauges named `shoal_*` that are filled anew for each scrape, so that removed objects leave no series behind. */
export class GaugeSet<Name extends string> {
  readonly #gauges: ReadonlyMap<string, Gauge>

  /** @param table help text and label names by metric name */
  constructor(registry: Registry, table: Readonly<Record<Name, readonly [help: string, ...labels: string[]]>>) {
    this.#gauges = new Map(
      Object.entries<readonly [string, ...string[]]>(table).map(([name, [help, ...labelNames]]) => [
        name,
        new Gauge({ name: `shoal_${name}`, help, labelNames, registers: [registry] }),
      ]),
    )
  }

  clear(): void {
    for (const gauge of this.#gauges.values()) {
      gauge.reset()
      // A gauge without labels would be served as 0.
      gauge.remove({})
    }
  }

  add(name: Name, labels: Readonly<Record<string, string>>, value: number | boolean): void {
    this.#gauges.get(name)?.inc(labels, Number(value))
  }
}
