import type { FolderSource, NamedContext } from '../../../../src/api/engine/build-request.ts'
import { parseReference } from '../../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { builtImageId, sourceOf } from './llb-definition.ts'
import { notSupported, type FrontendOptions } from './frontend-request.ts'
import { keepsGitDir, type MainContextDeps } from './main-context.ts'
import { openAddress, openClientFolder, openSource } from './open-folder.ts'
import { readIgnore } from './read-definition.ts'

const CONTEXT_OPTION_PREFIX = 'context:'
const IMAGE_SCHEME = 'docker-image://'

export interface NamedContextDeps extends MainContextDeps {
  /** Images of the client's OCI layouts, by the option that names them. */
  readonly layouts: ReadonlyMap<string, string>
}

/**
 * Parses the named contexts of `--build-context` or a bake file's `contexts`.
 * @throws `not-supported`, `invalid-reference`
 */
export function readNamedContexts(options: FrontendOptions, deps: NamedContextDeps): ReadonlyMap<string, NamedContext> {
  const contexts = new Map<string, NamedContext>()
  for (const [option, value] of Object.entries(options)) {
    if (!option.startsWith(CONTEXT_OPTION_PREFIX)) continue
    const name = option.slice(CONTEXT_OPTION_PREFIX.length)
    const imageId = deps.layouts.get(option)
    const context: NamedContext =
      imageId === undefined ? contextOf(name, value, options, deps) : { kind: 'built', imageId }
    if (context.kind === 'image') parseReference(context.reference)
    contexts.set(name, context)
  }
  return contexts
}

function contextOf(context: string, value: string, options: FrontendOptions, deps: MainContextDeps): NamedContext {
  if (value.startsWith(IMAGE_SCHEME)) return { kind: 'image', reference: value.slice(IMAGE_SCHEME.length) }
  const [, kind, name = ''] = /^(local|input):(.*)$/s.exec(value) ?? []
  if (kind === 'local')
    return folder(async (paths, signal) => {
      const key = options[`sharedkey:localdir:${context}`]
      const excludes = await readIgnore(await deps.ownerOf(name), name, signal)
      return openClientFolder({ folder: name, key, excludes, paths }, deps, signal)
    })
  if (kind === 'input') {
    const input = deps.inputs[name]
    if (input === undefined)
      throw new ShoalError('invalid-argument', 'bad-parameter', `the client has sent no definition of ${name}`)
    const source = sourceOf(input)
    const imageId = builtImageId(source)
    return imageId === undefined
      ? folder((paths, signal) => openSource(source, deps, signal, paths))
      : { kind: 'built', imageId }
  }
  if (!/^(https?|git|ssh):\/\/|^git@/.test(value)) throw notSupported(`--build-context …=${value}`)
  const how = { keepsGitDir: keepsGitDir(options), dockerfile: '' }
  return folder((_paths, signal) => openAddress(value, deps, how, signal))
}

function folder(open: FolderSource['open']): FolderSource {
  return { kind: 'folder', open }
}
