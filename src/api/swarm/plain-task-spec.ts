import type { ServiceSpec, TaskSpec } from '../generated/specs.ts'

export function plainServiceSpec(spec: ServiceSpec): ServiceSpec {
  return spec.task === undefined ? spec : { ...spec, task: plainTaskSpec(spec.task) }
}

/**
 * Normalizes a spec for comparison: clients differ in empty fields (`Resources: {}` and `Resources: { Limits: {} }`)
 * and in tags (`busybox` and `busybox:latest`).
 */
export function plainTaskSpec(spec: TaskSpec): TaskSpec {
  const { container, resources, placement, ...rest } = spec
  const { limits, reservations, ...others } = resources ?? {}
  const plainResources = { ...others, ...unlessEmpty({ limits }), ...unlessEmpty({ reservations }) }
  return {
    ...rest,
    ...unlessEmpty({ placement }),
    ...(Object.keys(plainResources).length === 0 ? {} : { resources: plainResources }),
    ...(container !== undefined && { container: plainContainer(container) }),
  }
}

function plainContainer(spec: NonNullable<TaskSpec['container']>): NonNullable<TaskSpec['container']> {
  const { privileges, dnsConfig, healthcheck, host, ...rest } = spec
  const image = /[:@][^/]*$/.test(spec.image) ? spec.image : `${spec.image}:latest`
  return {
    ...rest,
    image,
    // The engine mounts by the depth of the target, so the order in the spec means nothing.
    mounts: spec.mounts.toSorted((a, b) => (a.target < b.target ? -1 : a.target > b.target ? 1 : 0)),
    ...unlessEmpty({ privileges }),
    ...unlessEmpty({ dnsConfig }),
    ...unlessEmpty({ healthcheck }),
    ...unlessEmpty({ host }),
  }
}

function unlessEmpty<T extends object>(field: T): Partial<T> {
  return Object.values(field).every(isEmpty) ? {} : field
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === '' || value === 0 || value === false) return true
  return typeof value === 'object' && value !== null && Object.values(value).every(isEmpty)
}
