import { join } from 'node:path'
import { sha256Hex } from '../../../src/system/sha256.ts'
import type { GitAddress } from '../../dockerfile/git-address.ts'
import { resolveInOwnRoot } from '../../engine/runtime/path-in-root.ts'
import type { BuildSession } from '../build-session.ts'
import { gitAuthorization } from '../git-authorization.ts'
import { checkOut, isCommit } from '../git-source.ts'
import { sourceFailed, type Copy } from './copy-failed.ts'
import { copyFilter } from './copy-filter.ts'
import type { CopyItem, CopySource } from './copy-source.ts'
import { statOf } from './source-tree.ts'
import { TreeChecksum } from './tree-checksum.ts'

/** The files of a git repository, or of a directory in it. */
export async function repositorySource(address: GitAddress, copy: Copy, session: BuildSession): Promise<CopySource> {
  const { remote, ref, directory, submodules, checksum } = address
  const keepsGitDir = directory === '' && (copy.keepGitDir ?? address.keepGitDir ?? false)
  const fetch = (): Promise<Checkout> => fetchRepository(address, keepsGitDir, copy, session)
  const pinned = isCommit(ref) ? ref : isCommit(checksum) && !keepsGitDir ? checksum : undefined
  const eagerCheckout = pinned === undefined ? await fetch() : undefined
  const byCommit = [
    eagerCheckout?.commit ?? pinned,
    checksum,
    directory,
    submodules,
    copy.exclude,
    keepsGitDir && [remote, ref],
  ]
  // The cache key uses the files' contents if they are already fetched and .git, which differs between checkouts, is
  // not kept. Otherwise it uses the commit.
  const cacheKeyInputs =
    eagerCheckout === undefined || keepsGitDir ? byCommit : await checksumOf(eagerCheckout.item, session)
  return {
    checksum: sha256Hex(JSON.stringify(['git', cacheKeyInputs])),
    count: 1,
    isDirectory: true,
    fitsTar: true,
    async *items() {
      yield (eagerCheckout ?? (await fetch())).item
    },
  }
}

interface Checkout {
  readonly commit: string
  readonly item: CopyItem
}

async function fetchRepository(
  address: GitAddress,
  keepsGitDir: boolean,
  copy: Copy,
  { parts, request, signal, scratch, next }: BuildSession,
): Promise<Checkout> {
  const folder = join(scratch, `repository-${next()}`)
  await using agent = /^(https?|git):\/\//i.test(address.remote) ? undefined : await request.openAgent?.('default')
  const commit = await checkOut(address, folder, {
    processes: parts.kernel.processes,
    signal,
    keepsGitDir,
    proxies: parts.registry.proxies,
    agentSocket: agent?.path,
    authorization: await gitAuthorization(address.remote, request.readSecret),
  })
  const path = resolveInOwnRoot(folder, address.directory)
  if (path !== join(folder, address.directory) || statOf(path)?.isDirectory() !== true)
    throw sourceFailed(copy, `invalid subdir ${address.directory}: the repository has no such directory`)
  return { commit, item: { path, name: '', isDirectory: true, unpacks: false, filter: copyFilter(copy.exclude) } }
}

async function checksumOf({ path, filter }: CopyItem, { parts, signal }: BuildSession): Promise<string> {
  const checksum = new TreeChecksum({ mounts: parts.kernel.mounts, signal })
  await checksum.add(path, '', filter)
  return checksum.digest()
}
