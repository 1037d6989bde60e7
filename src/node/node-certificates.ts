import type { TlsInfo } from '../api/generated/objects.ts'
import { Backoff } from '../base/async/backoff.ts'
import type { Clock } from '../base/clock.ts'
import { messageOf, ShoalError } from '../base/errors.ts'
import { MEMBER_RECOVERY_HINT } from '../base/manager-recovery-hint.ts'
import type { Logger } from '../base/logger.ts'
import type { Random } from '../base/random.ts'
import type { RpcClient, RpcDialer } from '../base/rpc.ts'
import { TaskGroup } from '../base/async/task-group.ts'
import { keyDigest } from '../ca/authority.ts'
import { requestCertificate, type IssuedCertificate } from '../ca/ca-client.ts'
import { readNodeCertificate, type NodeCertificate } from '../ca/node-certificate.ts'
import { renewalAtMs } from '../ca/renewal-time.ts'
import { nodeTlsInfo } from '../ca/tls-info.ts'
import type { CertificateFiles, StoredCertificates } from '../platform/certificates/certificate-files.ts'
import {
  fixedCredentials,
  RenewableCredentials,
  type CredentialsSource,
  type TlsCredentials,
} from '../platform/rpc/credentials-source.ts'

const RENEWAL_RETRY_MS = 10_000
/** Interval for checking the validity, because the clock may be set. */
const RENEWAL_CHECK_MAX_MS = 60_000

/** Backoff for requesting a certificate from a new root. */
const FOLLOW_BACKOFF = { baseMs: 500, maxMs: 10_000 }

/** A node's certificate, its key, and its trusted roots, all PEM. */
export interface NodeCredentials {
  readonly certPem: string
  readonly keyPem: string
  readonly rootCertPem: string
}

export interface NodeCertificatesParts {
  readonly files: CertificateFiles
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** Dials managers with these credentials. */
  readonly createDialer: (credentials: CredentialsSource) => RpcDialer
  /** Known managers, in the order in which a renewal tries them. */
  readonly managers: () => readonly string[]
  /**
   * Called when a manager's certificate came with the cluster's unlock key, '' without autolock. The certificate is
   * written after it returns.
   */
  readonly onUnlockKey: (unlockKey: string) => void
  /** This host's manager, if any. It signs this node's certificate while there is no leader. */
  readonly ownManager?: () => RpcClient | undefined
  /** Called when the certificate or the roots have changed. */
  readonly onChange?: () => void
}

/**
 * A member's certificate: stored on disk, renewed in time, and replaced when the role or the root changes. `source`
 * provides the newest one for each new connection. Changes run one at a time, so that none overwrites another.
 */
export class NodeCertificates implements AsyncDisposable {
  readonly #parts: NodeCertificatesParts
  readonly #credentials: RenewableCredentials
  readonly #group: TaskGroup
  /** Settles when the previous change has ended. */
  #lastChange: Promise<unknown> = Promise.resolve()
  /** Parsed from the current certificate. Parsing takes a good part of a millisecond, and each _ping needs it. */
  #identity: { readonly of: TlsCredentials; readonly value: NodeCertificate } | undefined
  #tlsInfo: { readonly of: TlsCredentials; readonly value: TlsInfo } | undefined
  /** Key digest of the required issuer; empty: any. */
  #wantedIssuer: Uint8Array = new Uint8Array()
  #wantedRoot = ''
  #isFollowing = false
  #problem = ''

  constructor(parts: NodeCertificatesParts, credentials: NodeCredentials) {
    this.#parts = parts
    this.#credentials = new RenewableCredentials(tlsCredentials(credentials))
    this.#group = new TaskGroup(parts.logger)
  }

  get source(): CredentialsSource {
    return this.#credentials
  }
  get rootPem(): string {
    return this.#credentials.current().rootCertsPem
  }
  /** Identity and validity from the current certificate. */
  identity(): NodeCertificate {
    const current = this.#credentials.current()
    if (this.#identity?.of !== current)
      this.#identity = { of: current, value: readNodeCertificate(this.#current().certPem) }
    return this.#identity.value
  }

  /** This node's TLSInfo. */
  get tlsInfo(): TlsInfo {
    const current = this.#credentials.current()
    if (this.#tlsInfo?.of !== current) this.#tlsInfo = { of: current, value: nodeTlsInfo(this.#current()) }
    return this.#tlsInfo.value
  }
  /** Why this node has no valid certificate, and what to do; else empty. */
  get problem(): string {
    return this.#isOutOfDate() ? this.#problem : ''
  }

  /** Writes the credentials, encrypted with the ring's current key. */
  async save(): Promise<void> {
    await this.#change(async () => this.#replace(this.#current()))
  }

  /** Starts automatic renewal. */
  start(): void {
    this.#group.run('renew the certificate', async signal => this.#renewInTime(signal))
  }

  /**
   * Requests a certificate for this node's current role, from the first manager that issues one.
   * @throws ShoalError `no-manager`, or the managers' error
   */
  async renew(signal?: AbortSignal): Promise<void> {
    await this.#change(async () => {
      const issued = await this.#request(signal)
      if (issued.identity.role === 'manager') this.#parts.onUnlockKey(issued.unlockKey)
      await this.#replace(issued)
    })
  }

  /**
   * Requests a certificate from the issuer with this key digest, in the background, until it has one. The last call
   * wins.
   */
  followIssuer(keyDigest: Uint8Array): void {
    this.#wantedIssuer = keyDigest
    if (this.#isFollowing || this.#isOfWantedIssuer()) return
    this.#isFollowing = true
    this.#group.run('get a certificate of another root', async signal => {
      try {
        await this.#untilOfWantedIssuer(signal)
      } finally {
        this.#isFollowing = false
      }
    })
  }

  /** Replaces the trusted roots in the background. Does nothing if they are unchanged. */
  trust(rootPem: string): void {
    if (rootPem === '') return
    this.#wantedRoot = rootPem
    if (rootPem === this.rootPem) return
    this.#group.run('store the new root certificate', async signal => this.#untilTrusted(rootPem, signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    await this.#lastChange
  }

  /**
   * Managers refuse connections with an expired certificate, or one of a replaced root. The request then proves the
   * node's identity by its key (D-853).
   */
  async #request(signal: AbortSignal | undefined): Promise<IssuedCertificate> {
    const { createDialer, managers, ownManager } = this.#parts
    const anonymous = createDialer(fixedCredentials({ rootCertsPem: this.rootPem }))
    const ways = managers().flatMap(address => [
      ...(this.#isExpired() ? [] : [{ address, dialer: createDialer(this.#credentials) }]),
      { address, dialer: anonymous },
    ])
    const own = this.#isOutOfDate() ? ownManager?.() : undefined
    if (own !== undefined) ways.push({ address: own.address, dialer: { dial: () => borrowed(own) } })
    let failure: unknown = new ShoalError('unavailable', 'no-manager', 'no manager is known')
    for (const { address, dialer } of ways) {
      signal?.throwIfAborted()
      try {
        const { rootPem: rootCertPem } = this
        const nowMs = this.#parts.clock.nowMs()
        return await requestCertificate({ dialer, address, rootCertPem, nowMs, held: this.#current(), signal })
      } catch (error) {
        // A refusal is more informative than an unreachable manager.
        if (!isRefusal(failure)) failure = error
      }
    }
    throw failure
  }

  /** The managers send a root only once, and the disk may be full then. */
  async #untilTrusted(rootCertPem: string, signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#parts
    const backoff = new Backoff({ ...FOLLOW_BACKOFF, random })
    while (rootCertPem === this.#wantedRoot) {
      try {
        return await this.#change(async () => this.#replace({ ...this.#current(), rootCertPem }))
      } catch (err) {
        logger.warn('cannot store the new root certificate; trying again', { err })
        await clock.sleep(backoff.next(), signal)
      }
    }
  }

  async #untilOfWantedIssuer(signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#parts
    const backoff = new Backoff({ ...FOLLOW_BACKOFF, random })
    while (!this.#isOfWantedIssuer()) {
      try {
        const asked = this.#wantedIssuer
        await this.renew(signal)
        logger.info('this node has a certificate of the new root')
        // The managers sign with their present root. If that is another one, the rotation was cancelled meanwhile.
        if (asked === this.#wantedIssuer) return
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('the managers rotate the root, and this node has no certificate of the new one yet', { err })
        await clock.sleep(backoff.next(), signal)
      }
    }
  }

  #isOfWantedIssuer(): boolean {
    return (
      this.#wantedIssuer.length === 0 ||
      Buffer.compare(keyDigest(this.tlsInfo.certIssuerPublicKey), this.#wantedIssuer) === 0
    )
  }

  #isExpired(): boolean {
    return this.#parts.clock.nowMs() > this.identity().notAfterMs
  }

  /** A certificate from a time when a clock was ahead is as useless as an expired one. */
  #isEarly(): boolean {
    return this.#parts.clock.nowMs() < this.identity().notBeforeMs
  }

  #isOutOfDate(): boolean {
    return this.#isExpired() || this.#isEarly()
  }

  async #renewInTime(signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#parts
    for (;;) {
      const current = this.#credentials.current()
      const atMs = renewalAtMs(this.identity(), random)
      while (clock.nowMs() < atMs && !this.#isEarly())
        await clock.sleep(Math.min(atMs - clock.nowMs(), RENEWAL_CHECK_MAX_MS), signal)
      // A role change has replaced the certificate, which has another renewal time.
      if (this.#credentials.current().certPem !== current.certPem) continue
      try {
        await this.renew(signal)
        logger.info('the certificate was renewed', { validUntil: new Date(this.identity().notAfterMs).toISOString() })
      } catch (err) {
        signal.throwIfAborted()
        const validUntil = new Date(this.identity().notAfterMs).toISOString()
        const fault = this.#isEarly()
          ? `is not valid before ${new Date(this.identity().notBeforeMs).toISOString()}, so a clock is or was wrong`
          : `expired at ${validUntil}`
        this.#problem =
          `the certificate of this node ${fault}, and no manager has given it a new one yet: ` +
          `${messageOf(err)}. It is tried again every ${RENEWAL_RETRY_MS / 1000} s`
        logger.warn(this.problem || 'the certificate could not be renewed; trying again', { err, validUntil })
        await clock.sleep(RENEWAL_RETRY_MS, signal)
      }
    }
  }

  async #change(work: () => Promise<void>): Promise<void> {
    const change = this.#lastChange.then(work)
    this.#lastChange = change.then(undefined, () => undefined)
    await change
  }

  async #replace(credentials: NodeCredentials): Promise<void> {
    await this.#parts.files.saveRoot(credentials.rootCertPem)
    await this.#parts.files.saveNode(credentials)
    this.#credentials.renew(tlsCredentials(credentials))
    this.#parts.onChange?.()
  }

  #current(): NodeCredentials {
    const { rootCertsPem, certPem = '', keyPem = '' } = this.#credentials.current()
    return { rootCertPem: rootCertsPem, certPem, keyPem }
  }
}

/** Used by both processes of a node at start. @throws ShoalError `certificates-missing` (failed-precondition) */
export function completeCredentials(stored: StoredCertificates | undefined, folder: string): NodeCredentials {
  if (stored?.certPem === undefined || stored.keyPem === undefined) {
    throw new ShoalError(
      'failed-precondition',
      'certificates-missing',
      `there is no certificate in ${folder}; ${MEMBER_RECOVERY_HINT}`,
    )
  }
  return { rootCertPem: stored.rootCertPem, certPem: stored.certPem, keyPem: stored.keyPem }
}

/** Converts to the transport's format. */
export function tlsCredentials({ rootCertPem, certPem, keyPem }: NodeCredentials): TlsCredentials {
  return { rootCertsPem: rootCertPem, certPem, keyPem }
}

/** A client whose disposal does not close the shared connection. */
function borrowed(client: RpcClient): RpcClient {
  return {
    address: client.address,
    unary: (method, request, options) => client.unary(method, request, options),
    stream: (method, requests, options) => client.stream(method, requests, options),
    [Symbol.asyncDispose]: async () => {},
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof ShoalError && error.kind !== 'unavailable' && error.kind !== 'deadline-exceeded'
}
