/** Decides which versions' assets a node keeps, and which of their files the ingress answers itself. */
import type { NetworkEndpoint } from '../../../../api/generated/dispatcher.ts'
import { NODE_BYTES_MAX, NODE_ENTRIES_MAX, type AssetFile, type AssetVersion, type KeptVersion } from './asset-store.ts'

/** A service whose assets are kept. */
export interface AssetService {
  readonly keepMs: number
  readonly endpoints: readonly NetworkEndpoint[]
  /** Its only task is being replaced. */
  readonly isHeld: boolean
}

/** Notes which versions have lost their last task, and drops those of removed services and those that have expired. */
export function retain(
  kept: readonly KeptVersion[],
  services: ReadonlyMap<string, AssetService>,
  nowMs: number,
): readonly KeptVersion[] {
  return kept.flatMap(({ serviceId, id, retiredAtMs = nowMs }) => {
    const service = services.get(serviceId)
    if (service === undefined) return []
    if (service.endpoints.some(({ assets }) => assets === id)) return [{ serviceId, id }]
    // A clock that was set back must not prolong the time.
    const retired = { serviceId, id, retiredAtMs: Math.min(retiredAtMs, nowMs) }
    return expiryOf(retired, service) > nowMs ? [retired] : []
  })
}

export function expiryOf({ retiredAtMs = Infinity }: KeptVersion, { keepMs }: Pick<AssetService, 'keepMs'>): number {
  return retiredAtMs + keepMs
}

/**
 * Keeps the versions that fit into a node's limits: first those with tasks, then each service's last one, then the one
 * before. So a service that is deployed often cannot push out the last version of another.
 */
export function withinLimits(
  kept: readonly KeptVersion[],
  versionOf: (id: string) => AssetVersion | undefined,
  limits = { bytes: NODE_BYTES_MAX, entries: NODE_ENTRIES_MAX },
): readonly KeptVersion[] {
  const counts = new Map<string, number>()
  const ranked = kept
    .toSorted((a, b) => (b.retiredAtMs ?? 0) - (a.retiredAtMs ?? 0))
    .map(each => {
      if (each.retiredAtMs === undefined) return { each, rank: 0 }
      counts.set(each.serviceId, (counts.get(each.serviceId) ?? 0) + 1)
      return { each, rank: counts.get(each.serviceId) ?? 0 }
    })
    .sort((a, b) => a.rank - b.rank)
  const [stored, fitting] = [new Set<string>(), new Set<KeptVersion>()]
  let { bytes, entries } = limits
  for (const { each } of ranked) {
    const { files = [], withheld = [] } = versionOf(each.id) ?? {}
    const added = new Map(files.filter(({ digest }) => !stored.has(digest)).map(file => [file.digest, file.bytes]))
    const cost = [...added.values()].reduce((sum, size) => sum + size, 0)
    if (cost > bytes || files.length + withheld.length > entries) continue
    bytes -= cost
    entries -= files.length + withheld.length
    for (const digest of added.keys()) stored.add(digest)
    fitting.add(each)
  }
  return kept.filter(each => fitting.has(each))
}

/**
 * The versions of the tasks that may get a request now or in a moment; '' for a task whose assets are unknown. Tasks
 * count from before their first request until after their last, so the order of the proxy's changes does not matter.
 */
export function presentVersions({ endpoints, isHeld }: AssetService): readonly string[] {
  const reachable = endpoints.filter(({ lost }) => lost !== true)
  const ids = reachable.flatMap(({ assets, ready }) => assets ?? (ready ? '' : []))
  return ids.length === 0 && isHeld ? [''] : [...new Set(ids)].sort()
}

/**
 * The kept files that one of the present versions lacks. The tasks serve all others, and those that they now withhold.
 * @param kept oldest first
 */
export function filesToAnswer(
  kept: readonly AssetVersion[],
  present: readonly (AssetVersion | undefined)[],
): readonly AssetFile[] {
  const keyOf = ({ port, path }: AssetFile): string => `${port}${path}`
  const owned = present.map(version => new Set(version?.files.map(keyOf)))
  const withheld = new Set(present.flatMap(version => version?.withheld ?? []))
  const all = new Map(kept.flatMap(({ files }) => files.map(file => [keyOf(file), file] as const)))
  return [...all].flatMap(([key, file]) =>
    owned.every(keys => keys.has(key)) || withheld.has(key.slice(key.lastIndexOf('/') + 1)) ? [] : file,
  )
}
