import { nodeCertExpiryMs } from '../api/swarm/defaults.ts'
import type { RootCa } from '../api/generated/objects.ts'
import type { ClusterSpec } from '../api/generated/specs.ts'
import type { Clock } from '../base/clock.ts'
import { ShoalError } from '../base/errors.ts'
import type { Random } from '../base/random.ts'
import type { RpcIdentity } from '../base/rpc.ts'
import type { SecurePost } from '../base/secure-post.ts'
import { authorityOf } from './authority.ts'
import { externalAuthorityOf, signExternally } from './external-authority.ts'
import { signNodeCertificate } from './node-certificate.ts'

export interface SigningParts {
  readonly clock: Clock
  readonly random: Random
  /** Sends requests to external authorities. */
  readonly post: SecurePost
}

/**
 * Signs a node certificate, and appends the intermediates that chain it to the root which all nodes trust. If an
 * external CA is configured, the local root key is never used.
 * @throws ShoalError `bad-certificate-request`, `external-ca-failed`
 */
export async function signCertificate(
  cluster: { readonly rootCa: RootCa; readonly spec?: ClusterSpec },
  { csrPem, identity }: { readonly csrPem: string; readonly identity: RpcIdentity },
  { clock, random, post }: SigningParts,
): Promise<string> {
  const { root, chainPem } = authorityOf(cluster.rootCa)
  const clusterRootPem = new TextDecoder().decode(cluster.rootCa.certPem)
  const external = externalAuthorityOf(cluster.spec?.externalCas ?? [], root.certPem, clusterRootPem)
  if (external !== undefined) return (await signExternally(post, external, { csrPem, identity })) + chainPem
  if (root.keyPem === '')
    throw new ShoalError(
      'unavailable',
      'external-ca-failed',
      "the managers do not have the root's key, and no external certificate authority is configured " +
        '(docker swarm update --external-ca)',
    )
  const validityMs = nodeCertExpiryMs(cluster.spec)
  return signNodeCertificate({ csrPem, root, identity, nowMs: clock.nowMs(), validityMs, random }) + chainPem
}
