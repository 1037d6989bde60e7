import { messageOf } from '../../../../base/errors.ts'
import type { IngressState } from './ingress-state.ts'
import { routeGroups, type RouteGroup } from './route-groups.ts'
import { SharedParts, shortDigest } from './shared-parts.ts'

/** A file's name has at most 255 bytes, and so may a host's. */
const HOST_IN_FILE_MAX = 200
const SUFFIXES = { certificates: '.pem', challenges: '+challenge.pem' }

export type CertificateKind = keyof typeof SUFFIXES

/** A route or certificate: what can be left out of a configuration alone. */
export interface ProxyPart {
  /** Changes with all that the part puts into the files, but for the addresses of tasks. */
  readonly id: string
  /** First lines of the sections that it brings. */
  readonly sections: readonly string[]
  readonly file?: string
}

export type RefusalOf = (partId: string) => string | undefined
type Render = (group: RouteGroup, state: IngressState, parts: SharedParts) => readonly string[]

export interface Admitted {
  /** Without the certificates that are left out. */
  readonly state: IngressState
  readonly routes: readonly { readonly group: RouteGroup; readonly isOpen: boolean }[]
  readonly parts: readonly ProxyPart[]
  readonly faults: readonly string[]
}

/**
 * Decides what enters a configuration. What protects a service must not be left out, so a route whose rules cannot be
 * made or are refused is closed as a whole.
 */
export function admit(state: IngressState, render: Render, refusalOf: RefusalOf): Admitted {
  const parts: ProxyPart[] = []
  const faults = [...state.faults]
  const reasonFor = (makePart: () => ProxyPart): string | undefined => {
    try {
      const part = makePart()
      parts.push(part)
      return refusalOf(part.id)
    } catch (error) {
      return messageOf(error)
    }
  }
  const routes = withOwnNames(routeGroups(state.backends)).map(group => {
    const reason = reasonFor(() => routePart(group, state, render))
    if (reason !== undefined) faults.push(`${group.serviceName}: ${group.key} is closed: ${reason}`)
    return { group, isOpen: reason === undefined }
  })
  const admitted = (kind: CertificateKind, lack: string): ReadonlyMap<string, string> =>
    new Map(
      [...state[kind]].filter(([host, pem]) => {
        const file = certificateFile(host, kind)
        const reason = reasonFor(() => ({ id: shortDigest(`${file} ${pem}`), sections: [], file }))
        if (reason !== undefined) faults.push(`${host} ${lack}: ${reason}`)
        return reason === undefined
      }),
    )
  const certificates = admitted('certificates', 'has no HTTPS, because of its certificate')
  const challenges = admitted('challenges', 'cannot answer its ACME challenge, because of its certificate')
  return { state: { ...state, certificates, challenges }, routes, parts, faults }
}

export function certificateFile(host: string, kind: CertificateKind): string {
  const isPlain = host.length <= HOST_IN_FILE_MAX && !host.startsWith('_.')
  return `${isPlain ? host.replace('*', '_') : `+${shortDigest(host)}`}${SUFFIXES[kind]}`
}

/** Renders the route apart from the others, so that it leaves nothing in their shared sections if it is closed. */
function routePart(group: RouteGroup, state: IngressState, render: Render): ProxyPart {
  const own = new SharedParts('')
  const rules = render(group, state, own)
  return {
    // The rules name lists and deciding services by digests.
    id: shortDigest(JSON.stringify([group.name, group.route, rules])),
    sections: [
      `backend ${group.name}`,
      ...[...own.deciders.keys()].map(name => `listen ${name}`),
      ...[...own.logins.keys()].map(name => `userlist ${name}`),
    ],
  }
}

/** Names have only a short digest of host and path, and closing a route would not mend two equal ones. */
function withOwnNames(groups: readonly RouteGroup[]): readonly RouteGroup[] {
  const taken = new Set<string>()
  return groups.map(group => {
    let { name } = group
    while (taken.has(name)) name += '0'
    taken.add(name)
    return name === group.name ? group : { ...group, name }
  })
}
