import { make } from '../../src/api/codec/codec.ts'
import type { ClusterVolumeSpec } from '../../src/api/generated/cluster-volumes.ts'
import type { ObjectSpec, UpdateObjectRequest } from '../../src/api/generated/control.ts'
import type { ConfigSpec, NetworkSpec, SecretSpec } from '../../src/api/generated/specs.ts'
import type { StackChange } from '../../src/api/generated/stacks.ts'
import { createConfig, createSecret, updateConfig, updateSecret } from '../control/blob-commands.ts'
import { createClusterVolume } from '../control/cluster-volume-commands.ts'
import { createNetwork } from '../control/network-commands.ts'
import { isSameContent } from '../control/same-content.ts'
import { versionsOf, type BlobKind } from '../store/blob-versions.ts'
import type { StoreTx } from '../store/object-store.ts'
import { stackChange } from './stack-change.ts'
import { withErrorPrefix } from '../../src/base/errors.ts'

/**
 * Volume fields that a deployment cannot change, and warns about. Availability is left out: `volume update` sets it.
 */
const IMMUTABLE_VOLUME_FIELDS = [
  'driver',
  'group',
  'access',
  'requisite',
  'preferred',
  'requiredBytes',
  'limitBytes',
] as const

type BlobSpec = SecretSpec | ConfigSpec
/** Limit on the config data shown per object, so that one response can hold changes to many configs. */
const SHOWN_BYTES_MAX = 64 * 2 ** 10

/**
 * Creates a secret or config, or updates the data and labels of the existing one with its name. Warns if that undoes a
 * rotation.
 */
export function applyBlob(tx: StoreTx, kind: BlobKind, wanted: BlobSpec, newId: string): StackChange {
  const name = wanted.annotations?.name ?? ''
  const existing = tx.findByName(kind, name)
  return withErrorPrefix(`${kind} ${name}`, () => {
    if (existing === undefined) {
      if (kind === 'secret') createSecret(tx, newId, wanted)
      else createConfig(tx, newId, wanted)
      return stackChange({ kind, action: 'create', id: newId, name, after: displaySpec(kind, wanted) })
    }
    const { spec } = existing
    // Clients never get a secret's data, so a spec without data keeps it.
    const asked = hasContent(wanted) || spec === undefined ? wanted : { ...spec, annotations: wanted.annotations }
    if (isSameContent(spec, asked)) return stackChange({ kind, action: 'none', id: existing.id, name })
    const rotatedOut = versionsOf(tx, kind, name).filter(version => version.isRotatedOut)
    const request = updateRequest(kind, existing.id, existing.meta?.version ?? 0, asked)
    const id = kind === 'secret' ? updateSecret(tx, request, newId) : updateConfig(tx, request, newId)
    const dataChanged = !isSameContent({ ...spec, annotations: undefined }, { ...asked, annotations: undefined })
    const isUndone = dataChanged && rotatedOut.some(version => version.id === id)
    return stackChange({
      kind,
      action: 'update',
      id,
      name,
      before: displaySpec(kind, spec),
      after: displaySpec(kind, asked),
      dataChanged,
      problems: isUndone ? [`brings back the value that ${existing.rotatedBy || 'a rotation'} has replaced`] : [],
    })
  })
}

function hasContent(spec: BlobSpec): boolean {
  return spec.data.length > 0 || ('driver' in spec && spec.driver !== undefined)
}

function updateRequest(kind: BlobKind, id: string, version: number, spec: BlobSpec): UpdateObjectRequest {
  return make('UpdateObjectRequest', { kind, id, version, spec: { [kind]: spec } })
}

/** Config data is shown up to a limit; secret data never. */
function displaySpec(kind: BlobKind, spec: BlobSpec | undefined): ObjectSpec {
  const isShown = kind === 'config' && (spec?.data.length ?? 0) <= SHOWN_BYTES_MAX
  return { [kind]: isShown || spec === undefined ? spec : { ...spec, data: new Uint8Array() } }
}

/** Creates a cluster volume. An existing one is not changed, because it holds data. */
export function applyClusterVolume(tx: StoreTx, wanted: ClusterVolumeSpec, newId: string): StackChange {
  const name = wanted.annotations?.name ?? ''
  const existing = tx.findByName('clustervolume', name)
  if (existing === undefined || existing.isRemoved) {
    withErrorPrefix(`volume ${name}`, () => createClusterVolume(tx, newId, wanted))
    return stackChange({ kind: 'clustervolume', action: 'create', id: newId, name, after: { clustervolume: wanted } })
  }
  const problems = IMMUTABLE_VOLUME_FIELDS.every(field => isSameContent(existing.spec?.[field], wanted[field]))
    ? []
    : ['the volume exists with other settings, which stay: give it another name to get a new, empty volume']
  return stackChange({ kind: 'clustervolume', action: 'none', id: existing.id, name, problems })
}

/** Creates a network. An existing one is not changed, because tasks use it; the result lists the differences. */
export function applyNetwork(tx: StoreTx, wanted: NetworkSpec, newId: string): StackChange {
  const name = wanted.annotations?.name ?? ''
  const existing = tx.findByName('network', name)
  if (existing === undefined) {
    withErrorPrefix(`network ${name}`, () => createNetwork(tx, newId, wanted))
    return stackChange({ kind: 'network', action: 'create', id: newId, name, after: { network: wanted } })
  }
  const differences = networkDifferences(existing.spec, wanted)
  const problems =
    differences.length === 0
      ? []
      : [
          `the network exists with another ${differences.join(', ')}, which stays: to change it, ` +
            `remove the stack and ` +
            'deploy it again',
        ]
  return stackChange({ kind: 'network', action: 'none', id: existing.id, name, problems })
}

/** Settings of the request that the existing network does not have. Defaults filled in by the managers do not count. */
function networkDifferences(existing: NetworkSpec | undefined, wanted: NetworkSpec): readonly string[] {
  const subnets = (spec: NetworkSpec | undefined): readonly string[] =>
    (spec?.ipam?.configs ?? []).map(({ subnet }) => subnet)
  return [
    ...((existing?.driver?.name || 'overlay') === (wanted.driver?.name || 'overlay') ? [] : ['driver']),
    ...(existing?.internal === wanted.internal ? [] : ['"internal"']),
    ...(existing?.attachable === wanted.attachable ? [] : ['"attachable"']),
    ...(subnets(wanted).length === 0 || isSameContent(subnets(existing), subnets(wanted)) ? [] : ['subnet']),
  ]
}
