import { make } from '../../src/api/codec/codec.ts'
import type { ObjectSpec, UpdateObjectRequest } from '../../src/api/generated/control.ts'
import type { ConfigSpec, SecretSpec } from '../../src/api/generated/specs.ts'
import type { StackChange } from '../../src/api/generated/stacks.ts'
import { createConfig, createSecret, updateConfig, updateSecret } from '../control/blob-commands.ts'
import type { BlobKind } from '../store/blob-versions.ts'
import type { StoreTx } from '../store/object-store.ts'
import { isSameContent } from '../control/same-content.ts'
import { withErrorPrefix, stackChange } from './stack-change.ts'

type BlobSpec = SecretSpec | ConfigSpec
/** Limit on the config data shown per object, so that one response can hold changes to many configs. */
const SHOWN_BYTES_MAX = 64 * 2 ** 10

/** Creates a secret or config, or updates the data and labels of the existing one with its name. */
export function applyBlob(tx: StoreTx, kind: BlobKind, wanted: BlobSpec, newId: string): StackChange {
  const name = wanted.annotations?.name ?? ''
  const existing = tx.findByName(kind, name)
  return withErrorPrefix(`${kind} ${name}`, () => {
    if (existing === undefined) {
      if (kind === 'secret') createSecret(tx, newId, wanted)
      else createConfig(tx, newId, wanted)
      return stackChange({ kind, action: 'create', id: newId, name, after: shown(kind, wanted) })
    }
    const { spec } = existing
    // Clients never get a secret's data, so a spec without data keeps it.
    const asked = hasContent(wanted) || spec === undefined ? wanted : { ...spec, annotations: wanted.annotations }
    if (isSameContent(spec, asked)) return stackChange({ kind, action: 'none', id: existing.id, name })
    const request = updateRequest(kind, existing.id, existing.meta?.version ?? 0, asked)
    const id = kind === 'secret' ? updateSecret(tx, request, newId) : updateConfig(tx, request, newId)
    return stackChange({
      kind,
      action: 'update',
      id,
      name,
      before: shown(kind, spec),
      after: shown(kind, asked),
      dataChanged: !isSameContent({ ...spec, annotations: undefined }, { ...asked, annotations: undefined }),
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
function shown(kind: BlobKind, spec: BlobSpec | undefined): ObjectSpec {
  const isShown = kind === 'config' && (spec?.data.length ?? 0) <= SHOWN_BYTES_MAX
  return { [kind]: isShown || spec === undefined ? spec : { ...spec, data: new Uint8Array() } }
}
