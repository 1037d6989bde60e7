import { isDeepStrictEqual } from 'node:util'
import type { SessionMessage, WeightedPeer } from '../../src/api/generated/dispatcher.ts'
import type { RootCa } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'
import type { NodeSession } from './node-session.ts'

export interface SessionMessageParts {
  /** Managers that agents can connect to, now. */
  readonly managers: () => readonly WeightedPeer[]
  /** Digest of the key that must have signed a node's certificate; empty or absent: any key will do. */
  readonly issuerFor?: (nodeId: string) => Uint8Array
}

/** The present state of a session for its agent: its node object, the managers and the trusted roots. */
export function sessionMessage(
  { managers, issuerFor }: SessionMessageParts,
  view: StoreView,
  session: NodeSession,
): SessionMessage {
  const node = view.get('node', session.nodeId)
  const message = {
    sessionId: session.id,
    managers: managers(),
    rootCaCertPem: trustedRoots(view.cluster()?.rootCa),
    issuerKeyDigest: issuerFor?.(session.nodeId) ?? new Uint8Array(),
    disconnect: session.isDisconnecting,
  }
  return node === undefined ? message : { ...message, node }
}

/** Whether to send the message. The node's status and description do not count: they come from the agent itself. */
export function isSessionChanged(sent: SessionMessage, message: SessionMessage): boolean {
  const facts = ({ node, managers, rootCaCertPem, issuerKeyDigest, disconnect }: SessionMessage): unknown => [
    node?.spec,
    node?.role,
    managers,
    rootCaCertPem,
    issuerKeyDigest,
    disconnect,
  ]
  return !isDeepStrictEqual(facts(sent), facts(message))
}

/** Both roots while the root is rotated. */
function trustedRoots(rootCa: RootCa | undefined): Uint8Array {
  return Buffer.concat([rootCa?.certPem ?? new Uint8Array(), rootCa?.rotation?.certPem ?? new Uint8Array()])
}
