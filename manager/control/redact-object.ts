import { make } from '../../src/api/codec/codec.ts'
import type { Cluster, RootCa, Secret, StoreObject, Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec, TaskSpec } from '../../src/api/generated/specs.ts'
import { withoutKeys } from '../../src/api/swarm/volume/volume-state.ts'
import { serverCertificateValidity } from '../../src/ca/server-certificate.ts'
import { blobNameOf, isEarlierVersion, type Blob } from '../store/blob-versions.ts'
import type { ObjectKind, ObjectTypes } from '../store/object-store.ts'

/** The fields of the cluster that may leave the managers. A new field stays hidden until it is listed here. */
const CLUSTER_FIELDS = [
  'id',
  'meta',
  'spec',
  'addressPool',
  'subnetSize',
  'dataPathPort',
  'removedNodes',
  'unlockKey',
  'longestCertExpiryMs',
  'acmeThumbprint',
  'imageCatalog',
  'managersLostAtMs',
  'managerCapability',
  'incarnations',
  'importedAtMs',
  'beganClosed',
] as const

/** Removes what must not leave the managers: secret data, registry passwords, keys of the CA and of invitations. */
export function redactObject<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): StoreObject {
  const full: StoreObject = { [kind]: object }
  if (full.secret?.spec !== undefined) {
    const secret = withName(full.secret)
    return { secret: { ...secret, ...validityOf(full.secret), spec: { ...secret.spec, data: new Uint8Array() } } }
  }
  if (full.config !== undefined) return { config: withName(full.config) }
  if (full.cluster !== undefined) return { cluster: redactCluster(full.cluster) }
  if (full.task !== undefined) return { task: redactTask(full.task) }
  if (full.volume !== undefined) return { volume: withoutKeys(full.volume) }
  const { service } = full
  if (service === undefined) return full
  const { spec, previousSpec, lastGood } = service
  return {
    service: {
      ...service,
      spec: redactService(spec),
      previousSpec: redactService(previousSpec),
      ...(lastGood !== undefined && { lastGood: { ...lastGood, spec: redactService(lastGood.spec) } }),
    },
  }
}

/** Status of a certificate. For users' own ones, which are not renewed, it shows when they expire. */
function validityOf({ certificate, spec }: Secret): Pick<Secret, 'certificate'> {
  if (certificate !== undefined) {
    const { challenge: _withKey, ...status } = certificate
    return { certificate: status }
  }
  if (spec === undefined) return {}
  const validity = serverCertificateValidity(Buffer.from(spec.data).toString('latin1'))
  return validity === undefined ? {} : { certificate: make('HttpCertificate', validity) }
}

/** Gives an earlier version the name that users know. */
function withName<T extends Blob>(blob: T): T {
  if (!isEarlierVersion(blob)) return blob
  return {
    ...blob,
    spec: { ...blob.spec, annotations: { labels: {}, ...blob.spec?.annotations, name: blobNameOf(blob) } },
  }
}

function redactCluster(cluster: Cluster): Cluster {
  return { ...pick(cluster, CLUSTER_FIELDS), ...(cluster.rootCa && { rootCa: redactRoot(cluster.rootCa) }) }
}

function redactRoot({ rotation, ...rootCa }: RootCa): RootCa {
  const keyPem = new Uint8Array()
  return {
    ...pick(rootCa, ['certPem', 'certDigest', 'joinTokens']),
    keyPem,
    ...(rotation && { rotation: { ...pick(rotation, ['certPem', 'crossSignedCertPem']), keyPem } }),
  }
}

function pick<T extends object, K extends keyof T>(object: T, keys: readonly K[]): Pick<T, K> {
  return Object.fromEntries(keys.filter(key => key in object).map(key => [key, object[key]])) as Pick<T, K>
}

function redactTask(task: Task): Task {
  return task.spec === undefined ? task : { ...task, spec: redactTaskSpec(task.spec) }
}

function redactService(spec: ServiceSpec | undefined): ServiceSpec | undefined {
  return spec?.task === undefined ? spec : { ...spec, task: redactTaskSpec(spec.task) }
}

function redactTaskSpec(spec: TaskSpec): TaskSpec {
  return spec.container === undefined || spec.container.registryAuth === ''
    ? spec
    : { ...spec, container: { ...spec.container, registryAuth: '' } }
}
