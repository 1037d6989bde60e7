import { orReason, type Labels } from '../labels/label-values.ts'
import type { Service, Task } from '../../generated/objects.ts'
import type { Mount, TaskSpec } from '../../generated/specs.ts'
import { taskContext } from '../task-context.ts'
import { serviceMode } from '../task-state.ts'
import { expandTemplate } from '../template.ts'
import { storedVolumeSettings, volumeLabels } from './volume-labels.ts'

/**
 * Template fields that make a volume name differ for each node or task. Such a volume is not sticky, since no later
 * task looks for the same data.
 */
const NOT_PER_SLOT = /\.Node\b|\.Task\.(?:ID|Name)\b/

export interface StickyMount {
  readonly name: string
  /** The volume's settings, merged from the labels of the service and of the mount. */
  readonly labels: Labels
  readonly isReadOnly: boolean
}

/**
 * The mounts that could be sticky: named volumes of the local driver without options, of a replicated service or job.
 */
export function plainVolumeMounts(service: Pick<Service, 'spec'>, spec: TaskSpec | undefined): readonly Mount[] {
  const mode = serviceMode(service)
  if (mode === 'global' || mode === 'global-job') return []
  return (spec?.container?.mounts ?? []).filter(
    ({ type, source, volume }) =>
      type === 'volume' &&
      source !== '' &&
      !NOT_PER_SLOT.test(source) &&
      ['', 'local'].includes(volume?.driver?.name ?? '') &&
      Object.keys(volume?.driver?.options ?? {}).length === 0,
  )
}

export function isPerSlot({ source }: Mount): boolean {
  return /\.Task\.Slot\b/.test(source)
}

/**
 * Whether a mount's source, which may be a template, can expand to this volume name. False for names that differ for
 * each task.
 */
export function isNamedBy({ type, source }: Pick<Mount, 'type' | 'source'>, name: string): boolean {
  if (type !== 'volume' || /\.Task\.(?:ID|Name)\b/.test(source)) return false
  // Each template stands for any text.
  const [head = '', ...rest] = source.split(/\{\{.*?\}\}/)
  const tail = rest.pop()
  if (tail === undefined) return source === name
  let at = name.startsWith(head) ? head.length : Infinity
  for (const part of rest) at = name.includes(part, at) ? name.indexOf(part, at) + part.length : Infinity
  return at <= name.length - tail.length && name.endsWith(tail)
}

export function mountSettings(service: Pick<Service, 'spec'>, mount: Mount): Labels {
  return volumeLabels(service.spec?.annotations?.labels, mount.volume?.labels)
}

/** Whether the service's label `shoal.volume.follow` explicitly makes its volumes sticky. */
export function asksToFollow({ spec }: Pick<Service, 'spec'>): boolean {
  return storedVolumeSettings(volumeLabels(spec?.annotations?.labels)).follows === true
}

/**
 * The label `shoal.volume.follow` decides. Without it, a volume is sticky if that is its service's default
 * (`hasStickyVolumes`), or if it has any other volume label.
 */
export function isSticky(service: Pick<Service, 'spec' | 'hasStickyVolumes'>, mount: Mount): boolean {
  const labels = mountSettings(service, mount)
  return storedVolumeSettings(labels).follows ?? (service.hasStickyVolumes === true || Object.keys(labels).length > 0)
}

/** The sticky volumes of a task, with templates expanded. One whose template fails is left out: its node rejects it. */
export function stickyMounts(service: Service | undefined, task: Task): readonly StickyMount[] {
  if (service === undefined) return []
  const found = new Map<string, StickyMount>()
  for (const mount of plainVolumeMounts(service, task.spec)) {
    if (!isSticky(service, mount)) continue
    const expanded = mount.source.includes('{{')
      ? orReason(() => ({ name: expandTemplate(mount.source, taskContext(task, undefined)) }))
      : { name: mount.source }
    if (typeof expanded === 'string' || expanded.name === '') continue
    const labels = { ...found.get(expanded.name)?.labels, ...mountSettings(service, mount) }
    const isReadOnly = mount.readOnly && (found.get(expanded.name)?.isReadOnly ?? true)
    found.set(expanded.name, { name: expanded.name, labels, isReadOnly })
  }
  return [...found.values()]
}
