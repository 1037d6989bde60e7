import type { Service, Volume } from '../../src/api/generated/objects.ts'
import { isPerSlot, isSticky, plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import type { StoreView } from '../store/object-store.ts'
import { compareClaims } from '../store/volume-records.ts'

/** What scaling must know about the sticky volumes of a service. */
export interface SlotData {
  /** Each slot has its own volume name, so scaling keeps the lowest slot numbers, as a StatefulSet does. */
  readonly isPerSlot: boolean
  /**
   * Each slot's primary volume (one not made for an additional replica), or else its oldest, by slot number. Of several
   * primary volumes the oldest wins: a volume added to the spec later becomes primary in whichever slot is updated
   * first, and must not outrank the older data.
   */
  readonly volumes: ReadonlyMap<number, Volume>
}

/** Undefined without sticky volumes. */
export function slotData(view: StoreView, service: Service): SlotData | undefined {
  const mounts = plainVolumeMounts(service, service.spec?.task).filter(mount => isSticky(service, mount))
  if (mounts.length === 0) return undefined
  const name = service.spec?.annotations?.name
  const used = view
    .list('volume')
    .filter(volume => mounts.some(({ source }) => source === volumeName(volume) || source.includes('{{')))
    .sort((a, b) => compareClaims(b, a))
    .flatMap(volume => volume.users.filter(user => user.service === name).map(({ slot }) => [slot, volume] as const))
  return { isPerSlot: mounts.some(isPerSlot), volumes: new Map(used) }
}

/**
 * The numbers of `count` new slots, lowest free ones first. If replicas use the same volume name, the slot that has the
 * primary volume comes before those, unless it is taken.
 */
export function* freeSlots(taken: ReadonlySet<number>, count: number, data: SlotData | undefined): Iterable<number> {
  const ranked = [...(data?.isPerSlot === false ? data.volumes : [])].sort(
    ([a, aVolume], [b, bVolume]) =>
      compareClaims(aVolume, bVolume) || Number(taken.has(b)) - Number(taken.has(a)) || a - b,
  )
  const first = ranked[0]?.[0] ?? 1
  let left = count
  if (left > 0 && !taken.has(first)) {
    left--
    yield first
  }
  for (let number = 1; left > 0; number++) {
    if (number === first || taken.has(number)) continue
    left--
    yield number
  }
}
