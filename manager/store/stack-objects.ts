import type { Config, Network, Secret, Service } from '../../src/api/generated/objects.ts'
import type { Annotations, NetworkAttachmentConfig, ServiceSpec } from '../../src/api/generated/specs.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { isEarlierVersion } from './blob-versions.ts'
import type { StoreView } from './object-store.ts'

/** The objects with a stack's label, each kind in order of name; only the newest versions of secrets and configs. */
export interface StackObjects {
  readonly services: readonly Service[]
  readonly networks: readonly Network[]
  readonly secrets: readonly Secret[]
  readonly configs: readonly Config[]
}

type Named = { readonly spec?: { readonly annotations?: Annotations } }

export function stackObjects(view: StoreView, stack: string): StackObjects {
  const inStack = <T extends Named>(objects: readonly T[]): readonly T[] =>
    objects
      .filter(({ spec }) => stackOf(spec?.annotations) === stack)
      .map(object => ({ object, name: nameOf(object) }))
      .sort((a, b) => (a.name < b.name ? -1 : Number(a.name > b.name)))
      .map(({ object }) => object)
  return {
    services: inStack(view.list('service')),
    networks: inStack(view.list('network')),
    secrets: inStack(view.list('secret').filter(secret => !isEarlierVersion(secret))),
    configs: inStack(view.list('config').filter(config => !isEarlierVersion(config))),
  }
}

export function nameOf({ spec }: Named): string {
  return spec?.annotations?.name ?? ''
}

/**
 * The spec as a client would send it: networks, secrets and configs by name, without credentials. Fields that the
 * cluster changes itself are left out: replicas of autoscaled and scheduled services, and the counter of forced
 * updates.
 */
export function clientSpecOf(view: StoreView, { spec, autoscale, schedule }: Service): ServiceSpec | undefined {
  if (spec === undefined) return undefined
  const named = withNetworkNames(view, spec)
  const isScaledByCluster = autoscale !== undefined || schedule !== undefined
  const { container } = named.task ?? {}
  return {
    ...named,
    ...(isScaledByCluster && named.replicated !== undefined && { replicated: {} }),
    ...(named.task !== undefined && {
      task: {
        ...named.task,
        forceUpdate: 0,
        ...(container !== undefined && {
          container: {
            ...container,
            registryAuth: '',
            secrets: container.secrets.map(reference => ({ ...reference, secretId: '' })),
            configs: container.configs.map(reference => ({ ...reference, configId: '' })),
          },
        }),
      },
    }),
  }
}

function withNetworkNames(view: StoreView, spec: ServiceSpec): ServiceSpec {
  const named = (configs: readonly NetworkAttachmentConfig[]): readonly NetworkAttachmentConfig[] =>
    configs.map(config => ({
      ...config,
      target: view.get('network', config.target)?.spec?.annotations?.name ?? config.target,
    }))
  return {
    ...spec,
    networks: named(spec.networks),
    ...(spec.task !== undefined && { task: { ...spec.task, networks: named(spec.task.networks) } }),
  }
}
