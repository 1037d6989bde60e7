/** Whether the ingress network is to be encrypted, and which nodes hold that up. */
import type { Network, Node } from '../../src/api/generated/objects.ts'
import { supports } from '../../src/api/swarm/capability.ts'
import { ENCRYPTED_NETWORKS } from '../../src/api/swarm/defaults.ts'
import type { StoreView } from './object-store.ts'

export function wantsEncryption(view: StoreView): boolean {
  return view.cluster()?.spec?.annotations?.labels[ENCRYPTED_NETWORKS] === 'true'
}

export function canEncrypt(node: Node): boolean {
  return supports(node, 'ingress-changes') && (node.description?.encryption?.keys.length ?? 0) > 0
}

/**
 * The nodes that delay encryption: before it starts, those that cannot encrypt; then those that have not completed the
 * current step. Down nodes count too, since their containers may still serve.
 */
export function awaitedNodes(view: StoreView, { id, state }: Network): readonly Node[] {
  if (state?.encryptionStep === undefined) return view.list('node').filter(node => !canEncrypt(node))
  return view
    .nodesOnNetwork(id)
    .filter(({ description }) => description?.encryption?.completedStep !== state.encryptionStep)
}
