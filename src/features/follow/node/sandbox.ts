import { existsSync, mkdirSync, statSync } from 'node:fs'
import { runProgram, type ProgramResult } from '../../../system/run-program.ts'
import { TEXT as SANDBOX } from './sandbox.sh.js'

/** UID of sandboxed programs. Distributions assign it to no account, so no host user can inspect a sandbox. */
export const SANDBOX_UID = 65_533
const SANDBOX_PATH_ENV = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const DEVICES = ['/dev/null', '/dev/urandom']
/**
 * Command prefix that kills a process when its parent dies, so that sandboxes end with the daemon. Uses SIGKILL,
 * because `unshare` ignores SIGTERM.
 */
const DIE_WITH_PARENT = ['setpriv', '--pdeathsig', 'KILL']
const UNSHARE_COMMAND = ['unshare', '--mount', '--ipc', '--pid', '--fork', '--kill-child']

export interface Mount {
  readonly from: string
  /** Path inside the sandbox; defaults to the host path. */
  readonly at?: string
  readonly isWritable?: boolean
}

/** Everything that a sandboxed program can access. */
export interface SandboxSpec {
  /** Host folder used as the mount point of the sandbox's root. It stays empty on the host. */
  readonly root: string
  /** Bind mounts. Sources that do not exist on the host are skipped. */
  readonly mounts: readonly Mount[]
  /** Files to create, by path. They are owned by root, live in memory, and are visible only in the sandbox. */
  readonly files?: Readonly<Record<string, string>>
  readonly hasNetwork: boolean
  readonly environment?: Readonly<Record<string, string>>
  readonly folder?: string
  /** Options of `prlimit`. */
  readonly limits?: readonly string[]
}

/**
 * Runs a program without privileges, and without the host's files, processes and variables. Checking each path that a
 * Compose file or build can name instead would fail with the first forgotten key.
 */
export async function runInSandbox(
  command: readonly string[],
  sandbox: SandboxSpec,
  options: { readonly signal: AbortSignal; readonly stdoutBytesMax: number; readonly input?: string },
): Promise<ProgramResult> {
  const { root, hasNetwork, environment, folder = '/', limits = [] } = sandbox
  mkdirSync(root, { recursive: true, mode: 0o700 })
  const outer = [
    ...DIE_WITH_PARENT,
    'sh',
    '-c',
    '"$@"; exit',
    'sh',
    ...DIE_WITH_PARENT,
    'prlimit',
    '--core=0',
    ...limits,
  ]
  const inner = [...UNSHARE_COMMAND, ...(hasNetwork ? [] : ['--net']), 'sh', '-c', SANDBOX, 'sandbox']
  return runProgram([...outer, ...inner, root, String(SANDBOX_UID), folder, ...command], {
    ...options,
    environment: { PATH: SANDBOX_PATH_ENV, HOME: '/nonexistent', ...environment },
    folder: '/',
    input: `${encodeFilesAndMounts(sandbox).join('\n')}\n\n${options.input ?? ''}`,
  })
}

function encodeFilesAndMounts({ root, mounts, files }: SandboxSpec): readonly string[] {
  const wanted: readonly Mount[] = [...mounts, ...DEVICES.map(from => ({ from }))]
  const present = wanted.filter(({ from }) => existsSync(from))
  const field = (path: string): string =>
    path.replace(/[ \t\n\\]/g, found => `\\${found.charCodeAt(0).toString(8).padStart(3, '0')}`)
  const table = present.map(
    ({ from, at = from, isWritable }) =>
      `${field(from)} ${field(root + at)} none bind,${isWritable ? 'rw' : 'ro'},nosuid,X-mount.mkdir\n`,
  )
  // Bind-mounting a file needs an empty file as the mount point.
  const points = present.flatMap(({ from, at = from }) => (statSync(from).isDirectory() ? [] : [[at, ''] as const]))
  const all = {
    ...Object.fromEntries(points),
    '/tmp/fstab': table.join(''),
    '/etc/passwd': `shoal:x:${SANDBOX_UID}:${SANDBOX_UID}::/nonexistent:/bin/sh\n`,
    ...files,
  }
  return Object.entries(all).flatMap(([path, text]) => [path, text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')])
}
