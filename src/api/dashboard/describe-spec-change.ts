import { isDeepStrictEqual } from 'node:util'
import { replicasOf } from '../swarm/defaults.ts'
import type { NodeSpec, ServiceSpec } from '../generated/specs.ts'
import { haveSameTasks } from '../swarm/last-good.ts'
import type { RollbackTarget } from './actions.ts'
import { shortDigests } from './short-digests.ts'

/** Parts of a spec by the names that users know. Values are never shown: the role `viewer` reads these texts. */
const PARTS: readonly (readonly [name: string, of: (spec: ServiceSpec) => unknown])[] = [
  ['command', ({ task }) => [task?.container?.command, task?.container?.args]],
  ['environment', ({ task }) => task?.container?.env],
  ['mounts', ({ task }) => task?.container?.mounts],
  ['secrets', ({ task }) => task?.container?.secrets],
  ['configs', ({ task }) => task?.container?.configs],
  ['health check', ({ task }) => task?.container?.healthcheck],
  ['limits', ({ task }) => task?.resources?.limits],
  ['reservations', ({ task }) => task?.resources?.reservations],
  ['placement', ({ task }) => task?.placement],
  ['restart policy', ({ task }) => task?.restart],
  ['networks', ({ task, networks }) => [task?.networks, networks]],
  ['ports', ({ endpoint }) => endpoint?.ports ?? []],
  ['labels', ({ annotations, task }) => [annotations?.labels, task?.container?.labels]],
  ['update settings', ({ update, rollback }) => [update, rollback]],
]

/** The difference in plain words, such as "scaled from 2 to 3, environment changed"; empty if there is none. */
export function describeServiceChange(old: ServiceSpec | undefined, spec: ServiceSpec | undefined): string {
  if (old === undefined || spec === undefined || isDeepStrictEqual(old, spec)) return ''
  const parts = changedParts(old, spec)
  const texts = [
    replicasOf(old) === replicasOf(spec) ? '' : `scaled from ${replicasOf(old)} to ${replicasOf(spec)}`,
    imageChange(old, spec),
    parts.length === 0 ? '' : `${parts.join(', ')} changed`,
    (spec.task?.forceUpdate ?? 0) > (old.task?.forceUpdate ?? 0) ? 'restart requested' : '',
  ]
  return texts.filter(text => text !== '').join(', ') || 'settings changed'
}

/** What would change, a line for each part: "image: web:2 → web:1", "environment". */
export function listServiceChanges(present: ServiceSpec, target: ServiceSpec): readonly string[] {
  const isSameTag = imageOf(present) === imageOf(target)
  const image = (spec: ServiceSpec): string =>
    isSameTag ? shortDigests(spec.task?.container?.image ?? '') : imageOf(spec)
  const line = (name: string, valueOf: (spec: ServiceSpec) => string | number): readonly string[] =>
    valueOf(present) === valueOf(target) ? [] : [`${name}: ${valueOf(present)} → ${valueOf(target)}`]
  return [...line('image', image), ...line('replicas', replicasOf), ...changedParts(present, target)]
}

/**
 * A line for each secret of which a rollback's target has another value. As the managers do, a rollback to the previous
 * spec keeps rotated values if it undoes anything else.
 */
export function listReplacedValues(present: ServiceSpec, target: ServiceSpec, to: RollbackTarget): readonly string[] {
  const [now = [], then = []] = [present, target].map(spec => spec.task?.container?.secrets)
  const names = then
    .filter(old => now.some(each => each.secretName === old.secretName && each.secretId !== old.secretId))
    .map(({ secretName }) => secretName)
  const { task } = target
  const withPresentValues = {
    ...target,
    task: task?.container && { ...task, container: { ...task.container, secrets: now } },
  }
  const exception = to === 'previous' && !haveSameTasks(present, withPresentValues) ? ', unless it was rotated' : ''
  return [...new Set(names)].map(name => `secret ${name}: brings back the replaced value${exception}`)
}

function changedParts(old: ServiceSpec, spec: ServiceSpec): readonly string[] {
  return PARTS.filter(([, valueOf]) => !isDeepStrictEqual(valueOf(old), valueOf(spec))).map(([name]) => name)
}

/** The image without its digest, if it has a tag. */
export function imageOf(spec: ServiceSpec | undefined): string {
  const image = spec?.task?.container?.image ?? ''
  const [name = ''] = image.split('@')
  return name.lastIndexOf(':') > name.lastIndexOf('/') ? name : image
}

function imageChange(old: ServiceSpec, spec: ServiceSpec): string {
  if (old.task?.container?.image === spec.task?.container?.image) return ''
  const [before, now] = [imageOf(old), imageOf(spec)]
  return before === now ? `image ${now} has a new digest` : `image changed from ${before} to ${now}`
}

/** Describes the change of a node's spec in plain words; empty if there is none. */
export function describeNodeChange(old: NodeSpec | undefined, spec: NodeSpec | undefined): string {
  if (old === undefined || spec === undefined) return ''
  const roleChange = spec.role === 'manager' ? 'promoted to manager' : 'demoted to worker'
  const texts = [
    old.availability === spec.availability
      ? ''
      : `availability changed from ${old.availability} to ${spec.availability}`,
    old.role === spec.role ? '' : roleChange,
    isDeepStrictEqual(old.annotations?.labels ?? {}, spec.annotations?.labels ?? {}) ? '' : 'labels changed',
  ]
  return texts.filter(text => text !== '').join(', ')
}
