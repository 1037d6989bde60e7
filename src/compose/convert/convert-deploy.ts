import type {
  Placement,
  ResourceRequirements,
  RestartPolicy,
  ServiceMode,
  UpdateConfig,
} from '../../api/engine/swarm-json.ts'
import type { ServiceModel } from '../model-service.ts'
import type { ResourcesModel, RolloutModel } from '../model-deploy.ts'
import { faultAt, type Scope } from './scope.ts'

const NANO = 1e9
const ON_FAILURE: RestartPolicy = { Condition: 'on-failure' }

/** The number of replicas stays unset unless the files have one, so that an autoscaled service keeps its own. */
export function convertMode(scope: Scope, name: string, { deploy, scale }: ServiceModel): ServiceMode {
  const replicas = deploy?.replicas ?? (scope.isShoal ? scale : undefined)
  const mode = deploy?.mode ?? ''
  if (mode === 'replicated' || mode === '') return { Replicated: { Replicas: replicas } }
  if (mode === 'replicated-job') return { ReplicatedJob: { MaxConcurrent: replicas, TotalCompletions: replicas } }
  if (mode !== 'global' && mode !== 'global-job')
    throw faultAt(
      scope,
      ['services', name, 'deploy', 'mode'],
      `unknown mode "${mode}"; it can be replicated, global, replicated-job or global-job`,
    )
  if (replicas !== undefined)
    throw faultAt(
      scope,
      ['services', name, 'deploy', 'replicas'],
      `replicas can only be used with replicated or replicated-job mode, not with ${mode}`,
    )
  return mode === 'global' ? { Global: {} } : { GlobalJob: {} }
}

/** Merges `deploy.resources` with Compose's service-level keys, such as `cpus` and `mem_limit`. */
export function convertResources(scope: Scope, name: string, service: ServiceModel): ResourceRequirements {
  const resources = service.deploy?.resources
  if (!scope.isShoal) return { Limits: limitsOf(resources?.limits), Reservations: reservationsOf(resources) }
  const requireSame = <T>(
    path: readonly string[],
    deployValue: T | undefined,
    key: string,
    serviceValue: T | undefined,
  ): T | undefined => {
    if (deployValue !== undefined && serviceValue !== undefined && deployValue !== serviceValue)
      throw faultAt(scope, ['services', name, key], `${key} and deploy.resources.${path.join('.')} are not the same`)
    return deployValue ?? serviceValue
  }
  const { limits, reservations } = resources ?? {}
  const all = {
    limits: {
      cpus: requireSame(['limits', 'cpus'], limits?.cpus, 'cpus', service.cpus),
      memory: requireSame(['limits', 'memory'], limits?.memory, 'mem_limit', service.mem_limit),
      pids: requireSame(['limits', 'pids'], limits?.pids, 'pids_limit', service.pids_limit),
    },
    reservations: {
      ...reservations,
      memory: requireSame(['reservations', 'memory'], reservations?.memory, 'mem_reservation', service.mem_reservation),
    },
  }
  const isLimited = limits !== undefined || Object.values(all.limits).some(value => value !== undefined)
  const isReserved = reservations !== undefined || all.reservations.memory !== undefined
  return {
    Limits: isLimited ? limitsOf(all.limits) : undefined,
    Reservations: isReserved ? reservationsOf(all) : undefined,
    SwapBytes: swapOf(scope, name, service.memswap_limit, all.limits.memory ?? 0),
    MemorySwappiness: service.mem_swappiness,
  }
}

/** Compose's memswap_limit is the sum of memory and swap. */
function swapOf(scope: Scope, name: string, memoryAndSwap: number | undefined, memory: number): number | undefined {
  if (memoryAndSwap === undefined || memoryAndSwap <= 0)
    return memoryAndSwap === undefined || memoryAndSwap === 0 ? undefined : -1
  if (memory === 0 || memoryAndSwap < memory)
    throw faultAt(
      scope,
      ['services', name, 'memswap_limit'],
      'it is the sum of memory and swap, so it needs mem_limit, and cannot be less',
    )
  return memoryAndSwap - memory
}

function limitsOf(limits: ResourcesModel['limits']): ResourceRequirements['Limits'] {
  return limits === undefined
    ? undefined
    : { NanoCPUs: nanoCpus(limits.cpus), MemoryBytes: limits.memory, Pids: limits.pids }
}

function reservationsOf(resources: ResourcesModel | undefined): ResourceRequirements['Reservations'] {
  const { reservations } = resources ?? {}
  if (reservations === undefined) return undefined
  const generic = (reservations.generic_resources ?? []).flatMap(({ discrete_resource_spec: spec }) =>
    spec === undefined ? [] : [{ DiscreteResourceSpec: { Kind: spec.kind, Value: spec.value } }],
  )
  return {
    NanoCPUs: nanoCpus(reservations.cpus),
    MemoryBytes: reservations.memory,
    GenericResources: generic.length === 0 ? undefined : generic,
  }
}

function nanoCpus(cpus: number | undefined): number | undefined {
  return cpus === undefined ? undefined : Math.round(cpus * NANO)
}

/**
 * Converts `deploy.restart_policy`, or `restart` if there is none. `restart: "no"` only takes effect in the Compose
 * dialect: `docker stack deploy` ignores it, and existing stacks rely on that.
 */
export function convertRestart(scope: Scope, name: string, service: ServiceModel): RestartPolicy | undefined {
  const policy = service.deploy?.restart_policy
  if (policy !== undefined)
    return {
      Condition: policy.condition,
      Delay: policy.delay,
      MaxAttempts: policy.max_attempts,
      Window: policy.window,
    }
  const [, word = '', attempts] = /^([^:]*)(?::(\d+))?$/.exec(service.restart ?? '') ?? []
  switch (word) {
    case '':
      // With the cluster's default policy, a one-off service such as a database migration would run again and again,
      // and services that wait for it to complete would never start.
      if (service.restart === undefined) return scope.isShoal && isAwaited(scope, name) ? ON_FAILURE : undefined
      if (service.restart === '') return undefined
      break
    case 'no':
      return scope.model.dialect === 'compose' ? { Condition: 'none' } : undefined
    case 'always':
    case 'unless-stopped':
      return { Condition: 'any' }
    case 'on-failure':
      return { Condition: 'on-failure', MaxAttempts: Number(attempts ?? 0) }
  }
  throw faultAt(
    scope,
    ['services', name, 'restart'],
    `"${service.restart ?? ''}" is not known; it can be no, always, unless-stopped, on-failure or on-failure:3`,
  )
}

/** Whether another service waits for this one to complete. */
function isAwaited({ model }: Scope, name: string): boolean {
  return Object.values(model.services).some(
    ({ depends_on: dependencies }) => dependencies?.[name]?.condition === 'service_completed_successfully',
  )
}

export function convertRollout(rollout: RolloutModel | undefined): UpdateConfig | undefined {
  return rollout === undefined
    ? undefined
    : {
        Parallelism: rollout.parallelism ?? 1,
        Delay: rollout.delay,
        FailureAction: rollout.failure_action,
        Monitor: rollout.monitor,
        MaxFailureRatio: rollout.max_failure_ratio,
        Order: rollout.order,
      }
}

export function convertPlacement({ deploy, platform }: ServiceModel, isShoal: boolean): Placement {
  const { constraints, preferences, max_replicas_per_node: replicasMax } = deploy?.placement ?? {}
  const [os = '', architecture] = (platform ?? '').split('/')
  return {
    Constraints: constraints,
    Preferences: preferences?.map(({ spread }) => ({ Spread: { SpreadDescriptor: spread } })),
    MaxReplicas: replicasMax,
    Platforms: isShoal && os !== '' ? [{ OS: os, Architecture: architecture }] : undefined,
  }
}
