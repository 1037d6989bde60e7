import { closeSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { loadLibc } from './libc.ts'

/** __SO_ACCEPTCON in /proc/net/unix */
const IS_LISTENING = '00010000'
const F_DUPFD_CLOEXEC = 1030

/**
 * Finds this process's listening descriptor of a Unix socket.
 * @param older descriptors to skip: those of earlier sockets at the same path
 */
export function listenerAt(path: string, older: readonly number[] = []): number | undefined {
  return descriptorsOf('self', listeningInodesAt(path)).find(fd => !older.includes(fd))
}

/**
 * Takes over listening sockets of this path that processes called `holder` kept open after the serving process ended.
 * Clients with the socket's file can still connect to them. Empty if another program serves one of them, or before
 * Linux 5.6.
 * @returns new descriptors, owned by the caller
 */
export function takeListeners(path: string, holder: string): readonly number[] {
  const inodes = listeningInodesAt(path)
  if (inodes.size === 0) return []
  const found = new Map<string, { readonly pid: number; readonly fd: number }>()
  for (const pid of readdirSync('/proc')
    .filter(name => /^\d+$/.test(name))
    .map(Number))
    for (const fd of descriptorsOf(String(pid), inodes)) {
      if (readOrNothing(() => readFileSync(`/proc/${pid}/comm`, 'utf8').trim()) !== holder) return []
      found.set(readOrNothing(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? '', { pid, fd })
    }
  const libc = loadLibc()
  return [...found.values()].flatMap(({ pid, fd }) => {
    const pidfd = libc.pidfdOpen(pid, 0)
    if (pidfd < 0) return []
    const taken = libc.pidfdGetfd(pidfd, fd, 0)
    closeSync(pidfd)
    return taken < 0 ? [] : [taken]
  })
}

/** @returns a second descriptor of a listening socket, owned by the caller */
export function duplicateListener(fd: number): number {
  return loadLibc().fcntl(fd, F_DUPFD_CLOEXEC, 0)
}

/** The sockets that listen at the path, named as in /proc/PID/fd: "socket:[inode]". */
function listeningInodesAt(path: string): ReadonlySet<string> {
  const rows = readFileSync('/proc/net/unix', 'utf8')
    .split('\n')
    .map(line => line.split(/\s+/))
  return new Set(
    rows.filter(row => row[3] === IS_LISTENING && row.slice(7).join(' ') === path).map(row => `socket:[${row[6]}]`),
  )
}

function descriptorsOf(pid: string, sockets: ReadonlySet<string>): readonly number[] {
  const folder = `/proc/${pid}/fd`
  return (readOrNothing(() => readdirSync(folder)) ?? [])
    .filter(fd => sockets.has(readOrNothing(() => readlinkSync(`${folder}/${fd}`)) ?? ''))
    .map(Number)
}

/** Processes and descriptors may disappear at any time, and some are not readable even for root. */
function readOrNothing<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}
