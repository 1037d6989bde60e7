import type { KeyPath, Place } from '../model.ts'
import type { Budget } from './budget.ts'
import type { Decrypted } from './decrypted.ts'
import type { Environment } from './environment.ts'
import { Faults } from './faults.ts'
import { file as fileShape, type FileSource } from './keys/file-keys.ts'
import type { Places } from './keys/places.ts'
import type { Reader } from './keys/shape.ts'
import { interpolate, interpolateLikeDocker, interpolateTree } from './variables.ts'
import type { TextFiles } from './text-files.ts'
import { readYaml } from './yaml/read-yaml.ts'
import type { Tree } from './yaml/tree.ts'

/** A service of an inactive profile, a chosen profile that no service has, or a missing optional `env_file`. */
export type Omitted =
  | { readonly kind: 'service' | 'profile'; readonly name: string }
  | { readonly kind: 'env-file'; readonly name: string; readonly service: string }

/** Shared by all files of one load. */
export interface LoadScope {
  readonly dialect: 'stack' | 'compose'
  readonly files: TextFiles
  readonly faults: Faults
  readonly budget: Budget
  readonly decrypted: Decrypted
  readonly places: Places
  readonly home: string | undefined
  /** Leaves variables unexpanded. */
  readonly keepsVariables: boolean
  /** Leaves out the data of secrets and configs. */
  readonly omitsData: boolean
  /**
   * Whether secrets and configs in sops format are decrypted when `x-sops` is absent. False for `stack deploy`, because
   * scripts that run it may send an encrypted file on purpose.
   */
  readonly decryptsData: boolean
  /** Set when loading a preview: the stack file with the preview's settings. */
  readonly previewFile?: string | undefined
  /** Called for content that `docker stack deploy` refuses. */
  readonly markComposeOnly: () => void
  /** The variables in `.env`. In a version 3 file they are a fallback for variables that would be empty. */
  readonly dotEnvVariables: Environment
  readonly onVariable?: ((name: string, value: string | undefined) => void) | undefined
  readonly onOmitted?: ((omitted: Omitted) => void) | undefined
  onUnsetVariable(place: Place, path: KeyPath, name: string, hasDefault: boolean): void
}
/** Base folder of relative paths, and variables, of a file. */
export interface FileContext {
  readonly folder: string
  readonly environment: Environment
  /** The chain of including files, for detecting cycles. */
  readonly trail: readonly string[]
}

/** The relevant documents of a file: the first for `docker stack deploy`, all of them for Compose. */
export function documentsOf(scope: LoadScope, path: string): readonly Tree[] {
  const text = scope.decrypted.stackText(path, scope.faults)
  if (text === undefined) return []
  const shown = scope.files.displayPath(path)
  const documents = readYaml(
    shown,
    text,
    (place, message) => {
      scope.faults.add(place, [], message)
    },
    scope.budget,
  )
  const [first, second] = documents
  if (scope.dialect === 'compose' || first === undefined || second === undefined) return documents
  scope.faults.warn(second.place, [], 'only the first document of the file counts')
  return [first]
}

/** Expands variables in a parsed YAML document, and validates it. The merge tags are `!reset` and `!override`. */
export function readFile(scope: LoadScope, tree: Tree, context: FileContext, honorsMergeTags: boolean): FileSource {
  const { faults, dialect, places, home, budget } = scope
  /** Unset variables by the position of their value, to explain errors in it. */
  const unset = new Map<string, string>()
  const fault = (place: Place, path: KeyPath, message: string): void => {
    const name = unset.get(placeKey(place))
    faults.add(place, path, name === undefined ? message : `${message}; the variable ${name} is not set`)
  }
  const warn = (place: Place, path: KeyPath, message: string): void => {
    faults.warn(place, path, message)
  }
  const reader: Reader = {
    dialect,
    folder: context.folder,
    home,
    places,
    budget,
    honorsMergeTags,
    fault,
    warn,
    warnOrFault: dialect === 'stack' ? warn : fault,
    markComposeOnly: scope.markComposeOnly,
  }
  const valueOf = (value: string | undefined, text: string, place: Place, path: KeyPath): string | undefined => {
    if (scope.files.isSentAsText) return undefined
    scope.decrypted.recordUse(path, value, text)
    return budget.spendOnVariable(value, place)
  }
  const fill = (text: string, place: Place, path: KeyPath): string =>
    (dialect === 'stack' ? interpolateLikeDocker : interpolate)(text, {
      lookup: name => {
        scope.onVariable?.(name, context.environment[name])
        return valueOf(context.environment[name], text, place, path)
      },
      missing: (name, hasDefault) => {
        if (!hasDefault) unset.set(placeKey(place), name)
        scope.onUnsetVariable(place, path, name, hasDefault)
      },
      otherwise: name => {
        const value = valueOf(scope.dotEnvVariables[name], text, place, path)
        if (value !== undefined)
          warn(place, path, `${name} is not set, and is taken from .env, which docker stack deploy does not read`)
        return value
      },
      odd: variable => {
        warn(place, path, `"${variable}" is read as the stock CLI does, which ends or begins a default otherwise`)
      },
    })
  const filled = scope.keepsVariables ? tree : interpolateTree(tree, [], fill, fault)
  const source = fileShape.read(filled, [], reader) ?? places.withPositions({}, new Map())
  if (scope.files.isSentAsText) refuseExternalReferences(source, places)
  return source
}

function placeKey({ line, column }: Place): string {
  return `${line}:${column}`
}

/**
 * Refuses the keys that refer to files or variables outside a text that was sent to a daemon.
 * @throws ShoalError `bad-stack-file` with position and key
 */
function refuseExternalReferences(source: FileSource, places: Places): void {
  const faults = new Faults()
  const refuse = (path: KeyPath, remedy: string): void =>
    faults.add(places.find(source, path), path, `is not possible in a file that is sent as text: ${remedy}`)
  if (source.include !== undefined) refuse(['include'], 'copy the included services into this file')
  for (const [name, service] of Object.entries(source.services ?? {})) {
    const path = ['services', name]
    if (service.extends !== undefined) refuse([...path, 'extends'], 'copy the keys, or use a YAML anchor')
    if (service.env_file !== undefined) refuse([...path, 'env_file'], 'write the variables under "environment"')
    if (service.label_file !== undefined) refuse([...path, 'label_file'], 'write the labels under "labels"')
    if (service.build !== undefined)
      refuse([...path, 'build'], 'build and push the image first, and name it as "image"')
    for (const [at, option] of (service.security_opt ?? []).entries())
      if (/^seccomp[=:](?!unconfined$|builtin$|\{)/.test(option))
        refuse([...path, 'security_opt', at], 'write the JSON of the seccomp profile in place of its path')
    for (const [at, { type, source: from = '/' }] of (service.volumes ?? []).entries())
      if (type === 'bind' && !from.startsWith('/')) refuse([...path, 'volumes', at], 'give an absolute path')
  }
  for (const kind of ['secrets', 'configs'] as const) {
    const remedy = `create it first and say "external: true"${kind === 'configs' ? ', or use "content"' : ''}`
    for (const [name, object] of Object.entries(source[kind] ?? {}))
      for (const key of ['file', 'environment', 'x-command'] as const)
        if (key in object) refuse([kind, name, key], remedy)
  }
  faults.throwAny()
}
