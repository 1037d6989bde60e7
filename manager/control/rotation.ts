/** What a rotation of a secret or config does to the services that use it. */
import { make } from '../../src/api/codec/codec.ts'
import type { Deployer, RotationResult } from '../../src/api/generated/control.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import { isInScope } from '../../src/api/swarm/stack-scope.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { awaitsApproval } from '../../src/api/swarm/update-state.ts'
import { withErrorPrefix } from '../../src/base/errors.ts'
import { isMeantToEnd } from '../start-order/condition.ts'
import { blobNameOf, type BlobKind, withNewestValues } from '../store/blob-versions.ts'
import { findObject } from '../store/find-object.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { nameOf } from '../store/stack-objects.ts'
import { versionIn, wouldRunAgain } from './blob-values.ts'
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
 * @throws the errors of updateService(), with the service's name
 */
export function restartUsers(tx: StoreTx, rotated: Rotated, nowMs: number): void {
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
  }
}

export function rotationResult(view: StoreView, rotated: Rotated): RotationResult {
  const services = usersOf(view, rotated).map(({ service, isOutdated }) => ({
    id: service.id,
    name: nameOf(service),
    note: isOutdated
      ? (whyNotRestarted(view, service) ?? 'still has the old value, until its next update or restart')
      : '',
  }))
  return { services: services.toSorted((a, b) => a.name.localeCompare(b.name)) }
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
