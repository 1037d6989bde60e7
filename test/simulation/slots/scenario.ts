/** The services whose states are explored. Each has the versions `a` and `b`, which work, and one that does not. */
import { make } from '../../../src/api/codec/codec.ts'
import type { FailureAction, ServiceSpec, UpdateOrder } from '../../../src/api/generated/specs.ts'

/** `crashes` exits after two seconds, `stuck` never serves, `missing` has no image, and `huge` fits on no node. */
export const BAD_VERSIONS = ['crashes', 'stuck', 'missing', 'huge'] as const
export type Version = 'a' | 'b' | (typeof BAD_VERSIONS)[number]

export interface Scenario {
  /** A global service has this many nodes. A replicated one has three. */
  readonly slots: number
  readonly mode: 'replicated' | 'global'
  /** `mixed`: `b` and rollbacks stop first, and other updates start first. */
  readonly order: UpdateOrder | 'mixed'
  readonly failureAction: FailureAction
  readonly bad: (typeof BAD_VERSIONS)[number]
  /** What a second task of a slot may lack: the host port on its node, or an address in the subnet. */
  readonly scarce: 'nothing' | 'port' | 'addresses'
}

export const MONITOR_MS = 5_000
export const CRASH_MS = 2_000
/** Longer than the default, which would only add rounds to each crash loop. */
const RESTART_DELAY_MS = 20_000

export function isGood(version: string): boolean {
  return version === 'a' || version === 'b'
}

export function orderOf({ order }: Scenario, version: string): UpdateOrder {
  if (order !== 'mixed') return order
  return version === 'b' ? 'stop-first' : 'start-first'
}

export function specOf(scenario: Scenario, version: Version, replicas: number): ServiceSpec {
  const { failureAction, mode, scarce } = scenario
  const config = { parallelism: 1, monitorNs: MONITOR_MS * 1e6 }
  const port = { protocol: 'tcp', targetPort: 80, publishedPort: 80, publishMode: 'host' } as const
  return make('ServiceSpec', {
    annotations: { name: 'web', labels: { 'shoal.update.progress-timeout': '45s' } },
    ...(mode === 'global' ? { global: {} } : { replicated: { replicas } }),
    update: { ...config, failureAction, order: orderOf(scenario, version) },
    rollback: { ...config, order: orderOf(scenario, 'b') },
    ...(scarce === 'port' && { endpoint: { mode: 'vip', ports: [port] } }),
    task: {
      container: { image: version },
      restart: { condition: 'any', delayNs: RESTART_DELAY_MS * 1e6 },
      ...(version === 'huge' && { resources: { reservations: { memoryBytes: 2 ** 40 } } }),
    },
  })
}

/** Such as "2 replicated start-first pause crashes port". */
export function scenarioText({ slots, mode, order, failureAction, bad, scarce }: Scenario): string {
  return [slots, mode, order, failureAction, bad, scarce].join(' ')
}

export function allScenarios(): readonly Scenario[] {
  const shapes = [
    ...[1, 2, 3].flatMap(slots =>
      (['nothing', 'port', 'addresses'] as const).map(scarce => ({ slots, mode: 'replicated', scarce }) as const),
    ),
    ...(['nothing', 'port'] as const).map(scarce => ({ slots: 2, mode: 'global', scarce }) as const),
  ]
  return shapes.flatMap(shape =>
    (['stop-first', 'start-first', 'mixed'] as const).flatMap(order =>
      (['pause', 'rollback', 'continue'] as const).flatMap(failureAction =>
        BAD_VERSIONS.map(bad => ({ ...shape, order, failureAction, bad })),
      ),
    ),
  )
}

export function findScenario(text: string): Scenario {
  const found = allScenarios().find(each => scenarioText(each) === text)
  if (found === undefined) throw new Error(`there is no scenario "${text}"`)
  return found
}
