import { isDeepStrictEqual } from 'node:util'
import { make } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import type { ConfigSpec, Driver, SecretSpec } from '../../src/api/generated/specs.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { IMMUTABLE_SECRETS } from '../../src/api/swarm/defaults.ts'
import { ShoalError } from '../../src/base/errors.ts'
import {
  blobNameOf,
  isBlobNeeded,
  isEarlierVersion,
  versionsOf,
  type Blob,
  type BlobKind,
} from '../store/blob-versions.ts'
import type { StoreTx } from '../store/object-store.ts'
import { findObject } from '../store/find-object.ts'

type BlobSpec = SecretSpec | ConfigSpec
export interface BlobUpdate<S extends BlobSpec> {
  readonly kind: BlobKind
  readonly asked: S | undefined
  readonly validate: (spec: S) => void
  readonly request: UpdateObjectRequest
  /** Id for a new version. */
  readonly newId: string
}

/**
 * Updates a secret or config. Labels change in place, and so does data that nothing uses. Otherwise new data makes a
 * new version under the same name; services keep the old one until they are updated (D-831). A rotation also marks
 * the versions, for rollbacks and the history of stacks.
 * @returns id of the newest version
 * @throws ShoalError `invalid-spec`, `earlier-version` (failed-precondition), `out-of-sequence`
 */
export function updateBlob<S extends BlobSpec>(tx: StoreTx, update: BlobUpdate<S>): string {
  const { kind, asked, request, newId } = update
  const blob = findObject(tx, kind, request.id)
  const { spec } = blob
  const isNameKept = asked?.annotations?.name === blobNameOf(blob)
  if (asked === undefined || spec?.annotations === undefined || !isNameKept) throw onlyLabelsError()
  // Write with the version that the user read: the store refuses it if it is outdated.
  const meta = { createdAtMs: 0, updatedAtMs: 0, ...blob.meta, version: request.version }
  const { labels } = asked.annotations
  // Clients never get a secret's data, so an update without data keeps it.
  const isDataKept = asked.data.length === 0 && driverOf(asked) === undefined
  const driver = driverOf(spec)
  const wanted = isDataKept ? { ...asked, data: spec.data, ...(driver !== undefined && { driver }) } : asked
  if (hasSameContent(blob, wanted)) return put(tx, kind, { ...withLabels(blob, labels), meta })
  if (tx.cluster()?.spec?.annotations?.labels[IMMUTABLE_SECRETS] === 'true') throw onlyLabelsError()
  if (isEarlierVersion(blob)) throw earlierVersionError(tx, kind, blob)
  update.validate(wanted)
  const name = blobNameOf(blob)
  const earlier = versionsOf(tx, kind, name).filter(isEarlierVersion)
  const same = earlier.find(version => hasSameContent(version, wanted))
  const asNewest = { earlierVersionOf: '', rotatedBy: request.rotation?.person, isRotatedOut: undefined }
  const asReplaced = request.rotation && { isRotatedOut: true }
  for (const version of earlier)
    if (asReplaced && version !== same && version.isRotatedOut !== true) put(tx, kind, { ...version, ...asReplaced })
  if (same === undefined && !isBlobNeeded(tx, kind, blob.id))
    return put(tx, kind, { ...blob, ...asNewest, spec: wanted, meta })
  put(tx, kind, { ...blob, ...asReplaced, spec: renamed(spec, ''), earlierVersionOf: name, meta })
  if (same?.spec !== undefined)
    return put(tx, kind, withLabels({ ...same, ...asNewest, spec: renamed(same.spec, name) }, labels))
  tx.create(kind, make(kind === 'secret' ? 'Secret' : 'Config', { ...asNewest, id: newId, spec: wanted }))
  return newId
}

function put(tx: StoreTx, kind: BlobKind, blob: Blob): string {
  tx.update(kind, blob)
  return blob.id
}

function hasSameContent({ spec }: Blob, wanted: BlobSpec): boolean {
  return isDeepStrictEqual(
    [spec?.data, spec?.templating, driverOf(spec)],
    [wanted.data, wanted.templating, driverOf(wanted)],
  )
}

/** The plugin that provides a secret's data. */
function driverOf(spec: BlobSpec | undefined): Driver | undefined {
  return spec !== undefined && 'driver' in spec ? spec.driver : undefined
}

function withLabels(blob: Blob, labels: Readonly<Record<string, string>>): Blob {
  const { spec } = blob
  return spec?.annotations === undefined
    ? blob
    : { ...blob, spec: { ...spec, annotations: { ...spec.annotations, labels } } }
}

function renamed(spec: BlobSpec, name: string): BlobSpec {
  return { ...spec, annotations: { labels: {}, ...spec.annotations, name } }
}

function onlyLabelsError(): ShoalError {
  return invalidSpec('only updates to Labels are allowed')
}

function earlierVersionError(tx: StoreTx, kind: BlobKind, blob: Blob): ShoalError {
  const name = blobNameOf(blob)
  return new ShoalError(
    'failed-precondition',
    'earlier-version',
    `${kind} ${blob.id} is an earlier version of ${name}; update ${tx.findByName(kind, name)?.id ?? name} instead`,
  )
}
