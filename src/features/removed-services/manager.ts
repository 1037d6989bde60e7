import type { ManagerFeature } from '../../../manager/feature/feature.ts'
import { MANAGER_READ, unaryRpc } from '../../../manager/feature/rpc.ts'
import type { StoreTx, StoreView } from '../../../manager/store/object-store.ts'
import { resourceKind } from '../../../manager/store/resource-kind.ts'
import { nameOf, stackObjects } from '../../../manager/store/stack-objects.ts'
import { REMOVALS_RPC } from '../../api/generated/methods.ts'
import type { Service } from '../../api/generated/objects.ts'
import type { RemovedServices } from '../../api/generated/removed-services.ts'
import { orReason } from '../../api/swarm/labels/label-values.ts'
import { previewIdOf } from '../../api/swarm/labels/preview.ts'
import { isComposeService, stackOf } from '../../api/swarm/stack.ts'
import { dataMountsOf, pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import { HOST_LABEL } from './model.ts'

/** Beyond this, the stack whose services were removed longest ago is forgotten. */
const REMEMBERED_STACKS_MAX = 1_000

const RECORD = resourceKind({
  type: 'removed-services',
  message: 'RemovedServices',
  countMax: REMEMBERED_STACKS_MAX,
  bytesMax: 64 * 1024,
})

export const REMOVED_SERVICES: ManagerFeature = {
  name: 'removed-services',
  kinds: [RECORD],
  onServiceRemove: (tx, service) => remember(tx, service, service.spec?.annotations?.labels[HOST_LABEL]),
  // `stack rm` gives host names up, or the next stack of that name would be published unasked. The files stay.
  onStackRemove: (tx, stack) => {
    for (const service of stackObjects(tx, stack).services) remember(tx, service, undefined)
  },
  rpcs: ({ store }) => [
    unaryRpc(REMOVALS_RPC.get, MANAGER_READ, ({ stack }) => removedServicesOf(store.view(), stack)),
  ],
}

export function removedServicesOf(view: StoreView, stack: string): RemovedServices {
  return RECORD.get(view, stack)?.value ?? { hosts: {}, pathNodes: {} }
}

function remember(tx: StoreTx, service: Service, host: string | undefined): void {
  const { annotations, task } = service.spec ?? {}
  const stack = stackOf(annotations)
  if (stack === undefined || !isComposeService(annotations) || previewIdOf(annotations?.labels) !== undefined) return
  const known = removedServicesOf(tx, stack)
  const constraints = task?.placement?.constraints ?? []
  // On the only node, `shoal up` pins by id.
  const byId = tx.list('node').find(({ id }) => constraints.includes(`node.id==${id}`))
  const [node = byId?.description?.hostname] = pinnedHosts(constraints)
  const paths = dataMountsOf(task?.container).flatMap(({ type, source }) => (type === 'bind' ? source : []))
  save(tx, stack, {
    ...known,
    hosts: withValue(known.hosts, [nameOf(service)], host),
    pathNodes: node === undefined ? known.pathNodes : withValue(known.pathNodes, paths, node),
  })
}

function save(tx: StoreTx, stack: string, record: RemovedServices): void {
  const exists = RECORD.get(tx, stack) !== undefined
  if (Object.keys({ ...record.hosts, ...record.pathNodes }).length === 0)
    return exists ? RECORD.remove(tx, stack) : undefined
  const all = exists ? [] : tx.resourcesOfType(RECORD.type)
  const [oldest] = all.toSorted((a, b) => (a.meta?.updatedAtMs ?? 0) - (b.meta?.updatedAtMs ?? 0))
  if (oldest !== undefined && all.length >= REMEMBERED_STACKS_MAX) RECORD.remove(tx, oldest.name)
  // A removal must succeed even if the record is too large, or a manager is too old to store it.
  orReason(() => RECORD.put(tx, stack, record))
}

/** Sets the keys to the value, or deletes them. */
function withValue(
  map: Readonly<Record<string, string>>,
  keys: readonly string[],
  value: string | undefined,
): Readonly<Record<string, string>> {
  const others = Object.entries(map).filter(([key]) => !keys.includes(key))
  return Object.fromEntries([...others, ...(value === undefined ? [] : keys.map(key => [key, value] as const))])
}
