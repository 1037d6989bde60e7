import { messageOf, hasCode } from '../../../src/base/errors.ts'
import { parseGitAddress } from '../../dockerfile/git-address.ts'
import type { BuildSession } from '../build-session.ts'
import { GIT_REPOSITORY_REMEDY, notForDeployers } from '../deployer-refusal.ts'
import { sourceFailed, type Copy } from './copy-failed.ts'
import type { CopySource } from './copy-source.ts'
import { RefusedDownload } from './download.ts'
import { downloadSource } from './download-source.ts'
import { repositorySource } from './repository-source.ts'

/** Whether a source of ADD is a URL or a repository. */
export function isRemote(source: string): boolean {
  return /^https?:\/\//.test(source) || parseGitAddress(source) !== undefined
}

/** @throws `copy-failed` for flags that do not fit the sources */
export function checkRemote(copy: Copy): void {
  const { kind, sources, checksum, keepGitDir } = copy
  const refuse = (message: string): never => {
    throw sourceFailed(copy, message)
  }
  if (checksum !== undefined && sources.length !== 1) refuse("checksum can't be specified for multiple sources")
  if (checksum !== undefined && !sources.every(isRemote)) refuse('checksum requires HTTP(S) or Git sources')
  for (const source of sources.filter(isRemote)) {
    const git = parseGitAddress(source)
    if (kind === 'copy') refuse(`source can't be a ${git === undefined ? 'URL' : 'git ref'} for COPY`)
    if (git === undefined) {
      if (checksum !== undefined && !/^sha256:[0-9a-f]{64}$/.test(checksum))
        refuse(`invalid checksum digest format: --checksum must be sha256: and 64 hexadecimal digits, not ${checksum}`)
      continue
    }
    if (keepGitDir !== undefined && git.keepGitDir === !keepGitDir) refuse('inconsistent keep-git-dir configuration')
    if (checksum !== undefined && git.checksum !== '' && checksum !== git.checksum)
      refuse(`checksum mismatch "${checksum}" != "${git.checksum}"`)
  }
}

/**
 * The source for a URL or repository of ADD. If a checksum or commit pins it, it is fetched only when the step runs.
 * @param hold registers a resource to dispose of when the step ends
 * @throws `copy-failed`, `source-denied`
 */
export async function remoteSource(
  written: string,
  copy: Copy,
  session: BuildSession,
  hold: (held: AsyncDisposable) => void,
): Promise<CopySource> {
  const asked = { address: written, checksum: copy.checksum }
  const { address, checksum } = (await session.request.policy?.address(asked)) ?? asked
  const git = parseGitAddress(address)
  // Deployers may not ADD a repository: git would follow redirects and submodules to any address, with the SSH keys of
  // the host's root user.
  if (git !== undefined && session.request.confinement !== undefined)
    throw notForDeployers('ADD of a git repository', GIT_REPOSITORY_REMEDY)
  const failed = (error: unknown): unknown => {
    if (session.signal.aborted || hasCode(error, 'copy-failed')) return error
    const status = error instanceof RefusedDownload ? `invalid response status ${error.statusCode}: ` : ''
    return sourceFailed(copy, `failed to load cache key: ${status}${messageOf(error)}`, messageOf(error), error)
  }
  const source = await (
    git === undefined
      ? downloadSource({ written, url: address, checksum }, copy, session, hold)
      : repositorySource({ ...git, checksum: checksum ?? git.checksum }, copy, session)
  ).catch((error: unknown) => {
    throw failed(error)
  })
  return {
    ...source,
    async *items() {
      try {
        yield* source.items()
      } catch (error) {
        throw failed(error)
      }
    },
  }
}
