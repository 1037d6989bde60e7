/** Lifetime of a WireGuard session without a new handshake. Keepalives renew it earlier. */
const SESSION_MS = 180_000

/** A key of this host that a peer can be reached with. */
export interface PeerKey {
  readonly generation: number
  /** 0: never. */
  readonly lastHandshakeMs: number
}

export function hasLiveSession(key: PeerKey, nowMs: number): boolean {
  return nowMs - key.lastHandshakeMs < SESSION_MS
}

/**
 * Chooses the key generation for sending to a peer: the newest one with a live session in both directions. Without any,
 * the current generation stays, or the newest that both hosts have.
 */
export function chooseGeneration(
  keys: readonly PeerKey[],
  current: number | undefined,
  nowMs: number,
): number | undefined {
  const newest = (some: readonly PeerKey[]): number | undefined =>
    some.length === 0 ? undefined : Math.max(...some.map(key => key.generation))
  return (
    newest(keys.filter(key => hasLiveSession(key, nowMs))) ??
    (keys.some(key => key.generation === current) ? current : newest(keys))
  )
}
