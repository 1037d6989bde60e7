/**
 * What a rehearsal of a cluster restore (`--trial`) leaves out, so that it does nothing in the name of the real
 * cluster.
 */
import type { Resource } from '../../generated/objects.ts'
import type { Annotations, ServiceSpec } from '../../generated/specs.ts'

/** Schedules, image updates, scheduled backups and certificate orders. */
const AUTOMATION_LABEL =
  /^(?:swarm\.cronjob\.|shoal\.(?:cronjob\.|update$|update\.(?:every|window|min-age)|volume\.backup\.|http\.acme-))/
/**
 * The resource types that a trial restore keeps, because they only grant access or record something. Any other type
 * could make the trial cluster send, fetch or delete something.
 */
const PASSIVE_TYPES = ['token', 'trust', 'sign-on', 'removed-services']

export function isKeptInTrial({ type }: Resource): boolean {
  return PASSIVE_TYPES.includes(type)
}

export function withoutAutomationLabels<T extends { readonly annotations?: Annotations }>(spec: T): T {
  const { name = '', labels = {} } = spec.annotations ?? {}
  return { ...spec, annotations: { name, labels: omitMatching(labels, AUTOMATION_LABEL) } }
}

export function withoutAutomation(spec: ServiceSpec): ServiceSpec {
  return withoutLabels(spec, AUTOMATION_LABEL)
}

/** Removes the matching labels from a service and from its mounts. */
export function withoutLabels(spec: ServiceSpec, pattern: RegExp): ServiceSpec {
  const { task, annotations: { name = '', labels = {} } = {} } = spec
  const container = task?.container && {
    ...task.container,
    mounts: task.container.mounts.map(mount =>
      mount.volume === undefined
        ? mount
        : { ...mount, volume: { ...mount.volume, labels: omitMatching(mount.volume.labels, pattern) } },
    ),
  }
  return { ...spec, annotations: { name, labels: omitMatching(labels, pattern) }, task: task && { ...task, container } }
}

function omitMatching(labels: Annotations['labels'], pattern: RegExp): Annotations['labels'] {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !pattern.test(key)))
}
