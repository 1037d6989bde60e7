import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { withoutPassword } from '../../src/base/text/parse-values.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { proxyEnvironment } from '../../src/system/proxy-rules.ts'
import type { GitAddress } from '../dockerfile/git-address.ts'
import { type Web } from './copy/download.ts'
import type { GitAuthorization } from './git-authorization.ts'
import { howToInstall } from '../kernel/host-programs.ts'
import type { KernelProcesses } from '../kernel/kernel.ts'
import { TEXT as WITH_HEADER } from './with-git-header.sh.js'

export interface GitOptions {
  readonly processes: Pick<KernelProcesses, 'run'>
  readonly signal: AbortSignal
  readonly keepsGitDir: boolean
  /** Socket of an SSH agent, for repositories that need one. */
  readonly agentSocket?: string | undefined
  readonly authorization?: GitAuthorization | undefined
  readonly proxies: Web['proxies']
}

/** Transports that git may use, also for submodules: none that reads files of this host or runs commands. */
const TRANSPORTS = 'http:https:ssh:git'
const COMMIT = /^(?:[0-9a-f]{40}|[0-9a-f]{64})$/

/** Whether the text is a full commit hash. */
export function isCommit(text: string): boolean {
  return COMMIT.test(text)
}

/**
 * Checks a repository out into a new folder.
 * @returns the commit
 * @throws `git-failed` (unavailable) with git's error output, `git-missing` (failed-precondition)
 */
export async function checkOut(address: GitAddress, folder: string, options: GitOptions): Promise<string> {
  const { remote, ref, checksum, submodules } = address
  await mkdir(folder, { recursive: true, mode: 0o755 })
  const git = new Git(folder, options)
  await git.run('init', '-q')
  await git.run('remote', 'add', 'origin', remote)
  const wanted = ref === '' ? 'HEAD' : ref
  const shallowFetchError = await git.try('fetch', '-q', '--depth=1', 'origin', wanted)
  // Servers without the smart protocol cannot serve a shallow fetch, so fall back to all branches and tags.
  if (shallowFetchError !== '') await git.run('fetch', '-q', '--tags', 'origin', '+refs/heads/*:refs/remotes/origin/*')
  const found = shallowFetchError === '' ? 'FETCH_HEAD' : await git.find(wanted)
  if (found === undefined)
    throw gitError(remote, `repository does not contain ref ${wanted}, output: ${shallowFetchError}`)
  const commit = await git.run('rev-parse', `${found}^{commit}`)
  const object = await git.run('rev-parse', found)
  if (checksum !== '' && !commit.startsWith(checksum) && !object.startsWith(checksum))
    throw gitError(remote, `expected checksum to match ${checksum}, got ${commit}`)
  await git.run('checkout', '-q', '--detach', commit)
  if (submodules) await git.run('submodule', 'update', '-q', '--init', '--recursive', '--depth=1')
  if (options.keepsGitDir) await tidyGitDir(git, folder, address, { commit, object })
  else {
    const list = ['submodule', 'foreach', '-q', '--recursive', 'echo "$toplevel/$sm_path"']
    const nested = submodules ? await git.run(...list) : ''
    for (const path of [folder, ...nested.split('\n').filter(each => each.startsWith(`${folder}/`))])
      await rm(join(path, '.git'), { recursive: true, force: true })
  }
  return commit
}

/**
 * Records the checked-out ref in `.git`, for `git describe`, and removes every trace of a password in the remote's URL.
 */
async function tidyGitDir(
  git: Git,
  folder: string,
  { remote, ref }: GitAddress,
  { commit, object }: { readonly commit: string; readonly object: string },
): Promise<void> {
  const name = ref.startsWith('refs/') ? ref : `refs/${object === commit ? 'heads' : 'tags'}/${ref}`
  if (ref !== '' && ref !== 'HEAD' && !isCommit(ref)) await git.run('update-ref', name, object)
  await git.run('remote', 'set-url', 'origin', /^https?:/i.test(remote) ? withoutPassword(remote) : remote)
  await git.run('reflog', 'expire', '--all', '--expire=now')
  await rm(join(folder, '.git', 'FETCH_HEAD'), { force: true })
}

/** Runs git in one folder, without the host's git configuration, prompts or hooks. */
class Git {
  readonly #folder: string
  readonly #options: GitOptions

  constructor(folder: string, options: GitOptions) {
    this.#folder = folder
    this.#options = options
  }

  /** @returns git's standard output */
  async run(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#call(args)
    if (code === 127)
      throw new ShoalError(
        'failed-precondition',
        'git-missing',
        `git is not installed on this host: ${howToInstall('git')}`,
      )
    if (code !== 0) throw gitError(args.join(' '), stderr)
    return stdout
  }

  /** @returns git's error output, or '' on success */
  async try(...args: readonly string[]): Promise<string> {
    const { code, stderr } = await this.#call(args)
    return code === 0 ? '' : stderr || `status ${code}`
  }

  /** Resolves a branch, tag or commit to its local ref name. Undefined if it was not fetched. */
  async find(ref: string): Promise<string | undefined> {
    const names = COMMIT.test(ref)
      ? [ref]
      : ref === 'HEAD'
        ? ['refs/remotes/origin/HEAD', 'refs/remotes/origin/main', 'refs/remotes/origin/master']
        : [ref, `refs/tags/${ref}`, `refs/remotes/origin/${ref.replace(/^refs\/heads\//, '')}`]
    for (const name of names)
      if ((await this.try('rev-parse', '-q', '--verify', `${name}^{commit}`)) === '') return name
    return undefined
  }

  async #call(
    args: readonly string[],
  ): Promise<{ readonly code: number; readonly stdout: string; readonly stderr: string }> {
    const { processes, signal, agentSocket, authorization } = this.#options
    const environment = [
      ...['GIT_DIR', 'GIT_WORK_TREE', 'GIT_INDEX_FILE', 'SSH_AUTH_SOCK'].flatMap(name => ['-u', name]),
      `HOME=${this.#folder}/.git`,
      'GIT_CONFIG_NOSYSTEM=1',
      'GIT_CONFIG_GLOBAL=/dev/null',
      'GIT_TERMINAL_PROMPT=0',
      `GIT_ALLOW_PROTOCOL=${TRANSPORTS}`,
      'GIT_SSH_COMMAND=ssh -F none -o BatchMode=yes -o StrictHostKeyChecking=accept-new',
      ...(agentSocket === undefined ? [] : [`SSH_AUTH_SOCK=${agentSocket}`]),
      ...(authorization === undefined ? [] : ['GIT_CONFIG_COUNT=1', `GIT_CONFIG_KEY_0=${authorization.setting}`]),
    ]
    const settings = ['core.hooksPath=/dev/null', 'advice.detachedHead=false', 'init.defaultBranch=master']
    const command = ['env', ...environment, 'git', ...settings.flatMap(setting => ['-c', setting]), ...args]
    const how = { cwd: this.#folder, signal, env: proxyEnvironment(this.#options.proxies) }
    // WITH_HEADER is a shell script that passes the header from stdin to git, which keeps it off the command line.
    const { code, stdout, stderr } = await (authorization === undefined
      ? processes.run(command, how)
      : processes.run(['sh', '-c', WITH_HEADER, 'sh', ...command], {
          ...how,
          input: lineOf(authorization.header),
        }))
    signal.throwIfAborted()
    return { code, stdout: stdout.toString().trim(), stderr: stderr.toString().trim() }
  }
}

async function* lineOf(text: string): AsyncIterable<Uint8Array> {
  yield Buffer.from(`${text}\n`)
}

function gitError(what: string, output: string): ShoalError {
  return new ShoalError('unavailable', 'git-failed', `git ${what.split(' ').map(withoutPassword).join(' ')}: ${output}`)
}
