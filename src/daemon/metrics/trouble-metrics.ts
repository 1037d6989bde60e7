import type { Registry } from 'prom-client'
import type { TroubleList } from '../../api/generated/troubles.ts'
import type { Clock } from '../../base/clock.ts'
import { GaugeSet } from './gauge-set.ts'

export interface TroubleSources {
  readonly isLeader: () => Promise<boolean>
  readonly troubles: () => Promise<TroubleList | undefined>
  readonly clock: Clock
}

const TROUBLE_LABELS = ['id', 'kind', 'severity', 'subject'] as const
const TROUBLE_GAUGES = {
  troubles: ['The number of troubles that "shoal status" lists'],
  trouble_due: ['For each trouble: 1 once it has lasted long enough for a message, else 0', ...TROUBLE_LABELS],
  trouble_start_timestamp_seconds: ['Time at which a trouble began', ...TROUBLE_LABELS],
} as const

/** Metrics of the leader's troubles. Their texts are not used as labels: each change would start a new series. */
export class TroubleMetrics {
  readonly #gauges: GaugeSet<keyof typeof TROUBLE_GAUGES>
  readonly #sources: TroubleSources

  constructor(registry: Registry, sources: TroubleSources) {
    this.#gauges = new GaugeSet(registry, TROUBLE_GAUGES)
    this.#sources = sources
  }

  async refresh(): Promise<void> {
    const { isLeader, troubles, clock } = this.#sources
    const list = (await isLeader()) ? await troubles().catch(() => undefined) : undefined
    this.#gauges.clear()
    if (list === undefined) return
    this.#gauges.add('troubles', {}, list.troubles.length + list.omitted)
    for (const { id, kind, severity, subject, sinceMs, tellAfterMs } of list.troubles) {
      const labels = { id, kind, severity, subject: subject?.name ?? '' }
      this.#gauges.add('trouble_due', labels, clock.nowMs() >= sinceMs + tellAfterMs)
      this.#gauges.add('trouble_start_timestamp_seconds', labels, sinceMs / 1000)
    }
  }
}
