import { supports, versionNeeded, withVersions } from '../../src/api/swarm/capability.ts'
import type { SigningCa, UpdateObjectRequest } from '../../src/api/generated/control.ts'
import type { Cluster, RootCa, RootRotation } from '../../src/api/generated/objects.ts'
import type { ExternalCa } from '../../src/api/generated/specs.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { Random } from '../../src/base/random.ts'
import type { SecurePost } from '../../src/base/secure-post.ts'
import { authorityOf } from '../../src/ca/authority.ts'
import {
  crossSignExternally,
  externalAuthorityOf,
  checkExternalCaReachable,
  samePem,
  type ExternalAuthority,
} from '../../src/ca/external-authority.ts'
import { createRootCa, crossSign, haveSameKey, readRootCa, type RootCaKeyPair } from '../../src/ca/root-ca.ts'
import type { StoreView } from '../store/object-store.ts'

export interface RootPlanDeps {
  readonly clock: Clock
  readonly random: Random
  /** HTTPS client for external authorities. */
  readonly post: SecurePost
}

/**
 * The CA settings that a cluster update is to store. They apply only while the cluster object still has this `version`.
 */
export interface RootPlan {
  readonly version: number
  readonly rootCa: RootCa | undefined
  readonly externalCas: readonly ExternalCa[]
}

/**
 * Decides whether an update of the cluster begins a rotation of its root, ends one, or changes the signer, and creates
 * the certificates for it. Asks external authorities, so it runs before the update's transaction.
 * @returns undefined when the update is for another version of the cluster, and so will be refused
 * @throws ShoalError `bad-root-certificate`, `rotation-refused`, `external-ca-failed`
 */
export async function planRoot(
  view: StoreView,
  request: UpdateObjectRequest,
  deps: RootPlanDeps,
): Promise<RootPlan | undefined> {
  const cluster = view.cluster()
  const { version } = request
  if (cluster?.meta?.version !== version) return undefined
  const spec = request.spec?.cluster ?? cluster.spec
  if (cluster.rootCa === undefined) return { version, rootCa: undefined, externalCas: [] }
  const clusterRootPem = text(cluster.rootCa.certPem)
  // Store the root that each external authority signs with: after a rotation the default would be the new one.
  const externalCas = (spec?.externalCas ?? []).map(ca =>
    ca.caCertPem === '' ? { ...ca, caCertPem: clusterRootPem } : ca,
  )
  const externalOf = (rootPem: string): ExternalAuthority | undefined =>
    externalAuthorityOf(externalCas, rootPem, clusterRootPem)
  const wanted = wantedRoot(cluster, request.signingCa, spec?.caForceRotate, deps)
  const rootCa =
    wanted === undefined ? cluster.rootCa : await withRoot(cluster.rootCa, wanted, { view, externalOf, ...deps })
  await checkSigner(rootCa, cluster, { externalOf, post: deps.post })
  return { version, rootCa, externalCas }
}

/** The root that the update asks for; undefined to keep the present one. */
function wantedRoot(
  cluster: Cluster,
  given: SigningCa | undefined,
  caForceRotate: number | undefined,
  { clock, random }: RootPlanDeps,
): RootCaKeyPair | undefined {
  const nowMs = clock.nowMs()
  if (given !== undefined && given.certPem !== '') return readRootCa(given, nowMs)
  if (given !== undefined && given.keyPem !== '')
    throw refused('if a signing CA key is provided, the signing CA cert must also be provided')
  return caForceRotate === cluster.spec?.caForceRotate ? undefined : createRootCa({ nowMs, random })
}

async function withRoot(
  rootCa: RootCa,
  wanted: RootCaKeyPair,
  deps: RootPlanDeps & {
    readonly view: StoreView
    readonly externalOf: (rootPem: string) => ExternalAuthority | undefined
  },
): Promise<RootCa> {
  const { rotation, ...present } = rootCa
  const keyPem = bytes(wanted.keyPem)
  // Asking for the present root cancels any rotation. Nodes that already have a certificate from the abandoned root
  // renew it again.
  if (samePem(wanted.certPem, text(present.certPem))) return { ...present, keyPem }
  if (rotation !== undefined && samePem(wanted.certPem, text(rotation.certPem)))
    return { ...present, rotation: { ...rotation, keyPem } }
  if (haveSameKey(wanted.certPem, text(present.certPem)))
    throw refused('the new certificate has the key of the present one; a rotation needs a new key')
  refuseOldNodes(deps.view)
  return { ...present, rotation: await newRotation(present, wanted, deps) }
}

/**
 * Cross-signs the new root with the present one, so that nodes accept its certificates before they get the new root.
 */
async function newRotation(
  present: RootCa,
  wanted: RootCaKeyPair,
  { clock, random, post, externalOf }: Parameters<typeof withRoot>[2],
): Promise<RootRotation> {
  const signer = { certPem: text(present.certPem), keyPem: text(present.keyPem) }
  const external = externalOf(signer.certPem)
  let crossSigned: string
  if (signer.keyPem !== '') crossSigned = crossSign(wanted.certPem, signer, { nowMs: clock.nowMs(), random })
  else if (wanted.keyPem === '') throw refused('from one external CA to another the root cannot be rotated directly')
  else if (external === undefined) throw refused('no external CA is configured for the present root certificate')
  else crossSigned = await crossSignExternally(post, external, wanted)
  return { certPem: bytes(wanted.certPem), keyPem: bytes(wanted.keyPem), crossSignedCertPem: bytes(crossSigned) }
}

/** Checks that there is a signer: the root's key, or an external authority that answers. */
async function checkSigner(
  rootCa: RootCa,
  before: Cluster,
  { externalOf, post }: Pick<Parameters<typeof withRoot>[2], 'externalOf' | 'post'>,
): Promise<void> {
  const signer = authorityOf(rootCa).root
  const external = externalOf(signer.certPem)
  if (external !== undefined) {
    const known = before.spec?.externalCas.map(({ url }) => url) ?? []
    // Skip an unchanged authority, so that other settings can be changed while it is offline.
    if (rootCa !== before.rootCa || external.urls.some(url => !known.includes(url)))
      await checkExternalCaReachable(post, external)
  } else if (signer.keyPem === '')
    throw refused('nobody could sign certificates: there must be an external CA for the root certificate, or its key')
}

/** Refuses a rotation while some nodes are too old to renew their certificates on request: it would never end. */
function refuseOldNodes(view: StoreView): void {
  const old = view.list('node').filter(node => node.description !== undefined && !supports(node, 'root-rotation'))
  if (old.length > 0)
    throw new ShoalError(
      'failed-precondition',
      'rotation-needs-upgrade',
      `the root certificate cannot be rotated yet: all nodes need ${versionNeeded('root-rotation')}; ` +
        `upgrade or remove ${withVersions(old)}`,
    )
}

function refused(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'rotation-refused', message)
}

function text(value: Uint8Array): string {
  return new TextDecoder().decode(value)
}
function bytes(value: string): Uint8Array {
  return new TextEncoder().encode(value)
}
