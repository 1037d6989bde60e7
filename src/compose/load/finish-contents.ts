import type { Named } from '../model-parts.ts'
import type { ConfigModel, SecretModel } from '../model.ts'
import { isSops } from '../sops/sops-document.ts'
import { writePlain } from '../sops/write-plain.ts'
import type { Environment } from './environment.ts'
import type { FileSource } from './keys/file-keys.ts'
import type { LoadScope } from './read-file.ts'

/**
 * Loads the data of secrets or configs. For a preview, drops the secrets that `previewFile` does not define, unless
 * `omitsData` is set.
 */
export function finishContents<T extends SecretModel | ConfigModel>(
  scope: LoadScope,
  source: FileSource,
  kind: 'secrets' | 'configs',
  clientEnv: Environment,
): Named<T> {
  const objects = (source[kind] ?? {}) as Named<T>
  const { previewFile, omitsData, places } = scope
  const isWanted = ([name]: readonly [string, T]): boolean =>
    kind === 'configs' || previewFile === undefined || omitsData || places.find(objects, [name])?.file === previewFile
  const finished = Object.entries(objects)
    .filter(isWanted)
    .map(([name, object]) => {
      const read = contentOf(scope, source, [kind, name], object, clientEnv)
      const data = read && decryptedData(scope, source, [kind, name], object, read)
      const content = { data, ...(data !== read && { 'x-sops': true }) }
      if (!('content' in object)) scope.budget.spendOn(data, kind, scope.places.find(objects, [name]))
      return [
        name,
        data === undefined ? object : scope.places.withPositions({ ...object, ...content }, scope.places.of(object)),
      ] as const
    })
  return scope.places.withPositions(Object.fromEntries(finished), scope.places.of(objects))
}

function contentOf(
  scope: LoadScope,
  source: FileSource,
  path: readonly string[],
  object: SecretModel & Pick<ConfigModel, 'content'>,
  clientEnv: Environment,
): Uint8Array | undefined {
  const [isExternalOrFromDriver, command] = [
    object.external === true || object.driver !== undefined,
    object['x-command'],
  ]
  const place = scope.places.find(source, path)
  const fault = (message: string): undefined => {
    scope.faults.add(place, path, message)
    return undefined
  }
  if (object['x-sops'] === true && (isExternalOrFromDriver || command !== undefined))
    return fault('x-sops decrypts the data of a file or a variable, not that of the cluster, a driver or a command')
  if (isExternalOrFromDriver && command === undefined) return undefined
  if (isExternalOrFromDriver)
    return fault('x-command cannot give the data of a secret that is external or has a driver')
  if (command !== undefined) return (command[0] ?? '') === '' ? fault('x-command names no program') : undefined
  if (object.content === undefined && object.environment === undefined && (object.file ?? '') === '')
    return fault('it needs a file, or "external: true" when the cluster has it already')
  if (scope.omitsData) return undefined
  if (object.content !== undefined) return Buffer.from(object.content)
  if (object.environment !== undefined) {
    const value = clientEnv[object.environment]
    scope.decrypted.recordUse([...path, 'data'], value)
    return value === undefined ? fault(`the variable ${object.environment} is not set`) : Buffer.from(value)
  }
  return scope.files.bytes(object.file ?? '', scope.faults, {
    path: [...path, 'file'],
    ...(place === undefined ? {} : { place }),
  })
}

/** The data, decrypted if it is in sops format and `x-sops` or its default says so. */
function decryptedData(
  { decrypted, decryptsData, faults, places }: LoadScope,
  source: FileSource,
  path: readonly [kind: string, name: string],
  { file, 'x-sops': sopsSetting }: SecretModel,
  data: Uint8Array,
): Uint8Array | undefined {
  const place = places.find(source, path)
  if (sopsSetting === undefined && !decryptsData && isSops(data))
    faults.warn(place, path, 'is in sops format, and is sent encrypted; "x-sops: true" decrypts it, false says so')
  if (!(sopsSetting ?? decryptsData)) return data
  const opened = decrypted.open(data, file ?? 'its data')
  if (opened === undefined && sopsSetting === undefined) return data
  if (opened === undefined) return void faults.add(place, path, 'has "x-sops: true", but is not in sops format')
  if (typeof opened === 'string')
    return void faults.add(place, path, `${opened}. To send it encrypted, say "x-sops: false"`)
  return writePlain(opened, file ?? '')
}
