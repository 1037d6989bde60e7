import { join } from 'node:path'
import { UPLOAD_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type { BuildRequest, ContextFolder } from '../../../../src/api/engine/build-request.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import { emptyContext, receiveContext } from '../../build-context.ts'
import { download } from '../../copy/download.ts'
import { receiveRemote, receiveRepository, type RemoteContextParts } from '../../remote-context.ts'
import type { BuildClient } from '../session/client-session.ts'
import { folderSender, selectionOf, type FilesRequest } from '../session/receive-files.ts'
import type { Source } from './llb-definition.ts'
import { notSupported } from './frontend-request.ts'

/** The pseudo-host in the URL of a context that the client reads from stdin or sends with POST /build. */
export const UPLOAD_HOST = 'buildkit-session'

export interface FolderDeps {
  readonly client: BuildClient
  /** Finds the session that serves a folder. A folder shared between builds may have a session of its own. */
  readonly ownerOf: (folder: string) => Promise<BuildClient>
  readonly engine: Pick<BuilderParts, 'store' | 'kernel' | 'registry'>
  readonly builder: Pick<Builder, 'folders'>
  /** BuildKit's shared key, which identifies the client's context folder across builds; '' for none. */
  readonly folderKeyOf: (client: BuildClient) => string
  readonly openAgent: BuildRequest['openAgent']
  readonly readSecret: BuildRequest['readSecret']
}

/** Copies files of the client into a folder, which is kept for the next build if the client has sent a shared key. */
export async function openClientFolder(
  request: FilesRequest,
  { ownerOf, engine, builder, folderKeyOf }: Pick<FolderDeps, 'ownerOf' | 'engine' | 'builder' | 'folderKeyOf'>,
  signal: AbortSignal,
): Promise<ContextFolder> {
  if (request.paths?.length === 0) return emptyContext(contextParts(engine))
  const name = request.folder
  const client = await ownerOf(name)
  const key = [folderKeyOf(client), request.key ?? ''].filter(part => part !== '').join(' ')
  return builder.folders.use({ key, name, selection: selectionOf(request), sender: folderSender(client, name, signal) })
}

/** Fetches a context by URL: a repository, an archive, a single Dockerfile, or an upload from the client. */
export async function openAddress(
  address: string,
  { client, engine, openAgent, readSecret }: FolderDeps,
  { keepsGitDir, dockerfile }: { readonly keepsGitDir: boolean; readonly dockerfile: string },
  signal: AbortSignal,
): Promise<ContextFolder> {
  const { host, pathname } = URL.canParse(address) ? new URL(address) : { host: '', pathname: '' }
  if (host === UPLOAD_HOST) {
    const metadata = { urlhost: host, urlpath: pathname }
    const archive = async function* (): AsyncIterable<Uint8Array> {
      for await (const { data } of client.stream(UPLOAD_RPC.pull, noRequests(), { metadata, signal })) yield data
    }
    return receiveContext(client.posted?.archive ?? archive(), contextParts(engine))
  }
  return receiveRemote(address, dockerfile, { ...contextParts(engine), openAgent, readSecret, keepsGitDir }, signal)
}

/**
 * Fetches the source of an LLB definition.
 * @param paths for a folder on the client, the only paths that the build reads
 * @throws `not-supported`, and the errors of openAddress()
 */
export async function openSource(
  { identifier, attrs, needsUnpacking }: Source,
  deps: FolderDeps,
  signal: AbortSignal,
  paths?: readonly string[],
): Promise<ContextFolder> {
  const context = contextParts(deps.engine)
  const [scheme = '', location = ''] = identifier.split(/:\/\/(.*)/s)
  if (scheme === 'git') {
    const [, fragment = ''] = location.split(/#(.*)/s)
    const [ref = '', directory = ''] = fragment.split(/:(.*)/s)
    const address = {
      remote: attrs['git.fullurl'] ?? `https://${location.replace(/#.*/s, '')}`,
      ref,
      directory,
      checksum: attrs['git.checksum'] ?? '',
      keepGitDir: attrs['git.keepgitdir'] === 'true',
      submodules: attrs['git.skipsubmodules'] !== 'true',
    }
    const { openAgent, readSecret } = deps
    return receiveRepository(address, { ...context, openAgent, readSecret }, signal)
  }
  if (needsUnpacking) return receiveRemote(identifier, '', context, signal)
  if (scheme === 'http' || scheme === 'https') {
    const folder = await emptyContext(context)
    try {
      const name = attrs['http.filename'] ?? 'index'
      await download(identifier, join(folder.root, name.replaceAll('/', '_')), { web: context.web, signal })
      return folder
    } catch (error) {
      await folder[Symbol.asyncDispose]()
      throw error
    }
  }
  if (scheme !== 'local') throw notSupported(`a source ${scheme}:// (LLB)`)
  const patterns = (name: string): readonly string[] => JSON.parse(attrs[name] ?? '[]') as readonly string[]
  const [includes, excludes] = [patterns('local.includepattern'), patterns('local.excludepatterns')]
  const followed = patterns('local.followpaths')
  // Ignore `paths` if the source has its own selection, because they would widen it.
  const asked = followed.length > 0 ? followed : includes.length > 0 ? undefined : paths
  return openClientFolder({ folder: location, includes, excludes, paths: asked }, deps, signal)
}

function contextParts({ store, kernel, registry }: FolderDeps['engine']): RemoteContextParts {
  return { layers: store.layers, kernel, web: registry, keepsOwners: true }
}

async function* noRequests(): AsyncIterable<never> {
  // The client sends without being asked.
}
