import type { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { previewMarkOf } from '../../../api/swarm/labels/preview.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { imagesOf, removeImage } from '../../../../manager/store/image-catalog.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { livePreviews, PREVIEW } from './records.ts'

/** Tells by the name of a volume or an image that its preview is gone, and that no service has taken it up. */
export function leftoverTest(view: StoreView): (name: string) => boolean {
  const live = new Set(livePreviews(view).map(({ name }) => name))
  let used: readonly string[] | undefined
  return name => {
    const id = previewMarkOf(name)
    if (id === undefined || live.has(id)) return false
    used ??= markedNamesInUse(view)
    return !used.includes(bareName(name))
  }
}

function markedNamesInUse(view: StoreView): readonly string[] {
  return view
    .list('service')
    .flatMap(({ spec }) => spec?.task?.container ?? [])
    .flatMap(({ image, mounts }) => [image, ...mounts.map(({ source }) => source)])
    .filter(name => previewMarkOf(name) !== undefined)
    .map(bareName)
}

/** Without an image's registry, tag and digest. */
function bareName(name: string): string {
  return name.replace(/^.*\//, '').replace(/[:@].*/, '')
}

/** Removes the volume records, pushed images and certificates of previews that are gone. */
export function removeLeftovers(tx: StoreTx, routes: ServiceRoutes): void {
  const isLeftover = leftoverTest(tx)
  for (const volume of tx.list('volume')) if (isLeftover(volumeName(volume))) tx.remove('volume', volume.id)
  const images = imagesOf(tx).filter(({ repository }) => isLeftover(repository))
  for (const reference of new Set(images.map(({ repository, tag }) => `${repository}:${tag}`)))
    removeImage(tx, reference, true)
  removeCertificates(tx, routes)
}

/** One that is older than the preview, or whose host has a route, is another's. */
function removeCertificates(tx: StoreTx, routes: ServiceRoutes): void {
  const removed = PREVIEW.list(tx).filter(({ value }) => value.isRemoved)
  if (removed.length === 0) return
  const served = new Set(routes.allServed(tx.list('service'), tx.cluster()).map(({ host }) => host))
  for (const { id, meta, certificate } of tx.list('secret')) {
    if (certificate === undefined || served.has(certificate.host)) continue
    // An object has no time until it is committed.
    const createdAtMs = meta?.createdAtMs || Infinity
    const isOwn = removed.some(
      ({ value }) => value.hosts.includes(certificate.host) && createdAtMs >= value.createdAtMs,
    )
    if (isOwn) tx.remove('secret', id)
  }
}
