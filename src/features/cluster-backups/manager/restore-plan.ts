/** Decides what a restore brings back and where, and says so beforehand. */
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import type { BackupOrder, BackupRun } from '../../../api/generated/cluster-backups.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { databaseOfSpec } from '../../../api/swarm/volume/data-mounts.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { humanSize } from '../../../base/human-size.ts'
import { shortId, stackTitle } from '../model.ts'
import { leftOutOf, servicesByStack, unpinnedImages } from './coverage.ts'
import { totalBytes } from './create-backup.ts'
import { isolate, type IsolatedCopy } from './isolate.ts'
import { chooseEntry, openManifest, type OpenBackup } from './manifest.ts'
import { NodeMap } from './node-map.ts'
import { backupError, RUN } from './records.ts'
import type { BackupRepository } from './repository-link.ts'
import { copyOfStack, type StackCopy } from './stack-copy.ts'

export interface RestorePlan {
  readonly backup: OpenBackup
  readonly nodes: NodeMap
  readonly copies: readonly StackCopy[]
  readonly lines: readonly string[]
}

/** @throws ShoalError `cluster-backup-failed` */
export async function planRestore(
  view: () => StoreView,
  repository: BackupRepository,
  order: BackupOrder,
): Promise<RestorePlan> {
  if (order.isTrial && order.stack !== '')
    throw backupError('a trial is of the whole cluster; "shoal backup test STACK" tries one stack')
  const begun = order.stack === '' ? earlierRestores(view(), order)[0]?.order?.backupId : undefined
  if (order.stack === '' && begun === undefined && view().list('service').length > 0)
    throw backupError('this cluster has services: restore everything onto a new cluster, or one stack with --stack')
  const entry = chooseEntry(view(), (await repository.ask('list')).entries, {
    ...order,
    backupId: begun ?? order.backupId,
  })
  const backup = await openManifest(repository, entry)
  const { saved, manifest } = backup
  const nodes = new NodeMap(saved, view())
  const names =
    order.stack === ''
      ? new Set([...servicesByStack(saved).keys(), ...manifest.volumes.map(({ stack }) => stack)])
      : [order.stack]
  const lines = [`Backup ${shortId(entry.id)} of ${timeText(entry.atMs)}`]
  for (const [old, next] of nodes.replaced)
    if (hostOf(old) !== hostOf(next)) lines.push(`  node ${hostOf(next)} takes the place of ${hostOf(old)}`)
  const copies = [...names].sort().map(name => {
    const plain = copyOfStack(backup, name, nodes)
    const copy = order.isTrial
      ? isolate(plain)
      : saved.cluster()?.id === view().cluster()?.id
        ? { ...plain, skipped: [] }
        : withoutLostDatabases(plain)
    lines.push(...describeCopy(backup, copy))
    return copy
  })
  return { backup, nodes, copies, lines }
}

/** The runs that have restored a part of the same backup into this cluster. Repeating the command continues them. */
export function earlierRestores(view: StoreView, { backupId, isTrial }: BackupOrder): readonly BackupRun[] {
  return RUN.list(view)
    .map(({ value }) => value)
    .filter(
      ({ order, restored }) =>
        order?.stack === '' && order.isTrial === isTrial && order.backupId.startsWith(backupId) && restored.length > 0,
    )
}

/** A database whose files were in a host path would start empty on a new host. */
function withoutLostDatabases(copy: StackCopy): IsolatedCopy {
  const lost = copy.content.services.filter(
    spec => spec.replicated && databaseOfSpec(spec.task?.container)?.mount.type === 'bind',
  )
  const services = copy.content.services.map(spec =>
    lost.includes(spec) ? { ...spec, replicated: { replicas: 0 } } : spec,
  )
  return {
    ...copy,
    content: { ...copy.content, services },
    skipped: lost.map(spec => `${nameOf({ spec })} (put its files back, then scale it up)`),
  }
}

function describeCopy({ saved }: OpenBackup, { name, content, volumes, skipped }: IsolatedCopy): readonly string[] {
  const services = servicesByStack(saved).get(name) ?? []
  const size = humanSize(totalBytes(volumes.map(volume => volume.saved)), 3)
  return [
    `  ${stackTitle(name)}: ${counted(content.services.length, 'service')}, ` +
      `${counted(volumes.length, 'volume')} (${size})`,
    ...volumes
      .filter(volume => volume.saved.error !== '')
      .map(
        ({ source, saved: { atMs } }) =>
          `    volume ${source} ${atMs === 0 ? 'was never saved' : `is of ${timeText(atMs)}`}`,
      ),
    ...content.services.flatMap(spec => constraintChange(saved.findByName('service', nameOf({ spec }))?.spec, spec)),
    ...[...leftOutOf(services), ...unpinnedImages(saved, services)].map(what => `    not in the backup: ${what}`),
    ...skipped.map(service => `    not started: ${service}`),
  ]
}

function constraintChange(old: ServiceSpec | undefined, spec: ServiceSpec): readonly string[] {
  const [before = [], after = []] = [old, spec].map(each => each?.task?.placement?.constraints)
  const gone = before.filter(text => !after.includes(text)).join(', ')
  const added = after.filter(text => !before.includes(text)).join(', ')
  if (gone === '') return []
  const change = added === '' ? 'is dropped' : `becomes ${added}`
  return [`    the constraint ${gone} of ${nameOf({ spec })} ${change}; change its Compose file likewise`]
}
