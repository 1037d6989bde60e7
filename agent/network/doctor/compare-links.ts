import type { LinkInfo, LinkOperation, Links, NeighbourInfo } from '../../kernel/links.ts'
import type { NetnsPath } from '../../kernel/netns.ts'

/** Links, addresses and forwarding entries of one network namespace. */
export interface LinkState {
  readonly links: readonly LinkInfo[]
  readonly addresses: readonly { readonly link: string; readonly cidr: string }[]
  readonly neighbours: readonly NeighbourInfo[]
}

export type LinkReader = Pick<Links, 'list' | 'addresses' | 'neighbours'>

/** A reader that asks the kernel once for each namespace. All containers of a network have a link in its sandbox. */
export function cachedLinks(links: LinkReader): LinkReader {
  const cached = <T>(read: (netns: NetnsPath) => T): typeof read => {
    const known = new Map<NetnsPath, T>()
    return netns => {
      const value = known.get(netns) ?? read(netns)
      known.set(netns, value)
      return value
    }
  }
  return {
    list: cached(netns => links.list(netns)),
    addresses: cached(netns => links.addresses(netns)),
    neighbours: cached(netns => links.neighbours(netns)),
  }
}

/**
 * Finds the link operations whose results are missing from a namespace. Neighbour entries are read only if needed,
 * since an overlay's namespace has some for every task.
 */
export function linkDifferences(
  links: LinkReader,
  netns: NetnsPath,
  operations: readonly LinkOperation[],
): readonly LinkDifference[] {
  const hasNeighbours = operations.some(({ kind }) => kind === 'add-neighbour' || kind === 'add-forwarding')
  return compareLinks(operations, {
    links: links.list(netns),
    addresses: links.addresses(netns),
    neighbours: hasNeighbours ? links.neighbours(netns) : [],
  })
}

/** An operation whose result is missing from the kernel. */
export interface LinkDifference {
  readonly operation: LinkOperation
  /** What the kernel has instead, as text for a message, such as "missing" or "down". */
  readonly found: string
}

/**
 * Compares the kernel's state with the expected result of operations. Pure. Operations without a lasting result are
 * skipped.
 */
export function compareLinks(operations: readonly LinkOperation[], state: LinkState): readonly LinkDifference[] {
  const links = new Map(state.links.map(link => [link.name, link]))
  const addresses = new Set(state.addresses.map(({ link, cidr }) => `${link} ${cidr}`))
  const neighbours = new Map(
    state.neighbours.flatMap(entry =>
      entry.ip === undefined ? [] : [[`${entry.link} ${entry.ip}`, entry.mac] as const],
    ),
  )
  const keyOf = (entry: Pick<NeighbourInfo, 'link' | 'mac' | 'host'>): string =>
    `${entry.link} ${entry.mac} ${entry.host === undefined ? 'bridge' : 'tunnel'}`
  const forwarding = new Map(
    state.neighbours.filter(({ ip }) => ip === undefined).map(entry => [keyOf(entry), entry.host]),
  )
  const differenceOf = (operation: LinkOperation): string | undefined => {
    switch (operation.kind) {
      case 'set-link':
        return compareLink(operation, links, state.links)
      case 'add-vxlan':
        return compareTunnel(operation, links.get(operation.name))
      case 'add-address': {
        // Link-local addresses are not in the list.
        const isThere = operation.cidr.startsWith('fe80:') || addresses.has(`${operation.link} ${operation.cidr}`)
        return isThere ? undefined : 'missing'
      }
      case 'add-neighbour': {
        const mac = neighbours.get(`${operation.link} ${operation.ip}`)
        return mac === operation.mac ? undefined : (mac ?? 'missing')
      }
      case 'add-forwarding': {
        const host = forwarding.get(keyOf(operation))
        if (!forwarding.has(keyOf(operation))) return 'missing'
        return host === operation.host ? undefined : host
      }
      default:
        return undefined
    }
  }
  return operations.flatMap(operation => {
    const found = differenceOf(operation)
    return found === undefined ? [] : [{ operation, found }]
  })
}

function compareLink(
  wanted: Extract<LinkOperation, { readonly kind: 'set-link' }>,
  byName: ReadonlyMap<string, LinkInfo>,
  all: readonly LinkInfo[],
): string | undefined {
  const link = byName.get(wanted.name)
  if (link === undefined) return 'missing'
  if (wanted.up === true && !link.up) return 'down'
  if (wanted.master !== undefined && all.find(({ index }) => index === link.master)?.name !== wanted.master)
    return `not a port of ${wanted.master}`
  if (wanted.mac !== undefined && link.mac !== wanted.mac) return `at ${link.mac} instead of ${wanted.mac}`
  return undefined
}

function compareTunnel(
  wanted: Extract<LinkOperation, { readonly kind: 'add-vxlan' }>,
  link: LinkInfo | undefined,
): string | undefined {
  if (link === undefined) return 'missing'
  if (link.tunnel?.vni !== wanted.vni || link.tunnel.port !== wanted.port)
    return `a tunnel with id ${link.tunnel?.vni} on port ${link.tunnel?.port}`
  return link.mtu === wanted.mtu ? undefined : `set to packets of ${link.mtu} bytes instead of ${wanted.mtu}`
}
