import { CA_RPC } from '../api/generated/methods.ts'
import { CAPABILITY } from '../api/swarm/capability.ts'
import type { NodeAvailability } from '../api/generated/specs.ts'
import type { Clock } from '../base/clock.ts'
import { ShoalError } from '../base/errors.ts'
import type { RpcDialer } from '../base/rpc.ts'
import { createCertificateRequest, type KeyAndRequest } from './certificate-request.ts'
import { proveKeyPossession } from './key-possession.ts'
import { parseJoinToken, verifyRootDigest } from './join-token.ts'
import { verifyNodeCertificate, type NodeCertificate } from './node-certificate.ts'

/** Attempts to fetch the root, and the pause between two. */
const FETCH_TRIES = 5
const FETCH_PAUSE_MS = 2_000
/** Issuing waits for a Raft commit, and perhaps for an election. */
const ISSUE_TIMEOUT_MS = 20_000

/** A certificate with its key and the trusted roots. */
export interface IssuedCertificate {
  readonly identity: NodeCertificate
  readonly certPem: string
  readonly keyPem: string
  readonly rootCertPem: string
  /** The cluster's unlock key, for managers of a cluster with autolock; else empty. */
  readonly unlockKey: string
}

/**
 * Fetches the root CA from a manager that is not trusted yet, and checks it against the token's digest.
 * @param dialer must not verify the server (createInsecureDialer)
 * @throws ShoalError `invalid-join-token`, `remote-ca-mismatch`, or the error of the last attempt
 */
export async function fetchRootCa(options: {
  readonly dialer: RpcDialer
  readonly address: string
  readonly token: string
  readonly clock: Clock
  readonly signal?: AbortSignal
}): Promise<string> {
  const token = parseJoinToken(options.token)
  for (let tries = 1; ; tries++) {
    try {
      const rootCertPem = await getRootCa(options)
      verifyRootDigest(rootCertPem, token)
      return rootCertPem
    } catch (error) {
      options.signal?.throwIfAborted()
      if (tries >= FETCH_TRIES || !isWorthAnotherTry(error)) throw error
    }
    await options.clock.sleep(FETCH_PAUSE_MS, options.signal)
  }
}

/**
 * Requests a certificate for a new key. To join: `token` and a dialer that trusts the fetched root. To renew: no token,
 * and a dialer with the current certificate, or `held`.
 * @throws ShoalError `join-token-needed` (unauthenticated) "A valid join token is necessary to join this cluster", or
 * the manager's error
 */
export async function requestCertificate(options: {
  readonly dialer: RpcDialer
  readonly address: string
  readonly rootCertPem: string
  readonly nowMs: number
  readonly token?: string
  /**
   * The node's current certificate, for a renewal: proves its identity even if it has expired and no TLS connection is
   * possible.
   */
  readonly held?: { readonly certPem: string; readonly keyPem: string }
  readonly availability?: NodeAvailability
  /** The key and request, the same for each retry: managers then recognize a node that missed their response. */
  readonly asked?: KeyAndRequest
  readonly signal?: AbortSignal
}): Promise<IssuedCertificate> {
  const { csrPem, keyPem } = options.asked ?? createCertificateRequest()
  await using client = options.dialer.dial(options.address)
  const request = {
    csrPem: new TextEncoder().encode(csrPem),
    token: options.token ?? '',
    capability: CAPABILITY,
    availability: options.availability ?? ('active' as const),
    ...(options.held === undefined ? {} : { held: proveKeyPossession(options.held, csrPem) }),
  }
  const response = await client.unary(CA_RPC.issueCertificate, request, {
    timeoutMs: ISSUE_TIMEOUT_MS,
    signal: options.signal,
  })
  const certPem = new TextDecoder().decode(response.certPem)
  const given = new TextDecoder().decode(response.rootCaCertPem)
  // The connection is verified, so a root that the manager adds during a rotation can be trusted.
  const rootCertPem = given === '' ? options.rootCertPem : given
  return {
    identity: verifyNodeCertificate(certPem, rootCertPem, options.nowMs),
    certPem,
    keyPem,
    rootCertPem,
    unlockKey: response.unlockKey,
  }
}

async function getRootCa({
  dialer,
  address,
  signal,
}: {
  readonly dialer: RpcDialer
  readonly address: string
  readonly signal?: AbortSignal
}): Promise<string> {
  await using client = dialer.dial(address)
  const response = await client.unary(CA_RPC.getRootCa, {}, { signal })
  return new TextDecoder().decode(response.certPem)
}

function isWorthAnotherTry(error: unknown): boolean {
  return error instanceof ShoalError && (error.kind === 'unavailable' || error.kind === 'deadline-exceeded')
}
