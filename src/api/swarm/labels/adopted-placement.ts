/**
 * The placement settings that `swarm adopt` adds to keep a service on the node with its data. The stack file lacks
 * them, so deployments carry them over.
 */
import { make } from '../../codec/codec.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import { FOLLOW_LABEL } from '../volume/volume-labels.ts'

/**
 * Lists the added constraints, and FOLLOW_LABEL (whether volumes are sticky) if that was added, separated by commas.
 * The label has no `shoal.` prefix, because managers reject unknown `shoal.` labels from deployers.
 */
export const ADOPTED_PLACEMENT_LABEL = 'adopt.placement'

/**
 * Carries the placement that adoption added from the current spec over to a spec from a stack file, unless the file
 * itself picks a node or sets FOLLOW_LABEL. A spec that already has ADOPTED_PLACEMENT_LABEL is left alone: it is an
 * edit of the current one, and may remove the additions on purpose.
 */
export function withAdoptedPlacement(spec: ServiceSpec, current: ServiceSpec | undefined): ServiceSpec {
  const added = current?.annotations?.labels[ADOPTED_PLACEMENT_LABEL]?.split(',')
  const { annotations, task } = spec
  if (added === undefined || annotations === undefined || ADOPTED_PLACEMENT_LABEL in annotations.labels) return spec
  if (task === undefined || (task.container?.mounts ?? []).length === 0) return spec
  const fileConstraints = task.placement?.constraints ?? []
  const namesNode = fileConstraints.some(text => /^\s*node\.(hostname|id)\s*==/.test(text))
  const pins = (current?.task?.placement?.constraints ?? []).filter(
    text => !namesNode && added.includes(text) && !fileConstraints.includes(text),
  )
  const follow =
    added.includes(FOLLOW_LABEL) && !(FOLLOW_LABEL in annotations.labels)
      ? current?.annotations?.labels[FOLLOW_LABEL]
      : undefined
  const kept = [...pins, ...(follow === undefined ? [] : [FOLLOW_LABEL])]
  if (kept.length === 0) return spec
  const labels = {
    ...annotations.labels,
    ...(follow && { [FOLLOW_LABEL]: follow }),
    [ADOPTED_PLACEMENT_LABEL]: kept.join(),
  }
  const placement = { ...(task.placement ?? make('Placement', {})), constraints: [...fileConstraints, ...pins] }
  return { ...spec, annotations: { ...annotations, labels }, task: { ...task, placement } }
}
