import type { Node } from '../src/api/generated/objects.ts'
import { delayAfter } from '../src/base/async/backoff.ts'
import type { Clock, Timer } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import { WorkQueue } from '../src/base/async/work-queue.ts'
import { authorityOf, keyDigest, signerDigest } from '../src/ca/authority.ts'
import { rootDigest } from '../src/ca/root-ca.ts'
import { followStore } from './store/follow-store.ts'
import type { ObjectStore, StoreCommit, StoreTx, StoreView } from './store/object-store.ts'

/** Nodes that are asked to renew their certificates in one batch. */
const RENEWALS_AT_ONCE = 30
/** The longest wait for a batch of nodes to renew before the next batch is asked. */
const NEXT_BATCH_MS = 3_000
const BACKOFF = { baseMs: 1_000, maxMs: 15_000 }

export interface RootRotationDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  /** Creates a join token for this root certificate; each call returns a new one. */
  readonly joinToken: (rootCertPem: string) => string
  /** Sends these nodes a session message with the new issuer. */
  readonly refreshSessions: (nodeIds: readonly string[]) => void
}

/**
 * Rotates the root CA: has nodes renew until the new root has signed all their certificates, then drops the old root.
 * Runs for one leadership; the next leader resumes from the store.
 */
export class RootRotation implements AsyncDisposable {
  readonly #deps: RootRotationDeps
  readonly #group: TaskGroup
  readonly #changed = new WorkQueue<'changed'>()
  /** Nodes that were asked to renew their certificates for the present signing key. */
  #asked = new Set<string>()
  #signerKeyDigest: Uint8Array = new Uint8Array()
  #nextBatchAtMs = 0
  #timer: Timer | undefined

  constructor(deps: RootRotationDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
  }

  start(): void {
    this.#group.run('watch certificates', signal => followStore(this.#deps, commit => this.#observe(commit), signal))
    this.#group.run('renew certificates', signal => this.#work(signal))
  }

  /** Digest of the key that must have signed this node's certificate. Empty if any key is accepted. */
  issuerFor(nodeId: string): Uint8Array {
    return this.#asked.has(nodeId) ? this.#signerKeyDigest : new Uint8Array()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    this.#timer?.cancel()
  }

  #observe({ view, changes }: StoreCommit): void {
    const isRotating = view.cluster()?.rootCa?.rotation !== undefined
    if (changes === 'all' || changes.some(({ kind }) => kind === 'cluster' || (kind === 'node' && isRotating)))
      this.#changed.add('changed')
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps
    for (let failures = 0; ;) {
      await this.#changed.ready(signal)
      this.#changed.take()
      try {
        await this.#advance(signal)
        failures = 0
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('the rotation of the root certificate could not go on; trying again', { err })
        await clock.sleep(delayAfter(++failures, BACKOFF), signal)
        this.#changed.add('changed')
      }
    }
  }

  async #advance(signal: AbortSignal): Promise<void> {
    const { store, logger, joinToken } = this.#deps
    const view = store.view()
    const rootCa = view.cluster()?.rootCa
    if (rootCa === undefined) return
    const signer = signerDigest(rootCa)
    if (Buffer.compare(signer, this.#signerKeyDigest) !== 0) {
      this.#signerKeyDigest = signer
      this.#asked = new Set()
      this.#nextBatchAtMs = 0
    }
    const due = nodesToRenew(view)
    if (due.length > 0) this.#askNextBatch(due)
    else if (rootCa.rotation !== undefined && (await store.update(tx => finishRotation(tx, joinToken), signal)))
      logger.info('the root certificate was rotated: every node has a certificate of the new one, and trusts only that')
  }

  #askNextBatch(due: readonly string[]): void {
    const { clock, refreshSessions, logger } = this.#deps
    const remaining = due.filter(id => !this.#asked.has(id))
    if (remaining.length === 0) return
    const nowMs = clock.monotonicMs()
    if (remaining.length < due.length && nowMs < this.#nextBatchAtMs) {
      this.#timer?.cancel()
      this.#timer = clock.after(this.#nextBatchAtMs - nowMs, () => this.#changed.add('changed'))
      return
    }
    const batch = remaining.slice(0, RENEWALS_AT_ONCE)
    for (const id of batch) this.#asked.add(id)
    this.#nextBatchAtMs = nowMs + NEXT_BATCH_MS
    logger.info('nodes renew their certificates for another root', { nodes: batch.length, left: due.length })
    refreshSessions(batch)
    if (remaining.length > batch.length) this.#changed.add('changed')
  }
}

/** Ids of the nodes whose certificate is not signed by the present signing root. */
function nodesToRenew(view: StoreView): readonly string[] {
  const rootCa = view.cluster()?.rootCa
  if (rootCa === undefined) return []
  const signer = signerDigest(rootCa)
  const isDue = (node: Node): boolean => {
    const issuer = issuerDigestOf(node)
    // A cluster's first node has no certificate data until it registers.
    return issuer === undefined ? rootCa.rotation !== undefined : Buffer.compare(issuer, signer) !== 0
  }
  return view
    .list('node')
    .filter(isDue)
    .map(({ id }) => id)
}

/**
 * Replaces the current root with the new one once it has signed every node's certificate. Also creates new join tokens,
 * because they contain the root's digest.
 * @returns whether the rotation was finished
 */
function finishRotation(tx: StoreTx, joinToken: (rootCertPem: string) => string): boolean {
  const cluster = tx.cluster()
  if (cluster?.rootCa?.rotation === undefined || nodesToRenew(tx).length > 0) return false
  const { root } = authorityOf(cluster.rootCa)
  const { certPem, keyPem } = cluster.rootCa.rotation
  tx.update('cluster', {
    ...cluster,
    rootCa: {
      certPem,
      keyPem,
      certDigest: rootDigest(root.certPem),
      joinTokens: { worker: joinToken(root.certPem), manager: joinToken(root.certPem) },
    },
  })
  return true
}

/** The issuer that the node reported, or that of the certificate it was issued if it has not registered yet. */
function issuerDigestOf({ description, certificate }: Node): Uint8Array | undefined {
  const tlsInfo = description?.tlsInfo
  return tlsInfo === undefined ? certificate?.issuerKeyDigest : keyDigest(tlsInfo.certIssuerPublicKey)
}
