import type { OverlayEndpoint, OverlayNode, OverlayService, OverlayTable } from './overlay.ts'

/** Entries that were removed since the table of revision `since`. */
export interface OverlayChanges {
  readonly since: number
  /** Task ids. */
  readonly goneEndpoints: readonly string[]
  readonly goneNodes: readonly string[]
  readonly goneServices: readonly string[]
}

/** A table with `changes` has only the endpoints, nodes and services that are new or changed. */
export type ChangedTable<T extends OverlayTable = OverlayTable> = T & { readonly changes: OverlayChanges }

const KEYS = {
  endpoints: (endpoint: OverlayEndpoint) => endpoint.taskId,
  nodes: (node: OverlayNode) => node.nodeId,
  services: (service: OverlayService) => service.serviceId,
}

/**
 * Reduces both tables to the endpoints, nodes and services that differ. Costs one comparison for each object that the
 * tables share; later steps then handle only the difference.
 */
export function differingParts<T extends OverlayTable>(from: T, to: T): { readonly from: T; readonly to: T } {
  const endpoints = difference(from.endpoints, to.endpoints, KEYS.endpoints)
  const nodes = difference(from.nodes, to.nodes, KEYS.nodes)
  const services = difference(from.services, to.services, KEYS.services)
  return {
    from: { ...from, endpoints: endpoints.before, nodes: nodes.before, services: services.before },
    to: { ...to, endpoints: endpoints.after, nodes: nodes.after, services: services.after },
  }
}

/** @param parts result of differingParts() */
export function tableChanges<T extends OverlayTable>(parts: { readonly from: T; readonly to: T }): ChangedTable<T> {
  const { from, to } = parts
  return {
    ...to,
    changes: {
      since: from.revision,
      goneEndpoints: removedKeys(from.endpoints, to.endpoints, KEYS.endpoints),
      goneNodes: removedKeys(from.nodes, to.nodes, KEYS.nodes),
      goneServices: removedKeys(from.services, to.services, KEYS.services),
    },
  }
}

/** Applies changes to a table. The result shares unchanged entries with `from`. */
export function withChanges<T extends OverlayTable>(from: T, changed: ChangedTable<T>): T {
  const { changes, ...rest } = changed
  return {
    ...(rest as unknown as T),
    endpoints: merged(from.endpoints, changed.endpoints, changes.goneEndpoints, KEYS.endpoints),
    nodes: merged(from.nodes, changed.nodes, changes.goneNodes, KEYS.nodes),
    services: merged(from.services, changed.services, changes.goneServices, KEYS.services),
  }
}

function difference<I>(
  from: readonly I[],
  to: readonly I[],
  keyOf: (item: I) => string,
): { readonly before: readonly I[]; readonly after: readonly I[] } {
  if (from === to) return { before: [], after: [] }
  // Lists are usually in order of key, so one pass leaves only the changed items. Another order is merely slower.
  const before = new Map<string, I>()
  const unmatched: I[] = []
  let at = 0
  for (const item of to) {
    for (let old = from[at]; old !== undefined && old !== item && keyOf(old) < keyOf(item); old = from[++at])
      before.set(keyOf(old), old)
    if (from[at] === item) at++
    else unmatched.push(item)
  }
  for (const old of from.slice(at)) before.set(keyOf(old), old)
  const after = unmatched.filter(item => {
    const old = before.get(keyOf(item))
    if (old === undefined || !isSame(old, item)) return true
    before.delete(keyOf(item))
    return false
  })
  return { before: [...before.values()], after }
}

function removedKeys<I>(from: readonly I[], to: readonly I[], keyOf: (item: I) => string): readonly string[] {
  const remainingKeys = new Set(to.map(keyOf))
  return from.map(keyOf).filter(key => !remainingKeys.has(key))
}

function merged<I>(
  from: readonly I[],
  changed: readonly I[],
  goneKeys: readonly string[],
  keyOf: (item: I) => string,
): readonly I[] {
  if (changed.length === 0 && goneKeys.length === 0) return from
  const next = new Map(changed.map(item => [keyOf(item), item]))
  const removed = new Set(goneKeys)
  const kept: I[] = []
  for (const item of from) {
    const key = keyOf(item)
    const replacement = next.get(key)
    if (replacement !== undefined) next.delete(key)
    if (!removed.has(key)) kept.push(replacement ?? item)
  }
  return next.size === 0 ? kept : [...kept, ...next.values()].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))
}

/** Deep equality of plain data. */
function isSame(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  const [a, b] = [one as Readonly<Record<string, unknown>>, other as Readonly<Record<string, unknown>>]
  for (const key in a) if (!isSame(a[key], b[key])) return false
  for (const key in b) if (!(key in a)) return false
  return true
}
