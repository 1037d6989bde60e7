import { keepClosedPorts } from '../../src/api/swarm/labels/closed-ports.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { nodeCertExpiryMsOf } from '../../src/api/swarm/defaults.ts'
import { keepExposure } from '../../src/api/swarm/http/traefik/exposure.ts'
import type { Cluster, RootCa } from '../../src/api/generated/objects.ts'
import type { ClusterSpec } from '../../src/api/generated/specs.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { validateClusterSpec } from '../../src/api/swarm/validate-cluster-spec.ts'
import type { StoreTx } from '../store/object-store.ts'
import { checkDashboard } from './check-dashboard.ts'
import { checkExposure, checkIngressPorts } from './check-http-routes.ts'
import { findObject } from '../store/find-object.ts'
import { growIngress } from './grow-ingress.ts'
import type { RootPlan } from './plan-root-ca.ts'

/** Creates random secrets. Transactions can run twice, and each call returns a new value. */
export interface ClusterSecrets {
  /** @param rootCertPem the root certificate whose digest is in the token */
  joinToken(rootCertPem: string): string
  unlockKey(): string
}

/**
 * Changes the settings, and rotates the join tokens and the unlock key on request. The unlock key exists while autolock
 * is on.
 * @param plan the new root; undefined when the request was for another version of the cluster
 * @throws ShoalError `invalid-spec`, `out-of-sequence`
 */
export function updateCluster(
  tx: StoreTx,
  request: UpdateObjectRequest,
  secrets: ClusterSecrets,
  plan: RootPlan | undefined,
): void {
  const cluster = findObject(tx, 'cluster', request.id)
  const asked = request.spec?.cluster ?? cluster.spec
  if (asked === undefined) throw invalidSpec('the update has no cluster spec')
  validate(asked, cluster)
  const spec = keepClosedPorts(cluster, keepExposure(cluster, growIngress(tx, asked)))
  checkIngressPorts(tx, spec)
  checkExposure(tx, { ...cluster, spec })
  checkDashboard(tx, { ...cluster, spec })
  const rootCa = plan?.rootCa ?? cluster.rootCa
  tx.update('cluster', {
    ...cluster,
    spec: plan === undefined ? spec : { ...spec, externalCas: plan.externalCas },
    longestCertExpiryMs: Math.max(cluster.longestCertExpiryMs, nodeCertExpiryMsOf(cluster)),
    unlockKey: unlockKeyFor(spec, request.rotateUnlockKey ? '' : cluster.unlockKey, secrets),
    ...(rootCa === undefined ? {} : { rootCa: withTokens(rootCa, request, secrets) }),
    // A request planned for another version has to fail, even if the versions match by now.
    meta: { createdAtMs: 0, updatedAtMs: 0, ...cluster.meta, version: plan?.version ?? 0 },
  })
}

function validate(spec: ClusterSpec, cluster: Cluster): void {
  const name = spec.annotations?.name ?? ''
  if (name !== cluster.spec?.annotations?.name) throw invalidSpec('modification of cluster name is not allowed')
  validateClusterSpec(spec)
}

function unlockKeyFor(spec: ClusterSpec, kept: string, secrets: ClusterSecrets): string {
  if (!spec.autoLockManagers) return ''
  return kept === '' ? secrets.unlockKey() : kept
}

function withTokens(rootCa: RootCa, request: UpdateObjectRequest, secrets: ClusterSecrets): RootCa {
  const certPem = new TextDecoder().decode(rootCa.certPem)
  const held = rootCa.joinTokens ?? { worker: '', manager: '' }
  const joinTokens = {
    worker: request.rotateWorkerToken ? secrets.joinToken(certPem) : held.worker,
    manager: request.rotateManagerToken ? secrets.joinToken(certPem) : held.manager,
  }
  return { ...rootCa, joinTokens }
}
