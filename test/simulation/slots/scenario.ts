/** The services whose states are explored. Each has the versions `a` and `b`, which work, and one that does not. */
import { make } from '../../../src/api/codec/codec.ts'
import type { Service } from '../../../src/api/generated/objects.ts'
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
  /** `once` restarts a task one time. */
  readonly restart: 'any' | 'on-failure' | 'once' | 'none'
  readonly parallelism: 1 | 2
  /** `database`: the service waits for one to be healthy. `migration`: also for a migration that uses it. */
  readonly needs: 'nothing' | 'database' | 'migration'
}

/** The service whose slots are explored, and those that it may depend on. Each has its name as its id. */
export const [WEB, DATABASE, MIGRATION] = ['web', 'db', 'migrate']
const PLAIN = { restart: 'any', parallelism: 1, needs: 'nothing' } as const

export const MONITOR_MS = 5_000
export const CRASH_MS = 2_000
/** Longer than the default, which would only add rounds to each crash loop. */
const RESTART_DELAY_MS = 20_000
/** Longer than the restart delay, so that a replica can return during a migration. */
export const MIGRATION_MS = 30_000
const DEPENDS_ON = { nothing: '', database: 'db:healthy', migration: 'db:healthy,migrate:completed' }

export function isGood(version: string): boolean {
  return version === 'a' || version === 'b'
}

export function orderOf({ order }: Scenario, version: string): UpdateOrder {
  if (order !== 'mixed') return order
  return version === 'b' ? 'stop-first' : 'start-first'
}

export function specOf(scenario: Scenario, version: Version, replicas: number): ServiceSpec {
  const { failureAction, mode, scarce, restart, parallelism, needs } = scenario
  const config = { parallelism, monitorNs: MONITOR_MS * 1e6 }
  const port = { protocol: 'tcp', targetPort: 80, publishedPort: 80, publishMode: 'host' } as const
  return make('ServiceSpec', {
    annotations: { name: WEB, labels: labelsOf(DEPENDS_ON[needs]) },
    ...(mode === 'global' ? { global: {} } : { replicated: { replicas } }),
    update: { ...config, failureAction, order: orderOf(scenario, version) },
    rollback: { ...config, order: orderOf(scenario, 'b') },
    ...(scarce === 'port' && { endpoint: { mode: 'vip', ports: [port] } }),
    task: {
      container: { image: version },
      restart: {
        ...(restart === 'once' ? { condition: 'any', attemptsMax: 1 } : { condition: restart }),
        delayNs: RESTART_DELAY_MS * 1e6,
      },
      ...reservationOf(version),
    },
  })
}

/** The specs of the services that the explored one depends on. The database has one replica, which stops first. */
export function dependencySpecs({ needs, failureAction }: Scenario, version: Version): readonly ServiceSpec[] {
  const config = { parallelism: 1, monitorNs: MONITOR_MS * 1e6, order: 'stop-first' } as const
  const spec = (name: string, dependsOn: string, condition: 'any' | 'none'): ServiceSpec =>
    make('ServiceSpec', {
      annotations: { name, labels: labelsOf(dependsOn) },
      replicated: { replicas: 1 },
      update: { ...config, failureAction: name === DATABASE ? failureAction : 'pause' },
      rollback: config,
      task: {
        container: { image: version },
        restart: { condition, delayNs: RESTART_DELAY_MS * 1e6 },
        ...reservationOf(version),
      },
    })
  return [
    ...(needs === 'nothing' ? [] : [spec(DATABASE, '', 'any')]),
    ...(needs === 'migration' ? [spec(MIGRATION, DEPENDS_ON.database, 'none')] : []),
  ]
}

function labelsOf(dependsOn: string): Record<string, string> {
  return { 'shoal.update.progress-timeout': '45s', ...(dependsOn !== '' && { 'shoal.depends-on': dependsOn }) }
}

function reservationOf(version: Version): object {
  return version === 'huge' ? { resources: { reservations: { memoryBytes: 2 ** 40 } } } : {}
}

/** Such as "2 replicated start-first pause crashes port", or with more: "... restart=none parallelism=2". */
export function scenarioText(scenario: Scenario): string {
  const { slots, mode, order, failureAction, bad, scarce } = scenario
  const more = (['restart', 'parallelism', 'needs'] as const).filter(key => scenario[key] !== PLAIN[key])
  return [slots, mode, order, failureAction, bad, scarce, ...more.map(key => `${key}=${scenario[key]}`)].join(' ')
}

/** Services without dependencies, which restart every task and update one slot at a time. */
export function plainScenarios(): readonly Scenario[] {
  const shapes = [
    ...[1, 2, 3].flatMap(slots =>
      (['nothing', 'port', 'addresses'] as const).map(scarce => ({ slots, mode: 'replicated', scarce }) as const),
    ),
    ...(['nothing', 'port'] as const).map(scarce => ({ slots: 2, mode: 'global', scarce }) as const),
  ]
  return shapes.flatMap(shape =>
    (['stop-first', 'start-first', 'mixed'] as const).flatMap(order =>
      (['pause', 'rollback', 'continue'] as const).flatMap(failureAction =>
        BAD_VERSIONS.map(bad => ({ ...PLAIN, ...shape, order, failureAction, bad })),
      ),
    ),
  )
}

/** Services that may leave a task ended, or update two slots at a time. */
export function policyScenarios(): readonly Scenario[] {
  const bases = plainScenarios().filter(({ order, scarce }) => order !== 'mixed' && scarce !== 'addresses')
  return bases.flatMap(base =>
    (['any', 'on-failure', 'once', 'none'] as const).flatMap(restart =>
      (base.slots === 1 ? ([1] as const) : ([1, 2] as const))
        .map(parallelism => ({ ...base, restart, parallelism }))
        .filter(each => !isPlain(each)),
    ),
  )
}

/** Two or three services, which are deployed together or alone. */
export function stackScenarios(): readonly Scenario[] {
  return plainScenarios()
    .filter(({ slots, order, scarce }) => slots <= 2 && order !== 'mixed' && scarce === 'nothing')
    .flatMap(base => (['database', 'migration'] as const).map(needs => ({ ...base, needs })))
}

export function allScenarios(): readonly Scenario[] {
  return [...plainScenarios(), ...policyScenarios(), ...stackScenarios()]
}

export function isPlain({ restart, parallelism, needs }: Scenario): boolean {
  return restart === PLAIN.restart && parallelism === PLAIN.parallelism && needs === PLAIN.needs
}

export function findScenario(text: string): Scenario {
  const found = allScenarios().find(each => scenarioText(each) === text)
  if (found === undefined) throw new Error(`there is no scenario "${text}"`)
  return found
}

/** The spec with a change that replaces no task, but gives its version a new number and begins another update. */
export function relabelled(spec: ServiceSpec | undefined): ServiceSpec {
  return make('ServiceSpec', {
    ...spec,
    annotations: { name: WEB, labels: { ...spec?.annotations?.labels, owner: 'sales' } },
  })
}

export function isRelabelled({ spec }: Service): boolean {
  return spec?.annotations?.labels['owner'] !== undefined
}
