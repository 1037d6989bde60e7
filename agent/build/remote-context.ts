import { createReadStream } from 'node:fs'
import { copyFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildRequest } from '../../src/api/engine/build-request.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { parseGitAddress, type GitAddress } from '../dockerfile/git-address.ts'
import { resolveInRoot } from '../engine/runtime/path-in-root.ts'
import { emptyContext, receiveContext, type BuildContext, type ContextParts } from './build-context.ts'
import { download, type Web } from './copy/download.ts'
import { gitAuthorization } from './git-authorization.ts'
import { checkOut } from './git-source.ts'
import { isArchive } from './copy/is-archive.ts'

export interface RemoteContextParts extends ContextParts {
  readonly web: Web
  /** The client's SSH agents, for repositories that need one. */
  readonly openAgent?: BuildRequest['openAgent']
  readonly readSecret?: BuildRequest['readSecret']
  /** Keeps `.git` where the address does not say (BUILDKIT_CONTEXT_KEEP_GIT_DIR). */
  readonly keepsGitDir?: boolean
}

/**
 * Fetches a remote context: a repository, a tar archive or a single Dockerfile.
 * @throws `unsupported-context`, `download-failed`, `git-failed`, `git-missing`
 */
export async function receiveRemote(
  remote: string,
  dockerfile: string,
  parts: RemoteContextParts,
  signal: AbortSignal,
): Promise<BuildContext> {
  if (remote === 'client-session')
    throw new ShoalError(
      'not-implemented',
      'unsupported-context',
      'the classic builder takes no context from a session: ask for BuildKit with version=2',
    )
  const repository = parseGitAddress(remote)
  if (repository !== undefined) return receiveRepository(repository, parts, signal)
  if (!/^https?:\/\//.test(remote))
    throw new ShoalError('invalid-argument', 'unsupported-context', `${remote} is no address of a context`)
  const context = await emptyContext(parts)
  const { root } = context
  const path = join(root, 'download')
  try {
    const { contentType } = await download(remote, path, { web: parts.web, signal })
    if (await isArchive(path, parts.kernel.processes)) {
      await using _downloaded = context
      return await receiveContext(createReadStream(path), parts)
    }
    if (contentType !== '' && !/^text\/|octet-stream/.test(contentType))
      throw new ShoalError(
        'invalid-argument',
        'unsupported-context',
        `${remote} is ${contentType}, neither a Dockerfile nor a tar`,
      )
    await copyFile(path, join(root, dockerfile === '' || dockerfile.includes('/') ? 'Dockerfile' : dockerfile))
    await rm(path)
    return context
  } catch (error) {
    await context[Symbol.asyncDispose]()
    throw error
  }
}

/** Checks a repository out. The context is the directory that the address names. @throws `git-failed`, `git-missing` */
export async function receiveRepository(
  address: GitAddress,
  { layers, kernel, web, openAgent, readSecret, keepsGitDir = false }: RemoteContextParts,
  signal: AbortSignal,
): Promise<BuildContext> {
  // git would take them for options.
  if (address.remote.startsWith('-') || address.ref.startsWith('-'))
    throw new ShoalError(
      'invalid-argument',
      'unsupported-context',
      `invalid repository ${address.remote}#${address.ref}`,
    )
  const { root: folder, [Symbol.asyncDispose]: dispose } = await emptyContext({ layers })
  try {
    await using agent = /^(https?|git):/.test(address.remote) ? undefined : await openAgent?.('default')
    await checkOut(address, folder, {
      proxies: web.proxies,
      processes: kernel.processes,
      signal,
      keepsGitDir: address.keepGitDir ?? keepsGitDir,
      agentSocket: agent?.path,
      authorization: await gitAuthorization(address.remote, readSecret),
    })
    const root = await resolveInRoot(folder, address.directory)
    if (!(await stat(root).catch(() => undefined))?.isDirectory())
      throw new ShoalError(
        'invalid-argument',
        'unsupported-context',
        `${address.remote} has no directory ${address.directory}`,
      )
    return { root, [Symbol.asyncDispose]: dispose }
  } catch (error) {
    await dispose()
    throw error
  }
}
