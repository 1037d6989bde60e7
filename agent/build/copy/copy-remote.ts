import { lstat, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { AgentSocket, BuildRequest } from '../../../src/api/engine/build-request.ts'
import { parseGitAddress, type GitAddress } from '../../dockerfile/git-address.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import type { KernelProcesses } from '../../kernel/kernel.ts'
import { copyFailed } from './copy-failed.ts'
import { copyFilter, TAKES_ALL, type CopyFilter } from './copy-filter.ts'
import { download } from './download.ts'
import { gitAuthorization } from '../git-authorization.ts'
import { checkOut } from '../git-source.ts'
import { contentChecksum } from './tree-checksum.ts'

export interface RemoteOptions {
  readonly processes: Pick<KernelProcesses, 'run'>
  readonly signal: AbortSignal
  /** The client's SSH agent. */
  readonly openAgent: (() => Promise<AgentSocket | undefined>) | undefined
  readonly readSecret?: BuildRequest['readSecret']
  readonly policy?: BuildRequest['policy']
}

export interface RemoteSource {
  readonly path: string
  readonly name: string
  readonly unpacks: boolean
  readonly filter: CopyFilter
}

export function isUrl(source: string): boolean {
  return /^https?:\/\//i.test(source)
}

/** @throws `copy-failed` for flags that do not fit the sources */
export function checkRemote(instruction: CopyInstruction, sources: readonly string[]): void {
  const remote = sources.filter(source => isUrl(source) || parseGitAddress(source) !== undefined)
  if (instruction.kind === 'copy' && remote.length > 0) throw copyFailed(instruction, "source can't be a URL for COPY")
  if (instruction.checksum === undefined) return
  if (remote.length !== sources.length)
    throw copyFailed(instruction, "checksum can't be specified for non-HTTP(S) sources")
  if (sources.length > 1) throw copyFailed(instruction, "checksum can't be specified for multiple sources")
}

/** Fetches what an ADD names by its address; undefined for a path. @throws `copy-failed` */
export async function fetchRemote(
  source: string,
  folder: string,
  instruction: CopyInstruction,
  options: RemoteOptions,
): Promise<RemoteSource | undefined> {
  if (parseGitAddress(source) === undefined && !isUrl(source)) return undefined
  const asked = { address: source, checksum: instruction.checksum }
  const { address, checksum } = (await options.policy?.address(asked)) ?? asked
  const allowed = { ...instruction, checksum }
  const git = parseGitAddress(address)
  try {
    return await (git === undefined
      ? fetchFile(address, folder, allowed, options)
      : fetchRepository(git, folder, allowed, options))
  } catch (error) {
    throw options.signal.aborted || (error as { code?: string }).code === 'copy-failed'
      ? error
      : copyFailed(instruction, (error as Error).message, error)
  }
}

async function fetchRepository(
  address: GitAddress,
  folder: string,
  instruction: CopyInstruction,
  { processes, signal, openAgent, readSecret }: RemoteOptions,
): Promise<RemoteSource> {
  const { checksum = address.checksum, exclude } = instruction
  const needsAgent = !isUrl(address.remote) && !address.remote.startsWith('git://')
  await using agent = needsAgent ? await openAgent?.() : undefined
  await checkOut({ ...address, checksum }, folder, {
    processes,
    signal,
    keepsGitDir: instruction.keepGitDir ?? address.keepGitDir ?? false,
    agentSocket: agent?.path,
    authorization: await gitAuthorization(address.remote, readSecret),
  })
  return { path: await resolveInRoot(folder, address.directory), name: '', unpacks: false, filter: copyFilter(exclude) }
}

async function fetchFile(
  url: string,
  folder: string,
  instruction: CopyInstruction,
  { signal }: RemoteOptions,
): Promise<RemoteSource> {
  await mkdir(folder)
  const path = join(folder, 'file')
  const { name } = await download(url, path, signal)
  const { size } = await lstat(path)
  if (instruction.checksum !== undefined) verify(instruction, url, await contentChecksum(path, size))
  const unpacks = instruction.unpack === true
  if (name === '' && instruction.destination.endsWith('/') && !unpacks)
    throw copyFailed(instruction, `cannot determine filename for source ${url}`)
  return { path, name: name === '' ? 'file' : name, unpacks, filter: TAKES_ALL }
}

function verify(instruction: CopyInstruction, url: string, actual: string): void {
  const wanted = /^sha256:([0-9a-f]{64})$/.exec(instruction.checksum ?? '')?.[1]
  if (wanted === undefined)
    throw copyFailed(
      instruction,
      `--checksum must be sha256: and 64 hexadecimal digits, not ${instruction.checksum ?? ''}`,
    )
  if (wanted !== actual)
    throw copyFailed(instruction, `digest mismatch for ${url}: sha256:${actual} (expected: sha256:${wanted})`)
}
