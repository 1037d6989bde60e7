import { getSystemErrorMap } from 'node:util'
import koffi, { type KoffiFunc, type LibraryHandle } from 'koffi'
import type { ErrorCode } from '../../../src/base/error-code.ts'
import { ShoalError, type ErrorKind } from '../../../src/base/errors.ts'
import { Limiter } from '../../../src/base/async/limiter.ts'

/**
 * The C functions that Node has no call for. Each returns -1 and sets errno on failure, except posix_spawn, which
 * returns the errno.
 */
export interface Libc {
  mount(source: string | null, target: string, type: string | null, flags: number, data: string | null): number
  /** Resolves with the errno, or 0. errno() is not usable here: other calls may run before the caller continues. */
  mountAsync(
    source: string | null,
    target: string,
    type: string | null,
    flags: number,
    data: string | null,
  ): Promise<number>
  umount2(target: string, flags: number): number
  umount2Async(target: string, flags: number): Promise<number>
  /** Resolves with the errno, 0 for none. */
  syncfsAsync(fd: number): Promise<number>
  mknod(path: string, mode: number, device: number): number
  statvfs(path: string, result: Uint8Array): number
  getxattr(path: string, name: string, value: Uint8Array, size: number): number
  llistxattr(path: Uint8Array, names: Uint8Array, size: number): number
  lgetxattr(path: Uint8Array, name: string, value: Uint8Array, size: number): number
  setxattr(path: string, name: string, value: Uint8Array, size: number, flags: number): number
  socketpair(domain: number, type: number, protocol: number, fds: Int32Array): number
  socket(domain: number, type: number, protocol: number): number
  connect(fd: number, address: Uint8Array, length: number): number
  send(fd: number, bytes: Uint8Array, length: number, flags: number): number
  /** sendmsg(2) with SCM_RIGHTS, without waiting. Returns whether all was sent. */
  sendDescriptor(socket: number, bytes: Uint8Array, fd: number): boolean
  waitpid(pid: number, status: null, options: number): number
  memfdCreate(name: string, flags: number): number
  fcntl(fd: number, command: number, argument: number): number
  ioctl(fd: number, request: number): number
  pidfdOpen(pid: number, flags: number): number
  pidfdGetfd(process: number, fd: number, flags: number): number
  openTree(folder: number, path: string, flags: number): number
  mountSetattr(fd: number, path: string, flags: number, attributes: Uint8Array, size: number): number
  moveMount(fromFd: number, fromPath: string, toFolder: number, to: string, flags: number): number
  schedSetattr(pid: number, attributes: Uint8Array, flags: number): number
  schedGetattr(pid: number, attributes: Uint8Array, size: number, flags: number): number
  spawn(argv: readonly string[], environment: readonly string[], stdio: SpawnStdio): number
  errno(): number
}

/**
 * Descriptors of the child: 0 and 1 are /dev/null, 2 is a file, and from 3 on those of `fds`. Their numbers in this
 * process must be at least 3 + their count.
 */
export interface SpawnStdio {
  readonly stderrPath: string
  /** Program to execute, if it differs from the first argument. */
  readonly program?: string | undefined
  readonly fds: readonly number[]
}

/** koffi allows 256 asynchronous calls, and as many containers may stop at once. */
const LATER_CALLS_MAX = 64

/** System calls whose numbers depend on the architecture: sched_setattr(2) and sched_getattr(2). */
const SCHED_CALLS: Readonly<Partial<Record<NodeJS.Architecture, readonly [set: number, get: number]>>> = {
  x64: [314, 315],
  arm64: [274, 275],
}
/** They fail with ENOSYS. */
const NO_CALLS = [-1, -1] as const

const SOL_SOCKET = 1
const SCM_RIGHTS = 1
const MSG_DONTWAIT_NOSIGNAL = 0x40 | 0x4000
const POSIX_SPAWN_SETSIGMASK = 0x08
const POSIX_SPAWN_SETSID = 0x80
const O_RDWR = 2
const O_CREAT_APPEND = 0o100 | 0o2000 | 1
/** Larger than glibc's posix_spawnattr_t (336), posix_spawn_file_actions_t (80) and sigset_t (128). */
const OPAQUE_SIZE = 512

export function loadLibc(): Libc {
  const lib = koffi.load('libc.so.6')
  const calls = new Limiter(LATER_CALLS_MAX)
  const mount = lib.func(
    'int mount(const char *source, const char *target, const char *type, unsigned long flags, const char *data)',
  )
  const umount2 = lib.func('int umount2(const char *target, int flags)')
  const syncfs = lib.func('int syncfs(int fd)')
  const [setNumber, getNumber] = SCHED_CALLS[process.arch] ?? NO_CALLS
  return {
    mount,
    mountAsync: (source, target, type, flags, data) => errnoOf(calls, mount, source, target, type, flags, data),
    umount2,
    umount2Async: (target, flags) => callAsync(calls, umount2, target, flags),
    syncfsAsync: fd => errnoOf(calls, syncfs, fd),
    statvfs: lib.func('int statvfs(const char *path, uint8_t *result)'),
    mknod: lib.func('int mknod(const char *path, unsigned int mode, unsigned long device)'),
    getxattr: lib.func('intptr_t getxattr(const char *path, const char *name, uint8_t *value, size_t size)'),
    llistxattr: lib.func('intptr_t llistxattr(const uint8_t *path, uint8_t *names, size_t size)'),
    lgetxattr: lib.func('intptr_t lgetxattr(const uint8_t *path, const char *name, uint8_t *value, size_t size)'),
    setxattr: lib.func(
      'int setxattr(const char *path, const char *name, const uint8_t *value, size_t size, int flags)',
    ),
    socketpair: lib.func('int socketpair(int domain, int type, int protocol, int32_t *fds)'),
    memfdCreate: lib.func('int memfd_create(const char *name, unsigned int flags)'),
    fcntl: lib.func('int fcntl(int fd, int command, int argument)'),
    ioctl: lib.func('int ioctl(int fd, unsigned long request)'),
    // System calls by number, which is the same on all architectures: older C libraries have no wrappers.
    pidfdOpen: systemCall(lib, 434, 'long pid, unsigned long flags'),
    pidfdGetfd: systemCall(lib, 438, 'long process, long fd, unsigned long flags'),
    openTree: systemCall(lib, 428, 'long folder, const char *path, unsigned long flags'),
    mountSetattr: systemCall(
      lib,
      442,
      'long fd, const char *path, unsigned long flags, const uint8_t *attributes, size_t size',
    ),
    moveMount: systemCall(
      lib,
      429,
      'long fromFd, const char *fromPath, long toFolder, const char *to, unsigned long flags',
    ),
    schedSetattr: systemCall(lib, setNumber, 'long pid, const uint8_t *attributes, unsigned long flags'),
    schedGetattr: systemCall(lib, getNumber, 'long pid, uint8_t *attributes, unsigned long size, unsigned long flags'),
    socket: lib.func('int socket(int domain, int type, int protocol)'),
    connect: lib.func('int connect(int fd, const uint8_t *address, unsigned int length)'),
    send: lib.func('intptr_t send(int fd, const uint8_t *bytes, size_t length, int flags)'),
    sendDescriptor: createSendDescriptor(lib),
    waitpid: lib.func('int waitpid(int pid, void *status, int options)'),
    spawn: createSpawn(lib),
    errno: () => koffi.errno(),
  }
}

function systemCall(lib: LibraryHandle, number: number, parameters: string): (...args: unknown[]) => number {
  const call = lib.func(`long syscall(long number, ${parameters})`) as (...args: unknown[]) => number
  return (...args) => Number(call(number, ...args))
}

type Callable = KoffiFunc<(...args: unknown[]) => unknown>

function callAsync(calls: Limiter, fn: Callable, ...args: unknown[]): Promise<number> {
  return later(calls, fn, args, result => result)
}

function errnoOf(calls: Limiter, fn: Callable, ...args: unknown[]): Promise<number> {
  return later(calls, fn, args, result => (result === 0 ? 0 : koffi.errno()))
}

/** Calls a function on another thread. @param read called at once after it, while errno() is still valid */
function later(
  calls: Limiter,
  fn: Callable,
  args: readonly unknown[],
  read: (result: number) => number,
): Promise<number> {
  return calls.run(
    () =>
      new Promise((resolve, reject) => {
        fn.async(...args, (error: Error | null, result: unknown) => {
          if (error === null) resolve(read(result as number))
          else reject(error)
        })
      }),
  )
}

function createSendDescriptor(lib: LibraryHandle): Libc['sendDescriptor'] {
  const part = koffi.struct({ bytes: 'const uint8_t *', length: 'size_t' })
  const message = koffi.struct({
    name: 'void *',
    nameLength: 'uint32_t',
    parts: koffi.pointer(part),
    partCount: 'size_t',
    control: 'const uint8_t *',
    controlLength: 'size_t',
    flags: 'int',
  })
  const sendmsg = lib.func('sendmsg', 'intptr_t', ['int', koffi.pointer(message), 'int'])
  return (socket, bytes, fd) => {
    // struct cmsghdr: u64 length of itself and the descriptor, level, type
    const control = Buffer.alloc(24)
    control.writeBigUInt64LE(20n)
    control.writeInt32LE(SOL_SOCKET, 8)
    control.writeInt32LE(SCM_RIGHTS, 12)
    control.writeInt32LE(fd, 16)
    const parts = [{ bytes, length: bytes.length }]
    const { length: controlLength } = control
    const sent = sendmsg(
      socket,
      { name: null, nameLength: 0, parts, partCount: 1, control, controlLength, flags: 0 },
      MSG_DONTWAIT_NOSIGNAL,
    ) as number
    return sent === bytes.length
  }
}

function createSpawn(lib: LibraryHandle): Libc['spawn'] {
  const actionsInit = lib.func('int posix_spawn_file_actions_init(void *actions)')
  const actionsOpen = lib.func(
    'int posix_spawn_file_actions_addopen(void *actions, int fd, const char *path, int flags, unsigned int mode)',
  )
  const actionsDup = lib.func('int posix_spawn_file_actions_adddup2(void *actions, int from, int to)')
  const actionsCloseFrom = optional(() =>
    lib.func('int posix_spawn_file_actions_addclosefrom_np(void *actions, int from)'),
  )
  const actionsDestroy = lib.func('int posix_spawn_file_actions_destroy(void *actions)')
  const attrInit = lib.func('int posix_spawnattr_init(void *attributes)')
  const attrFlags = lib.func('int posix_spawnattr_setflags(void *attributes, short flags)')
  const attrMask = lib.func('int posix_spawnattr_setsigmask(void *attributes, void *mask)')
  const posixSpawn = lib.func(
    'int posix_spawn(_Out_ int *pid, const char *path, void *actions, void *attributes, const char **argv, const ' +
      'char **environment)',
  )
  return (argv, environment, stdio) => {
    const actions = Buffer.alloc(OPAQUE_SIZE)
    const attributes = Buffer.alloc(OPAQUE_SIZE)
    actionsInit(actions)
    actionsOpen(actions, 0, '/dev/null', O_RDWR, 0)
    actionsOpen(actions, 1, '/dev/null', O_RDWR, 0)
    actionsOpen(actions, 2, stdio.stderrPath, O_CREAT_APPEND, 0o600)
    for (const [at, fd] of stdio.fds.entries()) actionsDup(actions, fd, 3 + at)
    // LevelDB opens its files without close-on-exec, and the new process may live longer than they do.
    actionsCloseFrom?.(actions, 3 + stdio.fds.length)
    attrInit(attributes)
    attrFlags(attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK)
    attrMask(attributes, Buffer.alloc(OPAQUE_SIZE))
    const pid = [0]
    const errno = posixSpawn(
      pid,
      stdio.program ?? argv[0],
      actions,
      attributes,
      [...argv, null],
      [...environment, null],
    ) as number
    actionsDestroy(actions)
    if (errno !== 0) throw new ShoalError('internal', 'spawn-failed', `cannot start ${argv[0]}: ${errnoName(errno)}`)
    return pid[0] ?? 0
  }
}

/** Undefined if the C library lacks the function: this one came with glibc 2.34. */
function optional<T>(load: () => T): T | undefined {
  try {
    return load()
  } catch {
    return undefined
  }
}

/** "ENOENT" for 2. */
export function errnoName(errno: number): string {
  return Object.entries(koffi.os.errno).find(([, number]) => number === errno)?.[0] ?? `errno ${errno}`
}

/** Errors of network file systems for which libuv has other words than Go, or none. */
const GO_TEXTS: Readonly<Record<number, string>> = {
  95: 'operation not supported',
  113: 'no route to host',
  115: 'operation now in progress',
  116: 'stale file handle',
  126: 'required key not available',
  127: 'key has expired',
  128: 'key has been revoked',
}

/** Go's text for the errno: "no such file or directory" for 2. */
export function errnoText(errno: number): string {
  return GO_TEXTS[errno] ?? getSystemErrorMap().get(-errno)?.[1] ?? errnoName(errno)
}

export function errnoError(kind: ErrorKind, code: ErrorCode, what: string, errno: number): ShoalError {
  return new ShoalError(kind, code, `${what}: ${errnoName(errno)}`)
}
