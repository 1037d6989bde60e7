import { existsSync, mkdirSync, statSync } from 'node:fs'
import { runProgram, type ProgramResult } from '../../../system/run-program.ts'
import { TEXT as SANDBOX } from './sandbox.sh.js'

/** Distributions give this number to no account, so no process of the host can look into a sandbox. */
export const SANDBOX_USER = 65_533
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const DEVICES = ['/dev/null', '/dev/urandom']
/** With the daemon all ends: each process kills the next one when it dies. `unshare` itself would ignore SIGTERM. */
const DIE_WITH_PARENT = ['setpriv', '--pdeathsig', 'KILL']
const NAMESPACES = ['unshare', '--mount', '--ipc', '--pid', '--fork', '--kill-child']

export interface Mount {
  readonly from: string
  /** Default: as on the host. */
  readonly at?: string
  readonly isWritable?: boolean
}

/** All that a program finds. */
export interface Sandbox {
  /** An empty folder of the host, which stays empty. */
  readonly root: string
  /** What the host lacks is left out. */
  readonly mounts: readonly Mount[]
  /** Texts by their paths. They belong to root, are only in memory, and in no other mount namespace. */
  readonly files?: Readonly<Record<string, string>>
  readonly hasNetwork: boolean
  readonly environment?: Readonly<Record<string, string>>
  readonly folder?: string
  /** Options of `prlimit`. */
  readonly limits?: readonly string[]
}

/** Runs a program without privileges, and without the host's files, processes and variables. */
export async function runInSandbox(
  command: readonly string[],
  sandbox: Sandbox,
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
  const inner = [...NAMESPACES, ...(hasNetwork ? [] : ['--net']), 'sh', '-c', SANDBOX, 'sandbox']
  return runProgram([...outer, ...inner, root, String(SANDBOX_USER), folder, ...command], {
    ...options,
    environment: { PATH, HOME: '/nonexistent', ...environment },
    folder: '/',
    input: `${encodeFiles(sandbox).join('\n')}\n\n${options.input ?? ''}`,
  })
}

function encodeFiles({ root, mounts, files }: Sandbox): readonly string[] {
  const wanted: readonly Mount[] = [...mounts, ...DEVICES.map(from => ({ from }))]
  const present = wanted.filter(({ from }) => existsSync(from))
  const field = (path: string): string =>
    path.replace(/[ \t\n\\]/g, found => `\\${found.charCodeAt(0).toString(8).padStart(3, '0')}`)
  const table = present.map(
    ({ from, at = from, isWritable }) =>
      `${field(from)} ${field(root + at)} none bind,${isWritable ? 'rw' : 'ro'},nosuid,X-mount.mkdir\n`,
  )
  // A file is mounted on a file.
  const points = present.flatMap(({ from, at = from }) => (statSync(from).isDirectory() ? [] : [[at, ''] as const]))
  const all = {
    ...Object.fromEntries(points),
    '/tmp/fstab': table.join(''),
    '/etc/passwd': `shoal:x:${SANDBOX_USER}:${SANDBOX_USER}::/nonexistent:/bin/sh\n`,
    ...files,
  }
  return Object.entries(all).flatMap(([path, text]) => [path, text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')])
}
