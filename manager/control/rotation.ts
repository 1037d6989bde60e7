/** What a rotation of a secret or config does to the services that use it. */
import { make } from '../../src/api/codec/codec.ts'
import type { Deployer, RotationResult } from '../../src/api/generated/control.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import { isInScope } from '../../src/api/swarm/stack-scope.ts'
import { isComposeService, revisionCause, stackOf } from '../../src/api/swarm/stack.ts'
import { awaitsApproval } from '../../src/api/swarm/update-state.ts'
import { withErrorPrefix } from '../../src/base/errors.ts'
import { isMeantToEnd } from '../start-order/condition.ts'
import { blobNameOf, type BlobKind, withNewestValues } from '../store/blob-versions.ts'
import { findObject } from '../store/find-object.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { nameOf } from '../store/stack-objects.ts'
import { versionIn, wouldRunAgain } from './blob-values.ts'
import { firstStartWarnings } from './database-sharing.ts'
import { hasVersionOf } from './revision-content.ts'
import { endingRevision } from './revision-outcome.ts'
import { updateService } from './service-commands.ts'

/** A secret or config by the id of any version, and the deployer who rotates it. */
export interface Rotated {
  readonly kind: BlobKind
  readonly id: string
  readonly deployer: Deployer | undefined
}

/**
 * Starts an update of each service that has an old value, unless that would repeat its work or end a pause.
 * @returns the stacks of `shoal up` whose revision can begin at once, so that the client can wait for its outcome
 * @throws the errors of updateService(), with the service's name
 */
export function restartUsers(tx: StoreTx, rotated: Rotated, nowMs: number): readonly string[] {
  const stacks = new Set<string>()
  for (const { service, isOutdated } of usersOf(tx, rotated)) {
    const { id, meta, spec } = service
    if (!isOutdated || spec === undefined || whyNotRestarted(tx, service) !== undefined) continue
    const request = make('UpdateObjectRequest', {
      kind: 'service',
      id,
      version: meta?.version,
      spec: { service: withNewestValues(tx, spec) },
    })
    withErrorPrefix(`service ${nameOf(service)}`, () =>
      endingRevision(tx, service, nowMs, () => updateService(tx, request, nowMs)),
    )
    const stack = stackOf(spec.annotations)
    if (stack !== undefined && isComposeService(spec.annotations)) stacks.add(stack)
  }
  return [...stacks].filter(stack => !isBeingDeployed(tx, stack))
}

/** A new revision would cancel the rollback of such a stack's deployment. */
function isBeingDeployed(view: StoreView, stack: string): boolean {
  const last = view.get('stack', stack)?.revisions.at(-1)
  if (last === undefined) return false
  return last.onFailure !== undefined || (last.outcome?.state === 'running' && revisionCause(last) !== 'outside-change')
}

export function rotationResult(view: StoreView, rotated: Rotated): RotationResult {
  const services = usersOf(view, rotated).map(({ service, isOutdated }) => {
    const stack = stackOf(service.spec?.annotations) ?? ''
    return {
      id: service.id,
      name: nameOf(service),
      note: isOutdated
        ? (whyNotRestarted(view, service) ?? 'still has the old value, until its next update or restart')
        : '',
      warnings: warningsOf(view, service, isOutdated),
      stack,
      revision: isOutdated ? 0 : checkingRevision(view, stack, service),
    }
  })
  return { services: services.toSorted((a, b) => a.name.localeCompare(b.name)) }
}

/** Compares the service's specs with the old and the new value, of which one is still to come if it is outdated. */
function warningsOf(view: StoreView, service: Service, isOutdated: boolean): readonly string[] {
  const { spec, previousSpec } = service
  if (isOutdated) return firstStartWarnings(view, service, { ...service, spec: spec && withNewestValues(view, spec) })
  const isUpdating = previousSpec !== undefined && service.rollout?.state === 'running'
  return isUpdating ? firstStartWarnings(view, { ...service, spec: previousSpec }, service) : []
}

/** The number of the running revision that will check the addresses after the service's update; 0 if there is none. */
function checkingRevision(view: StoreView, stack: string, service: Service): number {
  const last = view.get('stack', stack)?.revisions.at(-1)
  if (last?.addressCheck === undefined || last.outcome?.state !== 'running') return 0
  return last.awaited.includes(nameOf(service)) && hasVersionOf(view, last, service) ? last.number : 0
}

function whyNotRestarted(view: StoreView, service: Service): string | undefined {
  if (service.schedule !== undefined && isMeantToEnd(service)) return 'gets the new value with its next run'
  if (wouldRunAgain(view, service)) return 'is not run again, and gets the new value when it next changes'
  if (service.updateStatus?.pausedByUser === true || awaitsApproval(service))
    return 'still has the old value: its update is paused, so resume it or roll it back, and then restart it'
  return undefined
}

/** A deployer neither changes nor sees the services of other stacks. */
function usersOf(
  view: StoreView,
  { kind, id, deployer }: Rotated,
): readonly { readonly service: Service; readonly isOutdated: boolean }[] {
  const name = blobNameOf(findObject(view, kind, id))
  const newest = view.findByName(kind, name)?.id
  return view.list('service').flatMap(service => {
    const used = versionIn(service.spec, { kind, name })
    const isVisible = deployer === undefined || isInScope(deployer.stacks, stackOf(service.spec?.annotations))
    return used !== undefined && isVisible ? { service, isOutdated: used !== newest } : []
  })
}
