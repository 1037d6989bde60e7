/** Copies objects from a backup into a running cluster, which keeps its own nodes, keys and join tokens. */
import { applyNetwork } from '../../../../manager/stack/apply-resources.ts'
import { blobIdsOfStack, isEarlierVersion } from '../../../../manager/store/blob-versions.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import type { ObjectKind, ObjectTypes, StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { NAMED_KINDS } from '../../../../manager/store/store-object.ts'
import type { Secret } from '../../../api/generated/objects.ts'
import { isKeptInTrial } from '../../../api/swarm/labels/trial.ts'
import { CLUSTER_BACKUP_SECRET } from '../../../api/swarm/volume/backup-settings.ts'
import { isDisposable } from './coverage.ts'
import type { OpenBackup } from './manifest.ts'
import { NodeMap } from './node-map.ts'
import { RunContext } from './run-context.ts'

/** Cluster labels that describe the hosts rather than the workload. */
const HOST_LABELS = /^shoal\.(?:machine\.|adopt\.|networks\.(?:closed-ports|keys-renewed))/
/** Stored kinds about disposable stacks, or about the lost cluster's own backups. */
const DROPPED_TYPES = /^(?:preview$|backup-)/

/** Imports the settings, secrets, configs and networks. A trial gets nothing that leads outside. */
export function importShared(tx: StoreTx, saved: StoreView, isTrial: boolean, nextId: () => string): void {
  for (const kind of ['secret', 'config'] as const)
    for (const blob of saved.list(kind))
      if (!isEarlierVersion(blob) && !isDisposable(blob) && nameOf(blob) !== CLUSTER_BACKUP_SECRET)
        importObject(tx, kind, blob)
  if (isTrial) return
  const [cluster, old] = [tx.cluster(), saved.cluster()]
  if (cluster?.spec !== undefined && old?.spec !== undefined) {
    const { name = '', labels } = cluster.spec.annotations ?? {}
    const inherited = Object.entries(old.spec.annotations?.labels ?? {}).filter(([key]) => !HOST_LABELS.test(key))
    const { taskHistoryRetentionLimit, logDriver } = old.spec
    const annotations = { name, labels: { ...labels, ...Object.fromEntries(inherited) } }
    tx.update('cluster', {
      ...cluster,
      spec: { ...cluster.spec, annotations, taskHistoryRetentionLimit, logDriver },
      acmeThumbprint: cluster.acmeThumbprint ?? old.acmeThumbprint,
    })
  }
  for (const network of saved.list('network'))
    if (network.spec?.ingress === false && !isDisposable(network)) applyNetwork(tx, network.spec, nextId())
  // The leader detaches these from the lost nodes, which it does not know.
  for (const volume of saved.list('clustervolume')) importObject(tx, 'clustervolume', volume)
}

/** Imports a stack's revisions with the secrets and configs of their time, so that it can still be rolled back. */
export function importHistory(tx: StoreTx, saved: StoreView, name: string, nodes: NodeMap): void {
  const stack = saved.get('stack', name)
  if (stack === undefined || tx.get('stack', name) !== undefined) return
  for (const kind of ['secret', 'config'] as const)
    for (const blob of blobIdsOfStack(stack, kind).flatMap(id => saved.get(kind, id) ?? []))
      importObject(tx, kind, blob)
  const revisions = stack.revisions.map(revision => ({
    ...revision,
    onFailure: undefined,
    services: revision.services.map(spec => nodes.mapSpec(spec)),
  }))
  importObject(tx, 'stack', { ...stack, revisions })
}

/** Imports tokens, alert channels, followed stacks and the like. They come last, since they act by themselves. */
export function importResources(tx: StoreTx, saved: StoreView, isTrial: boolean, nowMs: number): void {
  const cluster = tx.cluster()
  if (cluster !== undefined) tx.update('cluster', { ...cluster, importedAtMs: nowMs })
  for (const resource of saved.list('resource'))
    if (isTrial ? isKeptInTrial(resource) : !DROPPED_TYPES.test(resource.type)) importObject(tx, 'resource', resource)
}

/** An object that the new cluster has under the same id or name stays as it is. */
function importObject<Kind extends ObjectKind>(tx: StoreTx, kind: Kind, object: ObjectTypes[Kind]): void {
  const name = NAMED_KINDS.has(kind) ? nameOf(object as Secret) : ''
  if (tx.get(kind, object.id) === undefined && (name === '' || tx.findByName(kind, name) === undefined))
    tx.create(kind, { ...object, meta: undefined })
}

/** Reads pushed images into the leader's store. @returns the digests that the backup lacks */
export async function downloadImages(
  { repository, entry, manifest }: OpenBackup,
  digests: readonly string[],
): Promise<readonly string[]> {
  const images = manifest.images.filter(({ digest }) => digests.includes(digest))
  return images.length === 0 ? [] : (await repository.ask('fetch', { entry, images })).missingImages
}

/** Lists downloaded images in the catalog. Do it together with their services, since unused ones are soon removed. */
export function importImages(tx: StoreTx, run: RunContext, saved: StoreView, digests: readonly string[]): void {
  const [cluster, present] = [tx.cluster(), imagesOf(tx)]
  const added = imagesOf(saved)
    .filter(({ digest }) => digests.includes(digest))
    .flatMap(image => {
      const versions = present.filter(({ repository, tag }) => repository === image.repository && tag === image.tag)
      if (versions.some(({ digest }) => digest === image.digest)) return []
      const superseded = image.superseded || versions.some(version => !version.superseded)
      // An image whose stack has been seen, and is gone, would be removed before that stack's turn.
      const owner = image.owner && { ...image.owner, stackSeen: false }
      return { ...image, owner, superseded, holders: [run.managerId], pushedAtMs: run.nowMs }
    })
  if (cluster !== undefined && added.length > 0)
    tx.update('cluster', { ...cluster, imageCatalog: { images: [...added, ...present] } })
}
