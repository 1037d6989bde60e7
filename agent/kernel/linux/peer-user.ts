import koffi from 'koffi'

const SOL_SOCKET = 1
const SO_PEERCRED = process.arch === 'ppc64' ? 21 : 17
/** struct ucred: pid, uid, gid. */
const CREDENTIAL_BYTES = 12

/** @returns a function that gives the user id of the process that connected a Unix socket, if the kernel knows it */
export function loadPeerUser(): (fd: number) => number | undefined {
  const getsockopt = koffi
    .load('libc.so.6')
    .func('int getsockopt(int, int, int, _Inout_ uint32_t *, _Inout_ uint32_t *)')
  return fd => {
    const credentials = new Uint32Array(CREDENTIAL_BYTES / 4)
    const result: unknown = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, credentials, Uint32Array.of(CREDENTIAL_BYTES))
    return result === 0 ? credentials[1] : undefined
  }
}
