import { open } from 'node:fs/promises'

/** The same values on amd64 and arm64. */
const F_SETSIG = 10
const F_SETLEASE = 1024
const F_RDLCK = 0
const SIGURG = 23
const EAGAIN = 11

/**
 * Whether any process has a regular file open or mapped for writing: Linux then refuses a read lease on it. False on a
 * file system without leases.
 */
export async function isOpenForWriting(path: string): Promise<boolean> {
  const koffi = (await import('koffi')).default
  const fcntl = koffi.load(null).func('int fcntl(int fd, int command, int argument)')
  const file = await open(path, 'r')
  try {
    // A writer that comes before the lease ends would send SIGIO, which ends this process. SIGURG is ignored.
    fcntl(file.fd, F_SETSIG, SIGURG)
    return fcntl(file.fd, F_SETLEASE, F_RDLCK) !== 0 && koffi.errno() === EAGAIN
  } finally {
    await file.close()
  }
}
