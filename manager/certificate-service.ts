import { make } from '../src/api/codec/codec.ts'
import type {
  GetRootCaResponse,
  IssueCertificateRequest,
  IssueCertificateResponse,
  WithdrawResponse,
} from '../src/api/generated/ca.ts'
import type { Cluster, IssuedCertificate, Node, RootCa } from '../src/api/generated/objects.ts'
import type { NodeRole } from '../src/api/generated/specs.ts'
import { expiryNowMs } from '../src/base/clock.ts'
import { ShoalError } from '../src/base/errors.ts'
import { createId } from '../src/base/ids.ts'
import type { RpcContext } from '../src/base/rpc.ts'
import { authorityOf, keyDigest, signerDigest } from '../src/ca/authority.ts'
import { readRequestKey } from '../src/ca/certificate-request.ts'
import { verifyKeyPossession } from '../src/ca/key-possession.ts'
import { roleOfToken } from '../src/ca/join-token.ts'
import { isIssuedBy } from '../src/ca/node-certificate.ts'
import { removeNode } from './control/node-commands.ts'
import { noLeader } from './raft/not-leader.ts'
import { signCertificate, type SigningParts } from '../src/ca/sign-certificate.ts'
import { staleMsOf } from './stale-answer.ts'
import type { ObjectStore } from './store/object-store.ts'
import { refuseOldManager } from './store/outdated-managers.ts'

/** Dependencies of CertificateService. */
export interface CertificateComponents extends SigningParts {
  readonly store: ObjectStore
}

type ClusterWithRoot = Cluster & { readonly rootCa: RootCa }
type Held = ReturnType<typeof verifyKeyPossession>

/**
 * The cluster's certificate authority: returns the root, admits new nodes by join token, and renews the certificates of
 * known nodes.
 */
export class CertificateService {
  readonly #deps: CertificateComponents

  constructor(components: CertificateComponents) {
    this.#deps = components
  }

  /** The root certificate whose digest is in the join tokens. */
  getRootCa(): GetRootCaResponse {
    return { certPem: this.#cluster().rootCa.certPem }
  }

  /**
   * Issues a certificate: for a known node in its present role, else for a new node if the request has a join token. A
   * node is known by its connection's certificate, or by the key of its last one, which may have expired (D-853).
   * @throws ShoalError `join-token-needed` (invalid-argument), `node-removed` (permission-denied),
   * `bad-certificate-request`, `certificate-not-held`, `certificate-outdated` (unauthenticated), `manager-too-old`
   */
  async issue(request: IssueCertificateRequest, context: RpcContext): Promise<IssueCertificateResponse> {
    const csrPem = new TextDecoder().decode(request.csrPem)
    const cluster = this.#cluster()
    const held = request.held === undefined ? undefined : verifyKeyPossession(request.held, csrPem)
    if (context.identity !== undefined) return this.#renew(cluster, context.identity.nodeId, csrPem, held, context)
    if (held !== undefined && request.token === '') {
      this.#checkHeld(cluster, held)
      return this.#renew(cluster, held.node.nodeId, csrPem, held, context)
    }
    const role = roleOfToken(request.token, cluster.rootCa.joinTokens ?? { worker: '', manager: '' })
    if (role === undefined)
      throw new ShoalError(
        'invalid-argument',
        'join-token-needed',
        'A valid join token is necessary to join this cluster',
      )
    if (role === 'manager') refuseOldManager(this.#deps.store.view(), 'this node', request.capability)
    const key = keyDigest(readRequestKey(csrPem))
    const isAskedFor = (node: Node): boolean =>
      node.role === role && node.certificate !== undefined && isSame(node.certificate.keyDigests[0], key)
    // The node repeats its request because the answer was lost.
    const known = this.#deps.store.view().list('node').find(isAskedFor)
    if (known !== undefined) return this.#renew(cluster, known.id, csrPem, undefined, context)
    const nodeId = createId(this.#deps.random)
    // Sign first: a request that cannot be signed must not leave a node object behind.
    const response = await this.#sign(cluster, csrPem, nodeId, role)
    const node = make('Node', {
      id: nodeId,
      role,
      spec: { annotations: {}, role, availability: request.availability },
      status: { state: 'unknown' },
      certificate: issued(cluster, csrPem, []),
    })
    const isCurrent = await this.#deps.store.update(tx => {
      const rootCa = tx.cluster()?.rootCa
      // The root may have been rotated since the certificate was signed, by a rotation that did not count this new
      // node.
      if (rootCa === undefined || !isSigner(rootCa, node.certificate) || tx.list('node').some(isAskedFor)) return false
      tx.create('node', node)
      return true
    }, context.signal)
    return isCurrent ? response : this.issue(request, context)
  }

  /**
   * Removes the caller's node, whose join has failed. Only a node that never had a session may remove itself.
   * @throws ShoalError `not-allowed` (permission-denied), `node-removed`
   */
  async withdraw(context: RpcContext): Promise<WithdrawResponse> {
    const { id } = this.#node(context.identity?.nodeId ?? '')
    await this.#deps.store.update(tx => {
      const node = tx.get('node', id)
      if (node === undefined) return
      if (node.description !== undefined || node.role !== 'worker')
        throw new ShoalError('permission-denied', 'not-allowed', `node ${id} has joined: only a manager may remove it`)
      const { clock } = this.#deps
      removeNode(
        tx,
        { ref: id, force: true, nowMs: clock.nowMs(), expiryNowMs: expiryNowMs(clock) },
        { isMember: () => false },
      )
    }, context.signal)
    return {}
  }

  async #renew(
    cluster: ClusterWithRoot,
    nodeId: string,
    csrPem: string,
    held: Held | undefined,
    context: RpcContext,
  ): Promise<IssueCertificateResponse> {
    const { store } = this.#deps
    const node = this.#node(nodeId)
    const isLeaderless = staleMsOf(context) > 0
    // Managers whose certificates expired while all were off need new ones to elect a leader: each signs its own.
    if (isLeaderless && !context.isLocal) throw noLeader()
    const response = await this.#sign(cluster, csrPem, nodeId, node.role)
    if (isLeaderless) return response
    // The answer may be lost, so the key that the node holds now stays valid until it uses the new one.
    const holds = held?.node.nodeId === nodeId ? [held.keyDigest] : (node.certificate?.keyDigests.slice(0, 1) ?? [])
    const certificate = issued(cluster, csrPem, holds)
    await store.update(tx => {
      const current = tx.get('node', nodeId)
      if (current !== undefined) tx.update('node', { ...current, certificate })
    }, context.signal)
    return response
  }

  /** Checks that the certificate is the last one of a node of this cluster. Its expiry does not matter. */
  #checkHeld(cluster: ClusterWithRoot, { node, certPem, keyDigest: digest }: Held): void {
    if (node.clusterId !== cluster.id)
      throw new ShoalError(
        'permission-denied',
        'wrong-cluster',
        `node ${node.nodeId} belongs to cluster ${node.clusterId}, not to ${cluster.id}`,
      )
    const known = this.#node(node.nodeId).certificate
    const isLast =
      known === undefined
        ? isIssuedBy(certPem, authorityOf(cluster.rootCa).trustedPem)
        : known.keyDigests.some(one => isSame(one, digest))
    if (!isLast)
      throw new ShoalError(
        'unauthenticated',
        'certificate-outdated',
        `node ${node.nodeId} has been given a newer certificate than the one it shows: to use that host again, run ` +
          'docker swarm leave --force there and join anew',
      )
  }

  /** @throws ShoalError `node-removed` (permission-denied) */
  #node(nodeId: string): Node {
    const node = this.#deps.store.view().get('node', nodeId)
    if (node === undefined)
      throw new ShoalError(
        'permission-denied',
        'node-removed',
        `node ${nodeId} was removed from the swarm (docker node rm): to use that host again, run docker swarm leave ` +
          '--force there and join anew',
      )
    return node
  }

  async #sign(
    cluster: ClusterWithRoot,
    csrPem: string,
    nodeId: string,
    role: NodeRole,
  ): Promise<IssueCertificateResponse> {
    const identity = { nodeId, role, clusterId: cluster.id }
    const certPem = await signCertificate(cluster, { csrPem, identity }, this.#deps)
    return {
      nodeId,
      certPem: new TextEncoder().encode(certPem),
      role,
      rootCaCertPem: new TextEncoder().encode(authorityOf(cluster.rootCa).trustedPem),
      clusterId: cluster.id,
      unlockKey: role === 'manager' ? cluster.unlockKey : '',
    }
  }

  #cluster(): ClusterWithRoot {
    const cluster = this.#deps.store.view().cluster()
    if (cluster?.rootCa === undefined)
      throw new ShoalError(
        'unavailable',
        'cluster-not-ready',
        'this manager does not have the state of the cluster yet; try again, or ask another manager',
      )
    return { ...cluster, rootCa: cluster.rootCa }
  }
}

function isSame(one: Uint8Array | undefined, other: Uint8Array): boolean {
  return one !== undefined && Buffer.compare(one, other) === 0
}

function isSigner(rootCa: RootCa, certificate: IssuedCertificate | undefined): boolean {
  return certificate !== undefined && Buffer.compare(signerDigest(rootCa), certificate.issuerKeyDigest) === 0
}

/** @param holds digests of the keys that the node holds now */
function issued({ rootCa }: ClusterWithRoot, csrPem: string, holds: readonly Uint8Array[]): IssuedCertificate {
  return { keyDigests: [keyDigest(readRequestKey(csrPem)), ...holds], issuerKeyDigest: signerDigest(rootCa) }
}
