import { chown, mkdir, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { FollowedStack } from '../../../api/generated/follow.ts'
import type { StackCommit } from '../../../api/generated/objects.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import { CHECKOUT_BYTES_MAX, git, commitTooLargeError, type GitDeps, type GitRunOptions } from './git.ts'
import { candidateRefs, isCommitId, resolveRef, type Head } from './resolve-ref.ts'
import { SANDBOX_UID } from './sandbox.ts'

const LS_REMOTE_TIMEOUT_MS = 30_000
const GIT_COMMAND_TIMEOUT_MS = 600_000
const FILES_MAX = 100_000
/** Maximum number of pack files. Each fetch adds one; above the limit, the clone is recreated. */
const PACK_FILES_BEFORE_RECLONE = 50
const SUBJECT_LENGTH_MAX = 200
const SUBMODULE_MODE = '160000'
/** Local ref for the fetched commit. It keeps the next fetch small, because git advertises it to the server. */
const FETCHED_COMMIT_REF = 'refs/heads/followed'
/** Where the work tree is mounted inside sandboxes. */
export const WORK_TREE_PATH = '/repository'

/** A shallow local clone of a followed branch. Fetches and checkouts are incremental. */
export class Checkout implements AsyncDisposable {
  /** Path of the work tree. It contains an empty `.git`, by which `shoal up` finds the repository root. */
  readonly tree: string
  readonly #folder: string
  readonly #deps: GitDeps
  readonly #followed: FollowedStack
  /** Whether the clone can be reused. False at first, and after an interrupted git, which leaves lock files. */
  #isUsable = false
  #fetched: Head | undefined

  constructor(folder: string, followed: FollowedStack, deps: GitDeps) {
    this.tree = join(folder, 'tree')
    this.#folder = folder
    this.#followed = followed
    this.#deps = deps
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 3 })
  }

  /** The most recently fetched head; undefined if git has failed since. */
  get fetched(): Head | undefined {
    return this.#isUsable ? this.#fetched : undefined
  }

  /**
   * Resolves the remote head with `git ls-remote`, without writing to disk.
   * @throws the errors of git() and resolveRef()
   */
  async findHead(followed: FollowedStack, signal: AbortSignal): Promise<Head> {
    const { remote = '', ref = '' } = followed.source ?? {}
    if (isCommitId(ref)) return { ref, id: ref }
    const names = candidateRefs(followed)
    // These flags keep the server from listing the refs of all pull requests.
    const kinds = names.every(name => /^refs\/(heads|tags)\//.test(name)) ? ['--heads', '--tags'] : ['--symref']
    const args = ['ls-remote', ...kinds, '--', remote, ...names.flatMap(name => [name, `${name}^{}`])]
    return resolveRef(
      followed,
      await git(this.#deps, args, { signal, timeoutMs: LS_REMOTE_TIMEOUT_MS, remote: followed }),
    )
  }

  /** @returns the commit, which may be newer than `head` @throws the errors of git() */
  async fetch(head: Head, signal: AbortSignal): Promise<StackCommit> {
    if (!this.#isUsable || (await this.#exceedsPackLimits())) await this.#reinitialize(head, signal)
    const { remote = '' } = this.#followed.source ?? {}
    const only = ['-q', '--depth=1', '--no-tags', '--no-recurse-submodules', '--no-write-fetch-head']
    const stored = head.ref.startsWith('refs/tags/') ? 'refs/tags/followed' : FETCHED_COMMIT_REF
    await this.#git(['fetch', ...only, '--', remote, `+${head.ref}:${stored}`], signal, { remote: this.#followed })
    const [id = '', subject = ''] = (
      await this.#git(['log', '-1', '--format=%H%n%<(400,trunc)%s', stored], signal)
    ).split('\n')
    this.#fetched = { ref: head.ref, id }
    return { id, subject: [...plainOutput(subject)].slice(0, SUBJECT_LENGTH_MAX).join('') }
  }

  /**
   * Checks the commit out into the work tree.
   * @returns the paths of submodules and Git LFS files, which are not fetched
   * @throws ShoalError `checkout-too-large`; the errors of git()
   */
  async write({ id }: StackCommit, signal: AbortSignal): Promise<readonly string[]> {
    // Check the size before writing anything: a small pack can reference the same tree a billion times.
    const entries = splitAtNul(await this.#git(['ls-tree', '-r', '-t', '-l', '-z', id], signal))
    if (entries.length > FILES_MAX) throw commitTooLargeError(`it has more than ${FILES_MAX} files and folders`)
    const bytes = entries.reduce((sum, entry) => sum + (Number(/^\S+ blob \S+ +(\d+)/.exec(entry)?.[1]) || 0), 0)
    if (bytes > CHECKOUT_BYTES_MAX) throw commitTooLargeError('its files have more than 1 GiB')
    await this.#git(['checkout', '-q', '--force', '--detach', id], signal)
    if (this.#followed.source?.mayBeIncomplete === true) return []
    const pathOf = (entry: string): string => entry.slice(entry.indexOf('\t') + 1)
    const hasAttributes = entries.some(entry => entry.endsWith('.gitattributes'))
    return [
      ...entries.filter(entry => entry.startsWith(SUBMODULE_MODE)).map(pathOf),
      ...(hasAttributes ? splitAtNul(await this.#git(['ls-files', '-z', ':(attr:filter=lfs)'], signal)) : []),
    ]
  }

  async #reinitialize({ id }: Head, signal: AbortSignal): Promise<void> {
    await this[Symbol.asyncDispose]()
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    for (const path of [join(this.#folder, 'git'), this.tree, join(this.tree, '.git')]) {
      await mkdir(path)
      await chown(path, SANDBOX_UID, SANDBOX_UID)
    }
    const format = `--object-format=${id.length === 64 ? 'sha256' : 'sha1'}`
    await this.#git(['init', '-q', '--template=', '--initial-branch=none', format], signal)
  }

  async #exceedsPackLimits(): Promise<boolean> {
    const folder = join(this.#folder, 'git/objects/pack')
    const packs = (await readdir(folder).catch(() => undefined))?.filter(name => name.endsWith('.pack'))
    if (packs === undefined || packs.length > PACK_FILES_BEFORE_RECLONE) return true
    const sizes = await Promise.all(packs.map(async name => (await stat(join(folder, name))).size))
    return sizes.reduce((sum, size) => sum + size, 0) > CHECKOUT_BYTES_MAX
  }

  async #git(args: readonly string[], signal: AbortSignal, more: Pick<GitRunOptions, 'remote'> = {}): Promise<string> {
    const mounts = [
      { from: join(this.#folder, 'git'), at: '/git', isWritable: true },
      { from: this.tree, at: WORK_TREE_PATH, isWritable: true },
    ]
    this.#isUsable = false
    const call = { signal, timeoutMs: GIT_COMMAND_TIMEOUT_MS, mounts, ...more }
    const output = await git(
      this.#deps,
      ['-C', WORK_TREE_PATH, '--git-dir=/git', `--work-tree=${WORK_TREE_PATH}`, ...args],
      call,
    )
    this.#isUsable = true
    return output
  }
}

function splitAtNul(output: string): readonly string[] {
  return output.split('\0').slice(0, -1)
}
