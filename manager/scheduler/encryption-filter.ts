import { versionNeeded } from '../../src/api/swarm/capability.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'
import { onNodes, type Filter } from './filter.ts'

/** Excludes nodes without encryption keys for tasks on encrypted networks. */
export function encryptionFilter(task: Task, view: StoreView): Filter | undefined {
  const isEncrypted = task.networks.some(({ networkId }) => {
    const network = view.get('network', networkId)
    return 'encrypted' in (network?.state?.options ?? network?.spec?.driver?.options ?? {})
  })
  if (!isEncrypted) return undefined
  return {
    name: 'encryption',
    isFit: ({ node }) => canEncrypt(node),
    explain: onNodes('no encryption of networks on'),
    lacks: ({ node }) => [{ reason: `it cannot encrypt networks: ${whyNot(node)}` }],
  }
}

function canEncrypt({ description }: Node): boolean {
  return (description?.encryption?.keys.length ?? 0) > 0
}
function whyNot({ description }: Node): string {
  return description?.encryption?.problem || `it needs ${versionNeeded('encrypted-networks')}`
}
