/** What the model reads from the specs. It does not use the product's functions for that, which it checks. */
import type { Service, Task } from '../../../../src/api/generated/objects.ts'
import type { Mount, TaskSpec } from '../../../../src/api/generated/specs.ts'
import type { Container } from '../container.ts'
import type { Host } from '../host.ts'

export const SLOT = '{{.Task.Slot}}'
export const SINGLE_WRITER = 'shoal.volume.single-writer'

export interface TaskMount {
  readonly name: string
  readonly isReadOnly: boolean
}

export function volumeMounts(spec: TaskSpec | undefined): readonly Mount[] {
  return spec?.container?.mounts.filter(({ type, source }) => type === 'volume' && source !== '') ?? []
}

/** As in Docker, slot 0, which a job's first task has, stands for the node in a template. */
export function mountsOf({
  spec,
  slot,
  nodeId,
}: Pick<Task, 'spec' | 'slot'> & { readonly nodeId?: string }): readonly TaskMount[] {
  return volumeMounts(spec).map(({ source, readOnly }) => ({
    name: source.replace(SLOT, String(slot || nodeId)),
    isReadOnly: readOnly,
  }))
}

/** The containers that refer to the volume, running or not. */
export function containersWith(host: Host, name: string): readonly Container[] {
  return [...host.containers.values()].filter(({ task }) => mountsOf(task).some(mount => mount.name === name))
}

export function labelOf(service: Service | undefined, key: string): string | undefined {
  return service?.spec?.annotations?.labels[key]
}
