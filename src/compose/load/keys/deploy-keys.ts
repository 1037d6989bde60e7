import type {
  DeployModel,
  GenericResourceModel,
  PlacementModel,
  ResourcesModel,
  RestartPolicyModel,
  RolloutModel,
} from '../../model-deploy.ts'
import { list, object } from './collections.ts'
import { textMap } from './pairs.ts'
import { deviceRequests } from './forms.ts'
import { choice, duration, processors, ratio, size, text, integer } from './scalars.ts'
import { nullable, composeOnly, type Shape } from './shape.ts'

/**
 * An enumerated value. In version 3 files an unknown one is only a warning, because `docker stack deploy` sends any
 * text for the managers to check.
 */
const lenientChoice = (...words: readonly string[]): Shape<string> => choice(words, true)

const rollout = (actions: readonly string[]): Shape<RolloutModel> =>
  object<RolloutModel>({
    parallelism: integer(),
    delay: duration,
    failure_action: lenientChoice(...actions),
    monitor: duration,
    max_failure_ratio: ratio,
    order: choice(['start-first', 'stop-first']),
  })

type Limits = NonNullable<ResourcesModel['limits']>
type Reservations = NonNullable<ResourcesModel['reservations']>

export const deploy: Shape<DeployModel> = nullable(
  object<DeployModel>({
    mode: choice(['replicated', 'global', 'replicated-job', 'global-job']),
    replicas: integer(),
    endpoint_mode: lenientChoice('vip', 'dnsrr'),
    labels: textMap,
    placement: object<PlacementModel>({
      constraints: list(text),
      preferences: list(object<{ readonly spread?: string }>({ spread: text })),
      max_replicas_per_node: integer(),
    }),
    resources: object<ResourcesModel>({
      limits: object<Limits>({ cpus: processors, memory: size(), pids: integer({ from: -1 }) }),
      reservations: object<Reservations>({
        cpus: processors,
        memory: size(),
        generic_resources: list(
          object<GenericResourceModel>({
            discrete_resource_spec: object<NonNullable<GenericResourceModel['discrete_resource_spec']>>({
              kind: text,
              value: integer({ from: Number.MIN_SAFE_INTEGER }),
            }),
          }),
        ),
        devices: composeOnly(deviceRequests),
      }),
    }),
    restart_policy: object<RestartPolicyModel>({
      condition: lenientChoice('none', 'on-failure', 'any'),
      delay: duration,
      max_attempts: integer(),
      window: duration,
    }),
    update_config: rollout(['pause', 'continue', 'rollback']),
    rollback_config: rollout(['pause', 'continue']),
  }),
)
