/** Rejects ways of sharing a volume between services that would corrupt data or misdirect backups. */
import { isDeepStrictEqual } from 'node:util'
import { type Labels } from '../../src/api/swarm/labels/label-values.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { Mount } from '../../src/api/generated/specs.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import {
  BACKUP_LABEL,
  COPY_LABELS,
  SINGLE_WRITER_LABEL,
  storedVolumeSettings,
} from '../../src/api/swarm/volume/volume-labels.ts'
import { isPerSlot, isSticky, mountSettings, plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import type { StoreView } from '../store/object-store.ts'
import { backupSecretName } from '../store/volume-records.ts'
import { databaseProblems, PER_SERVICE, usesStartFirst, tasksAtOnce } from './database-sharing.ts'

/** A service's mount of a named volume. */
export interface VolumeUse {
  readonly service: Service
  /** The service's name. The volume's is `mount.source`. */
  readonly name: string
  readonly mount: Mount
  readonly isSticky: boolean
  readonly labels: Labels
}

/** Each mount of a named volume by the service, with the mounts of that volume by other services. */
export function volumeUses(view: StoreView, service: Service): readonly (readonly [VolumeUse, readonly VolumeUse[]])[] {
  const own = usesOf(service)
  const all =
    own.length === 0
      ? []
      : view
          .list('service')
          .filter(({ id }) => id !== service.id)
          .flatMap(usesOf)
  return own.map(use => [
    use,
    PER_SERVICE.test(use.mount.source) ? [] : all.filter(({ mount }) => mount.source === use.mount.source),
  ])
}

/**
 * The reasons why a stored service shares its volumes unsafely.
 * @param leftBehind ids of services that the stack file of this deployment no longer has
 * @returns the reasons, worded identically whichever of two conflicting services is checked
 */
export function sharingProblems(view: StoreView, serviceId: string, leftBehind: readonly string[] = []): string[] {
  const service = view.get('service', serviceId)
  return service === undefined ? [] : sharingProblemsOf(view, service, leftBehind)
}

/** Like sharingProblems(), for a version of a service that is not stored. */
export function sharingProblemsOf(view: StoreView, service: Service, leftBehind: readonly string[] = []): string[] {
  const labelProblems = volumeUses(view, service).flatMap(([use, others]) => [
    ...singleWriterProblems(use, others),
    ...others.flatMap(other => settingsProblem(view, use, other) ?? []),
  ])
  return [
    ...labelProblems,
    ...databaseProblems(view, service, leftBehind).map(({ cause, remedy }) => `${cause}. ${remedy}`),
  ]
}

/**
 * @param known the problems from before the change, which stay allowed
 * @throws ShoalError `invalid-spec`
 */
export function refuseBadSharing(
  view: StoreView,
  serviceId: string,
  known: readonly string[] = [],
  leftBehind: readonly string[] = [],
): void {
  const reason = sharingProblems(view, serviceId, leftBehind).find(each => !known.includes(each))
  if (reason !== undefined) throw invalidSpec(reason)
}

/** Whether two sticky mounts of one volume may write the same files, and neither explicitly allows several writers. */
export function mayCollide(a: VolumeUse, b: VolumeUse): boolean {
  const isAtRisk = (use: VolumeUse): boolean =>
    use.isSticky &&
    !(isPerSlot(use.mount) && use.service.spec?.replicatedJob) &&
    tasksAtOnce(use.service) > 0 &&
    storedVolumeSettings(use.labels).hasSingleWriter !== false
  return writeSameFiles(a, b) && isAtRisk(a) && isAtRisk(b)
}

function singleWriterProblems(use: VolumeUse, others: readonly VolumeUse[]): readonly string[] {
  const all = [use, ...others]
  if (!all.some(({ labels }) => storedVolumeSettings(labels).hasSingleWriter === true)) return []
  const writers = all.filter(({ mount }) => !mount.readOnly)
  const [first, second] = [...new Set(writers.map(({ name }) => name))]
  const reasons = writers.flatMap(({ service, name, mount }) => [
    ...(tasksAtOnce(service) > 1 && !isPerSlot(mount)
      ? [`service ${name} could run several tasks; keep one replica, or give each a volume NAME-{{.Task.Slot}}`]
      : []),
    ...(usesStartFirst(service)
      ? [`with start-first the old and the new task of service ${name} would overlap; use stop-first`]
      : []),
  ])
  if (second !== undefined)
    reasons.push(
      `services ${[first, second].sort().join(' and ')} would both write it; mount it read-only in one of them. ` +
        'After a rename, remove the old service first, or deploy with --prune',
    )
  return reasons.map(reason => `volume ${use.mount.source} has one writer (${SINGLE_WRITER_LABEL}), but ${reason}`)
}

/** Reports conflicting copy or backup labels: a volume has only one set of copies and one backup repository. */
function settingsProblem(view: StoreView, use: VolumeUse, other: VolumeUse): string | undefined {
  if (!use.isSticky || !other.isSticky) return undefined
  const [own, theirs] = [use, other].map(({ service, labels }) => {
    const { backup } = storedVolumeSettings(labels)
    const secret = backupSecretName(view, backup.secret, stackOf(service.spec?.annotations))
    return secret === '' ? undefined : { ...backup, secret }
  })
  const differs = (key: string): boolean =>
    key in use.labels && key in other.labels && use.labels[key]?.trim() !== other.labels[key]?.trim()
  const label = own && theirs && !isDeepStrictEqual(own, theirs) ? BACKUP_LABEL : COPY_LABELS.find(differs)
  if (label === undefined) return undefined
  return (
    `services ${[use.name, other.name].sort().join(' and ')} share volume ${use.mount.source}, and their settings ` +
    `of ${label} differ; keep the label on one of them`
  )
}

function usesOf(service: Service): readonly VolumeUse[] {
  const mounts = service.spec?.task?.container?.mounts ?? []
  const plain = mounts.length === 0 ? [] : plainVolumeMounts(service, service.spec?.task)
  return mounts
    .filter(({ type, source }) => type === 'volume' && source !== '')
    .map(mount => ({
      service,
      name: service.spec?.annotations?.name ?? '',
      mount,
      isSticky: plain.includes(mount) && isSticky(service, mount),
      labels: plain.includes(mount) ? mountSettings(service, mount) : {},
    }))
}

function writeSameFiles({ mount: a }: VolumeUse, { mount: b }: VolumeUse): boolean {
  const [aPath = '', bPath = ''] = [a.volume?.subpath, b.volume?.subpath]
  return !a.readOnly && !b.readOnly && (aPath === bPath || aPath === '' || bPath === '')
}
