import type { ClusterVolumeFailure, ClusterVolumeInfo, Publication } from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume } from '../../src/api/generated/objects.ts'
import type { StoreTx } from '../store/object-store.ts'

/** A controller plugin call that a volume's state requires. `forget` removes the object without a call. */
export type ControllerStep =
  | { readonly kind: 'create' | 'delete' | 'forget' }
  | { readonly kind: 'publish' | 'unpublish'; readonly publication: Publication }

export interface StepResult {
  readonly failure?: ClusterVolumeFailure
  /** Set by a successful `create` step. */
  readonly info?: ClusterVolumeInfo
  /** Set by a successful `publish` step. */
  readonly context?: Readonly<Record<string, string>>
}

/** The calls that are due. All are idempotent, so a new leader repeats those whose result was not stored. */
export function dueSteps(volume: ClusterVolume): readonly ControllerStep[] {
  // DeleteVolume needs the volume id that CreateVolume returns, so a creation with an unknown outcome is completed
  // first.
  if (volume.info === undefined)
    return [{ kind: volume.isRemoved && volume.failure?.isUncertain === false ? 'forget' : 'create' }]
  if (volume.isRemoved && volume.publications.length === 0) return [{ kind: 'delete' }]
  return volume.publications.flatMap((publication): ControllerStep[] => {
    if (publication.state === 'pending-publish') return [{ kind: 'publish', publication }]
    return publication.state === 'pending-controller-unpublish' ? [{ kind: 'unpublish', publication }] : []
  })
}

/**
 * The steps that a late call of the previous leader could undo. It would detach the volume from under a running task,
 * or leave it attached to a node that has no publication.
 */
export function stepsAtRisk({ state, idleSinceMs }: Publication): readonly ('publish' | 'unpublish')[] {
  if (state === 'pending-publish') return ['unpublish']
  if (state !== 'pending-controller-unpublish') return []
  // `idleSinceMs` is set only after the publish call has completed. Without it, that call may still be in flight and
  // could undo an unpublish.
  return idleSinceMs > 0 ? ['publish'] : ['publish', 'unpublish']
}

/** Identifies a step within its volume. */
export function keyOfStep(step: ControllerStep): string {
  return 'publication' in step ? `${step.kind} ${step.publication.number}` : step.kind
}

/** Stores the result of a step, unless the volume is gone or the step's publication changed state during the call. */
export function storeResult(tx: StoreTx, volumeId: string, step: ControllerStep, result: StepResult): void {
  const volume = tx.get('clustervolume', volumeId)
  if (volume === undefined) return
  const { failure, info, context = {} } = result
  if ('publication' in step) {
    const storedPublication = volume.publications.find(({ number }) => number === step.publication.number)
    if (
      storedPublication === undefined ||
      storedPublication.state !== step.publication.state ||
      storedPublication.error === failure?.message
    )
      return
    const done: Publication[] =
      step.kind === 'publish' ? [{ ...storedPublication, state: 'published', context, error: '' }] : []
    const next = failure === undefined ? done : [{ ...storedPublication, error: failure.message }]
    tx.update('clustervolume', {
      ...volume,
      publications: volume.publications.flatMap(one => (one === storedPublication ? next : one)),
    })
  } else if (failure !== undefined) {
    const { message, isUncertain } = volume.failure ?? {}
    if (failure.message !== message || failure.isUncertain !== isUncertain)
      tx.update('clustervolume', { ...volume, failure })
  } else if (step.kind === 'create') tx.update('clustervolume', { ...volume, info, failure: undefined })
  else tx.remove('clustervolume', volumeId)
}
