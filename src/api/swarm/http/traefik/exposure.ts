import type { Labels } from '../../labels/label-values.ts'
import type { Cluster } from '../../../generated/objects.ts'
import type { ClusterSpec } from '../../../generated/specs.ts'
import { badValue } from '../http-values.ts'
import { HTTP_INGRESS } from '../ingress-settings.ts'
import { isRoutedByDefault } from '../read-http-routes.ts'

/** Cluster label, Traefik's `exposedByDefault`: whether routers of services without `traefik.enable` are served. */
export const EXPOSED_BY_DEFAULT = 'shoal.http.exposed-by-default'

type ClusterWithSpec = Pick<Cluster, 'spec'> | undefined

/**
 * Whether routers without `traefik.enable` are served. If EXPOSED_BY_DEFAULT is unset, this is true while the ingress
 * is on: only Shoal 0.1.0 leaves that state, and it served such routers.
 */
export function isExposedByDefault(cluster: ClusterWithSpec): boolean {
  const labels = cluster?.spec?.annotations?.labels ?? {}
  return (labels[EXPOSED_BY_DEFAULT] || labels[HTTP_INGRESS]) === 'true'
}

/**
 * Keeps the current EXPOSED_BY_DEFAULT setting across a cluster update: adds the label to the new spec if its absence
 * would change the setting.
 * @param before undefined for a new cluster
 * @throws ShoalError `invalid-spec`
 */
export function keepExposure(before: ClusterWithSpec, spec: ClusterSpec): ClusterSpec {
  const { annotations = { name: '', labels: {} } } = spec
  const value = annotations.labels[EXPOSED_BY_DEFAULT] ?? ''
  if (!['', 'true', 'false'].includes(value)) throw badValue({ name: EXPOSED_BY_DEFAULT, value }, 'true or false')
  const wasExposed = isExposedByDefault(before)
  if (value !== '' || isExposedByDefault({ spec }) === wasExposed) return spec
  const labels = { ...annotations.labels, [EXPOSED_BY_DEFAULT]: String(wasExposed) }
  return { ...spec, annotations: { ...annotations, labels } }
}

/** Whether the cluster does not serve the routers in these labels, because `traefik.enable` is missing. */
export function isHidden(labels: Labels, cluster: ClusterWithSpec): boolean {
  return !isExposedByDefault(cluster) && isRoutedByDefault(labels)
}

/** A warning about routers without `traefik.enable`, whether or not they are served; otherwise undefined. */
export function exposureNote(
  labels: Labels,
  cluster: ClusterWithSpec,
): { readonly message: string; readonly remedy: string } | undefined {
  if (!isRoutedByDefault(labels)) return undefined
  const remedy = 'add traefik.enable=true to serve them, or traefik.enable=false to keep them private'
  return isExposedByDefault(cluster)
    ? {
        message: 'its routers are served to everybody, although the label traefik.enable is missing',
        remedy: `${remedy}; "shoal swarm update --http-exposed-by-default false" keeps all such routers private`,
      }
    : { message: 'its routers are not served, because the label traefik.enable is missing', remedy }
}
