import type { ResourceRequirements, ServiceSpec, UpdateConfig } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { IMAGE_LABEL } from '../convert/convert-service.ts'
import type { DeployModel, DeviceRequestModel, ResourcesModel, RolloutModel } from '../model-deploy.ts'
import { omitEmpty, without } from './definitions.ts'

const NANO = 1e9

/** The inverse of convert-deploy.ts. */
export function exportDeploy(spec: ServiceSpec): DeployModel | undefined {
  const { Resources, RestartPolicy: restart, Placement: placement, ContainerSpec } = spec.TaskTemplate ?? {}
  const { Replicated, Global, ReplicatedJob, GlobalJob } = spec.Mode ?? {}
  const devices = (ContainerSpec?.HostConfig?.DeviceRequests ?? [])
    .filter(request => !isNamedDevice(request))
    .map(({ Driver, Count, DeviceIDs, Capabilities, Options }) => ({
      ...omitEmpty<DeviceRequestModel>({
        driver: Driver,
        count: Count || undefined,
        device_ids: DeviceIDs,
        options: Options,
      }),
      capabilities: Capabilities?.[0] ?? [],
    }))
  return omitEmpty<DeployModel>({
    mode: Global ? 'global' : GlobalJob ? 'global-job' : ReplicatedJob ? 'replicated-job' : undefined,
    replicas: Replicated?.Replicas ?? ReplicatedJob?.TotalCompletions,
    endpoint_mode: spec.EndpointSpec?.Mode === 'vip' ? undefined : spec.EndpointSpec?.Mode,
    labels: without(spec.Labels, STACK_LABEL, IMAGE_LABEL),
    placement: omitEmpty<NonNullable<DeployModel['placement']>>({
      constraints: placement?.Constraints,
      preferences: placement?.Preferences?.map(({ Spread }) => ({ spread: Spread?.SpreadDescriptor ?? '' })),
      max_replicas_per_node: placement?.MaxReplicas || undefined,
    }),
    resources: resourcesOf(Resources ?? {}, devices),
    restart_policy: omitEmpty<NonNullable<DeployModel['restart_policy']>>({
      condition: restart?.Condition,
      delay: restart?.Delay,
      max_attempts: restart?.MaxAttempts || undefined,
      window: restart?.Window,
    }),
    update_config: rolloutOf(spec.UpdateConfig),
    rollback_config: rolloutOf(spec.RollbackConfig),
  })
}

/** Whether a device request comes from names such as vendor.com/class=name under `devices`. */
export function isNamedDevice(request: { readonly Driver?: unknown; readonly Capabilities?: unknown }): boolean {
  return request.Driver === 'cdi' && !(Array.isArray(request.Capabilities) && request.Capabilities.length > 0)
}

function resourcesOf(
  { Limits: limits, Reservations: reserved }: ResourceRequirements,
  devices: readonly DeviceRequestModel[],
): ResourcesModel | undefined {
  return omitEmpty<ResourcesModel>({
    limits: omitEmpty<NonNullable<ResourcesModel['limits']>>({
      cpus: (limits?.NanoCPUs ?? 0) / NANO || undefined,
      memory: limits?.MemoryBytes || undefined,
      pids: limits?.Pids || undefined,
    }),
    reservations: omitEmpty<NonNullable<ResourcesModel['reservations']>>({
      cpus: (reserved?.NanoCPUs ?? 0) / NANO || undefined,
      memory: reserved?.MemoryBytes || undefined,
      generic_resources: reserved?.GenericResources?.flatMap(({ DiscreteResourceSpec: spec }) =>
        spec ? [{ discrete_resource_spec: { kind: spec.Kind ?? '', value: spec.Value ?? 0 } }] : [],
      ),
      devices,
    }),
  })
}

function rolloutOf(config: UpdateConfig | null | undefined): RolloutModel | undefined {
  if (!config) return undefined
  return omitEmpty<RolloutModel>({
    parallelism: config.Parallelism ?? 0,
    delay: config.Delay || undefined,
    failure_action: config.FailureAction,
    monitor: config.Monitor,
    max_failure_ratio: config.MaxFailureRatio || undefined,
    order: config.Order,
  })
}
