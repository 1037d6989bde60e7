import type { Cluster } from '../../api/generated/objects.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { createId } from '../../base/ids.ts'
import type { Random } from '../../base/random.ts'
import { authorityOf } from '../../ca/authority.ts'
import { createCertificateRequest } from '../../ca/certificate-request.ts'
import { signCertificate } from '../../ca/sign-certificate.ts'
import { createSecurePost } from '../../platform/rpc/secure-post.ts'
import type { NodeCredentials } from '../node-certificates.ts'

/**
 * This host's identity in a restored cluster: a new manager node, with a certificate from the cluster's own CA.
 * @throws ShoalError `backup-damaged`, `external-ca-failed`
 */
export async function restoredIdentity(
  cluster: Cluster,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): Promise<{ readonly nodeId: string; readonly credentials: NodeCredentials }> {
  const { rootCa } = cluster
  if (rootCa === undefined || (rootCa.keyPem.length === 0 && cluster.spec?.externalCas.length === 0))
    throw new ShoalError(
      'invalid-argument',
      'backup-damaged',
      "the backup is damaged: the key of the cluster's authority is not in it; use another one",
    )
  const nodeId = createId(random)
  const { csrPem, keyPem } = createCertificateRequest()
  const certPem = await signCertificate(
    { ...cluster, rootCa },
    { csrPem, identity: { nodeId, role: 'manager', clusterId: cluster.id } },
    { clock, random, post: createSecurePost() },
  )
  return { nodeId, credentials: { certPem, keyPem, rootCertPem: authorityOf(rootCa).trustedPem } }
}
