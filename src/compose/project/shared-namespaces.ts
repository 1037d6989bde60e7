import { ownerIn } from '../../api/swarm/host/sidecars.ts'
import type { ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'

/** By key: what a sidecar shares with its owner. */
const NAMESPACES = { network_mode: 'network', pid: 'processes', ipc: 'shared memory' } as const
type NamespaceKey = keyof typeof NAMESPACES

export interface SharedNamespace {
  readonly key: NamespaceKey
  readonly owner: string
  /** As in "the network of vpn". */
  readonly text: string
}

/** The namespaces that the service joins by `service:NAME`. */
export function sharedNamespacesOf(service: ServiceModel): readonly SharedNamespace[] {
  return (Object.keys(NAMESPACES) as NamespaceKey[]).flatMap(key => {
    const owner = ownerIn(service[key])
    return owner === undefined ? [] : { key, owner, text: `the ${NAMESPACES[key]} of ${owner}` }
  })
}

export function hasSidecars({ services }: StackModel, name: string): boolean {
  return Object.values(services).some(service => sharedNamespacesOf(service).some(({ owner }) => owner === name))
}

/** Changes the network, PID and IPC modes that the service has. */
export function mapNamespaceModes(
  service: ServiceModel,
  change: (mode: string, key: NamespaceKey) => string,
): ServiceModel {
  const modes = (Object.keys(NAMESPACES) as NamespaceKey[]).flatMap(key => {
    const mode = service[key]
    return mode ? [[key, change(mode, key)] as const] : []
  })
  return { ...service, ...Object.fromEntries(modes) }
}
