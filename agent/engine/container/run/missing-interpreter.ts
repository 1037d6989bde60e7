import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { ConfinedRoot } from '../../files/confined-root.ts'
import type { OciMount } from '../../runtime/oci-spec.ts'
import { resolveInOwnRoot, resolveInRoot } from '../../runtime/path-in-root.ts'

/** The kernel reads at most this much of a "#!" line. */
const LINE_BYTES_MAX = 256

/**
 * The root file system and mounts of a container that is about to start. They are safe to read only while no process
 * runs in that root.
 */
export interface Files {
  readonly rootfs: string
  readonly mounts: readonly OciMount[]
}
export interface Command {
  readonly args: readonly string[]
  readonly env: readonly string[]
  readonly cwd: string
}

/**
 * Reads the start of a file in the container. Null when it does not exist, undefined when the host cannot resolve it.
 */
type ReadStart = (path: string) => Promise<string | null | undefined>

/**
 * The interpreter of a script, if the container does not have it. The kernel would report the script itself as missing.
 * Undefined for all other commands, and where the host cannot resolve the path.
 */
export async function missingInterpreter(files: Files | ConfinedRoot, command: Command): Promise<string | undefined> {
  const read: ReadStart = path => (files instanceof ConfinedRoot ? readRunning(files, path) : readStopped(files, path))
  for (const name of programsOf((await findProgram(read, command, command.args[0] ?? '')) ?? ''))
    if ((await findProgram(read, command, name)) === null) return name
  return undefined
}

/**
 * The programs that a "#!" line needs: its first word and, for `env`, the single argument. A trailing carriage return
 * is part of the name.
 */
function programsOf(start: string): readonly string[] {
  const [, interpreter, more] = /^#![ \t]*([^ \t\n\0]+)([^\n]*)\n/.exec(start) ?? []
  if (interpreter === undefined) return []
  const [, sought] = /^[ \t]+([^- \t=][^ \t=]*)$/.exec(more ?? '') ?? []
  return sought === undefined || !interpreter.endsWith('/env') ? [interpreter] : [interpreter, sought]
}

/** Reads the start of the program, searched in PATH. */
async function findProgram(read: ReadStart, { env, cwd }: Command, name: string): Promise<string | null | undefined> {
  const path = env.find(entry => entry.startsWith('PATH='))?.slice('PATH='.length) ?? ''
  const folders = name.startsWith('/') ? ['/'] : name.includes('/') ? [cwd] : path.split(':')
  for (const folder of folders) {
    const start = await read(join(folder, name))
    if (start !== null) return start
  }
  return null
}

async function readStopped(files: Files, path: string): Promise<string | null | undefined> {
  const containerPath = join('/', relative(files.rootfs, resolveInOwnRoot(files.rootfs, path)))
  const mount = files.mounts
    .filter(({ destination }) => `${containerPath}/`.startsWith(join(destination, '/')))
    .toSorted((a, b) => b.destination.length - a.destination.length)[0]
  if (mount === undefined) return readFromRootfs(join(files.rootfs, containerPath))
  const at = await hostPathInMount(mount, containerPath)
  if (at === undefined) return undefined
  const found = await stat(at).catch((error: NodeJS.ErrnoException) => error)
  if (found instanceof Error) return isMissing(found) ? null : ''
  return found.isFile() ? readStart(at) : null
}

/** Reads from a running container, which may change its links meanwhile. */
async function readRunning(root: ConfinedRoot, path: string): Promise<string | null | undefined> {
  try {
    await using file = await root.find(path, { follow: true })
    return file.stat.isFile() ? await readStart(file.path) : null
  } catch (error) {
    return isMissing(error as NodeJS.ErrnoException) ? null : undefined
  }
}

function isMissing({ code }: NodeJS.ErrnoException): boolean {
  return code === 'ENOENT' || code === 'ENOTDIR'
}

/** Reads from the root file system synchronously. That is safe because it is local, whereas a mount may be remote. */
function readFromRootfs(path: string): string | null {
  try {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return null
    const fd = openSync(path, 'r')
    try {
      const buffer = Buffer.alloc(LINE_BYTES_MAX)
      return buffer.toString('latin1', 0, readSync(fd, buffer, 0, LINE_BYTES_MAX, 0))
    } finally {
      closeSync(fd)
    }
  } catch (error) {
    return isMissing(error as NodeJS.ErrnoException) ? null : ''
  }
}

async function hostPathInMount(mount: OciMount, containerPath: string): Promise<string | undefined> {
  const rest = relative(mount.destination, containerPath)
  const found = join(mount.source, rest)
  // Give up if the path crosses a symlink inside the mount: it may point anywhere in the container.
  const isPlain = mount.type === 'bind' && (rest === '' || (await resolveInRoot(mount.source, rest)) === found)
  return isPlain ? found : undefined
}

/** The first bytes of a file; "" when it is unreadable, which the runtime will report. */
async function readStart(path: string): Promise<string> {
  try {
    await using file = await open(path)
    const { buffer, bytesRead } = await file.read(Buffer.alloc(LINE_BYTES_MAX), 0, LINE_BYTES_MAX, 0)
    return buffer.toString('latin1', 0, bytesRead)
  } catch {
    return ''
  }
}
