/** Services that mount one volume: what is refused, because it would corrupt data or misdirect backups. */
import { isDeepStrictEqual } from 'node:util'
import { parseReference } from '../../src/api/engine/image-reference.ts'
import { jobSizeOf, replicasOf } from '../../src/api/swarm/defaults.ts'
import { orReason, type Labels } from '../../src/api/swarm/labels/label-values.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { Mount } from '../../src/api/generated/specs.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { BACKUP_LABEL } from '../../src/api/swarm/volume/backup-labels.ts'
import { isPerSlot, isSticky, mountSettings, plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { COPY_LABELS, SINGLE_WRITER_LABEL, storedVolumeSettings } from '../../src/api/swarm/volume/volume-labels.ts'
import { tryAutoscaleLabels } from '../autoscale/autoscale-labels.ts'
import type { StoreView } from '../store/object-store.ts'
import { backupSecretName } from '../store/volume-records.ts'

/** Images whose server takes its files for its own. Their locks do not work across containers, or are missing. */
const DATABASE =
  /(?:^|\/)(?:postgres(?:ql)?|postgis|pgvector|timescaledb|mysql|mariadb|percona|mongo(?:db)?|redis|valkey)$/
/** Names with these fields differ between services. */
const PER_SERVICE = /\.Service\b|\.Task\.(?:ID|Name)\b/

/** A service's mount of a named volume. */
export interface VolumeUse {
  readonly service: Service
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
 * @param leftBehind ids of services that the stack file of this deployment no longer has
 * @returns the reasons, in the same words from the side of either service
 */
export function sharingProblems(view: StoreView, serviceId: string, leftBehind: readonly string[] = []): string[] {
  const service = view.get('service', serviceId)
  return service === undefined ? [] : sharingProblemsOf(view, service, leftBehind)
}

/** The same for a version of a service that is not stored. */
export function sharingProblemsOf(view: StoreView, service: Service, leftBehind: readonly string[] = []): string[] {
  return volumeUses(view, service).flatMap(([use, others]) => [
    ...singleWriterProblems(use, others),
    ...others.flatMap(other => twinProblem(use, other, leftBehind.includes(other.service.id)) ?? []),
    ...others.flatMap(other => settingsProblem(view, use, other) ?? []),
  ])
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

/** Whether both write the same files, and neither says that this is meant. */
export function mayCollide(a: VolumeUse, b: VolumeUse): boolean {
  const isOpen = (use: VolumeUse): boolean =>
    use.isSticky &&
    !(isPerSlot(use.mount) && use.service.spec?.replicatedJob) &&
    tasksAtOnce(use.service) > 0 &&
    storedVolumeSettings(use.labels).hasSingleWriter !== false
  return writeSameFiles(a, b) && isOpen(a) && isOpen(b)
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
    ...([service.spec?.update, service.spec?.rollback].some(config => config?.order === 'start-first')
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

/** Two services that run the same program on the same files: nearly always one service under two names. */
function twinProblem(use: VolumeUse, other: VolumeUse, isLeftBehind: boolean): string | undefined {
  if (!mayCollide(use, other) || use.mount.target !== other.mount.target) return undefined
  const [own, theirs] = [use, other].map(({ service }) => service.spec?.task?.container)
  const image = repositoryOf(own?.image)
  if (image !== repositoryOf(theirs?.image)) return undefined
  const isSameCommand = isDeepStrictEqual([own?.command, own?.args], [theirs?.command, theirs?.args])
  // A job with a database's image is its client: a dump, or a migration.
  const isServer = ({ service }: VolumeUse): boolean => service.spec?.replicated !== undefined
  const isDatabase = DATABASE.test(image) && isServer(use) && isServer(other)
  if (!(isLeftBehind ? isSameCommand || isDatabase : isSameCommand && isDatabase)) return undefined
  return (
    `services ${[use.name, other.name].sort().join(' and ')} would run the same image on volume ${use.mount.source}, ` +
    'which corrupts a database. After a rename, remove the old service first, or deploy with --prune; ' +
    `if both are meant to write it, add the label ${SINGLE_WRITER_LABEL}=false`
  )
}

/** A volume has one set of copies and one repository. */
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

function tasksAtOnce({ spec }: Service): number {
  if (spec?.replicatedJob !== undefined) return jobSizeOf(spec.replicatedJob).maxConcurrent
  if (spec?.replicated === undefined) return Infinity
  const autoscale = tryAutoscaleLabels(spec)
  return Math.max(replicasOf(spec), typeof autoscale === 'object' ? autoscale.most : 0)
}

function repositoryOf(image = ''): string {
  const reference = orReason(() => parseReference(image))
  return typeof reference === 'string' ? image : reference.repository
}
