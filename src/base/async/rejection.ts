import { ShoalError, type ErrorKind } from '../errors.ts'

const REFUSALS: readonly ErrorKind[] = ['permission-denied', 'unauthenticated', 'failed-precondition']
/** A failed TLS handshake has no code of its own: grpc-js passes on only OpenSSL's text. */
const TLS_REJECTION = /certificate/i

/**
 * Whether the peer is reachable, but refuses this node or has the wrong identity. Unlike an outage this rarely resolves
 * itself, so it is retried at long intervals.
 */
export function isRejection(error: unknown): boolean {
  if (!(error instanceof ShoalError)) return false
  return REFUSALS.includes(error.kind) || (error.code === 'rpc-not-connected' && TLS_REJECTION.test(error.message))
}

export const REJECTED_BACKOFF = { baseMs: 100, maxMs: 15_000 }
