import type { StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind, type Stored } from '../../../../manager/store/resource-kind.ts'
import type { Preview } from '../../../api/generated/previews.ts'
import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { previewIdOf } from '../../../api/swarm/labels/preview.ts'

/** Maximum number of host names recorded per preview. Certificates of further hosts stay until they expire. */
const HOST_NAMES_PER_PREVIEW_MAX = 100

/** The stored record of a preview, keyed by the preview's id. */
export const PREVIEW_RECORD = resourceKind({
  type: 'preview',
  message: 'Preview',
  countMax: 2_000,
  bytesMax: 32 * 1024,
})

export function livePreviews(view: StoreView): readonly Stored<Preview>[] {
  return PREVIEW_RECORD.list(view).filter(({ value }) => !value.isRemoved)
}

/** Finds the live preview with this stack name. Case is ignored, as in the names of the stack's objects. */
export function previewOfStack(view: StoreView, stack: string): Stored<Preview> | undefined {
  return livePreviews(view).find(({ value }) => value.stack.toLowerCase() === stack.toLowerCase())
}

/** All host names that a preview's services use now or have used before. */
export function hostsOfPreview(
  view: StoreView,
  { name: id, value }: Stored<Preview>,
  routes = new ServiceRoutes(),
): readonly string[] {
  const services = view.list('service').filter(({ spec }) => previewIdOf(spec?.annotations?.labels) === id)
  const present = services.flatMap(service => routes.of(service)).map(({ host }) => host)
  return [...new Set([...value.hosts, ...present])].slice(0, HOST_NAMES_PER_PREVIEW_MAX)
}
