import type { ContextFolder, NamedContext } from '../../../../src/api/engine/build-request.ts'
import { parseReference } from '../../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { builtImage, sourceOf } from './definition.ts'
import { notSupported, type FrontendOptions } from './frontend-request.ts'
import { keepsGitDir, type MainContextParts } from './main-context.ts'
import { openAddress, openClientFolder, openSource } from './open-folder.ts'
import { readIgnore } from './read-definition.ts'

const OPTION = 'context:'
const IMAGE = 'docker-image://'

export interface NamedContextParts extends MainContextParts {
  /** Images of the client's OCI layouts, by the option that names them. */
  readonly layouts: ReadonlyMap<string, string>
}

/**
 * What `--build-context` and the links of a bake file give a build.
 * @returns also the registries of its images
 * @throws `not-supported`, `invalid-reference`
 */
export function readNamedContexts(
  options: FrontendOptions,
  parts: NamedContextParts,
): { readonly contexts: ReadonlyMap<string, NamedContext>; readonly registries: readonly string[] } {
  const contexts = new Map<string, NamedContext>()
  const registries = new Set<string>()
  for (const [option, value] of Object.entries(options)) {
    if (!option.startsWith(OPTION)) continue
    const imageId = parts.layouts.get(option)
    const context: NamedContext = imageId === undefined ? contextOf(value, options, parts) : { kind: 'built', imageId }
    contexts.set(option.slice(OPTION.length), context)
    if (context.kind !== 'image') continue
    const { repository } = parseReference(context.reference)
    registries.add(repository.slice(0, repository.indexOf('/')))
  }
  return { contexts, registries: [...registries] }
}

function contextOf(value: string, options: FrontendOptions, parts: MainContextParts): NamedContext {
  if (value.startsWith(IMAGE)) return { kind: 'image', reference: value.slice(IMAGE.length) }
  const [, kind, name = ''] = /^(local|input):(.*)$/s.exec(value) ?? []
  if (kind === 'local')
    return shared(async signal => {
      const excludes = await readIgnore(await parts.ownerOf(name), name, signal)
      return openClientFolder({ folder: name, excludes }, parts, signal)
    })
  if (kind === 'input') {
    const input = parts.inputs[name]
    if (input === undefined)
      throw new ShoalError('invalid-argument', 'bad-parameter', `the client has sent no definition of ${name}`)
    const source = sourceOf(input)
    const imageId = builtImage(source)
    return imageId === undefined ? shared(signal => openSource(source, parts, signal)) : { kind: 'built', imageId }
  }
  if (!/^(https?|git|ssh):\/\/|^git@/.test(value)) throw notSupported(`--build-context …=${value}`)
  const how = { keepsGitDir: keepsGitDir(options), dockerfile: '' }
  return shared(signal => openAddress(value, parts, how, signal))
}

/** A folder that is fetched once, also when several steps use it. */
function shared(open: (signal: AbortSignal) => Promise<ContextFolder>): NamedContext {
  let opened: Promise<ContextFolder> | undefined
  let users = 0
  return {
    kind: 'folder',
    open: async signal => {
      users++
      opened ??= open(signal)
      const folder = await opened
      return {
        root: folder.root,
        [Symbol.asyncDispose]: async () => {
          if (--users === 0) await folder[Symbol.asyncDispose]()
        },
      }
    },
  }
}
