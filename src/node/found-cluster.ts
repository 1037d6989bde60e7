import { make } from '../api/codec/codec.ts'
import type { SigningCa } from '../api/generated/control.ts'
import type { ClusterSpec, NodeAvailability } from '../api/generated/specs.ts'
import type { Clock } from '../base/clock.ts'
import { ShoalError } from '../base/errors.ts'
import { createId } from '../base/ids.ts'
import type { Random } from '../base/random.ts'
import { createCertificateRequest } from '../ca/certificate-request.ts'
import { samePem } from '../ca/external-authority.ts'
import { createJoinToken } from '../ca/join-token.ts'
import { createRootCa, readRootCa, type RootCaKeyPair } from '../ca/root-ca.ts'
import { signCertificate } from '../ca/sign-certificate.ts'
import { createUnlockKey } from '../ca/unlock-key.ts'
import { createSecurePost } from '../platform/rpc/secure-post.ts'
import { defaultAdvertise, listenFor, resolveAddress } from './host-address.ts'
import { hostOf, portOf } from './address-parts.ts'
import type { NodeCredentials } from './node-certificates.ts'
import type { ClusterBootstrap, SwarmState } from './swarm-state.ts'

/** Parameters of `docker swarm init`. Empty addresses are chosen. */
export interface InitRequest {
  readonly listenAddress: string
  readonly advertiseAddress: string
  readonly dataPathAddress: string
  readonly dataPathPort: number
  readonly addressPool: readonly string[]
  readonly subnetSize: number
  readonly availability: NodeAvailability
  readonly forceNewCluster: boolean
  readonly spec: ClusterSpec
  /** The initial root; undefined: that of the first external authority, or a new one. */
  readonly signingCa: SigningCa | undefined
}

/** A new cluster before its manager starts: the first node, its certificate, and the initial state. */
export interface FoundedCluster {
  readonly state: SwarmState
  readonly credentials: NodeCredentials
  readonly bootstrap: ClusterBootstrap
}

/**
 * Creates the identity, keys and tokens of a new cluster.
 * @throws ShoalError `bad-address`, `bad-root-certificate`, `external-ca-failed`
 */
export async function foundCluster(
  request: InitRequest,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): Promise<FoundedCluster> {
  const listenAddress = resolveAddress(request.listenAddress || '0.0.0.0:2377')
  const advertiseAddress =
    request.advertiseAddress === ''
      ? defaultAdvertise(listenAddress)
      : resolveAddress(request.advertiseAddress, portOf(listenAddress))
  const { root, spec } = chooseRoot(request, { clock, random })
  const [nodeId, clusterId] = [createId(random), createId(random)]
  const { csrPem, keyPem } = createCertificateRequest()
  const identity = { nodeId, role: 'manager', clusterId } as const
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
  const rootCa = make('RootCa', { certPem: bytes(root.certPem), keyPem: bytes(root.keyPem) })
  const certPem = await signCertificate(
    { rootCa, spec },
    { csrPem, identity },
    { clock, random, post: createSecurePost() },
  )
  return {
    state: {
      nodeId,
      clusterId,
      role: 'manager',
      listenAddress: listenFor(advertiseAddress, listenAddress),
      advertiseAddress,
      dataAddress:
        request.dataPathAddress === '' ? hostOf(advertiseAddress) : hostOf(resolveAddress(request.dataPathAddress)),
      availability: request.availability,
      managers: [{ nodeId, addr: advertiseAddress }],
      isFounding: true,
    },
    credentials: { certPem, keyPem, rootCertPem: root.certPem },
    bootstrap: {
      rootCertPem: root.certPem,
      rootKeyPem: root.keyPem,
      workerToken: createJoinToken(root.certPem, random),
      managerToken: createJoinToken(root.certPem, random),
      unlockKey: request.spec.autoLockManagers ? createUnlockKey(random) : '',
      addressPool: request.addressPool,
      subnetSize: request.subnetSize,
      dataPathPort: request.dataPathPort,
      hasIpv6: hostOf(advertiseAddress).includes(':'),
      spec,
      availability: request.availability,
    },
  }
}

/** The initial root and settings, in which each external authority has its certificate. */
function chooseRoot(
  { spec, signingCa }: InitRequest,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): { readonly root: RootCaKeyPair; readonly spec: ClusterSpec } {
  const certPem = signingCa?.certPem || (spec.externalCas.find(ca => ca.caCertPem !== '')?.caCertPem ?? '')
  if (certPem === '') {
    if (spec.externalCas.length > 0)
      throw new ShoalError(
        'invalid-argument',
        'bad-root-certificate',
        "an external CA needs its root certificate, which the cluster's nodes are to trust: --external-ca " +
          'protocol=cfssl,url=…,cacert=FILE',
      )
    return { root: createRootCa({ nowMs: clock.nowMs(), random }), spec }
  }
  const root = readRootCa({ certPem, keyPem: signingCa?.keyPem ?? '' }, clock.nowMs())
  const externalCas = spec.externalCas.map(ca => (ca.caCertPem === '' ? { ...ca, caCertPem: root.certPem } : ca))
  if (root.keyPem === '' && !externalCas.some(ca => samePem(ca.caCertPem, root.certPem)))
    throw new ShoalError(
      'invalid-argument',
      'bad-root-certificate',
      'no CA could sign certificates: there must be an external CA for the root certificate, or its key',
    )
  return { root, spec: { ...spec, externalCas } }
}
