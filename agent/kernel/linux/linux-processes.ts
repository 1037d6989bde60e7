import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { connect, Socket } from 'node:net'
import { isAbsolute, join } from 'node:path'
import { Readable, type Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { descriptorOf } from '../../../src/base/descriptors.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { parseProcStat } from '../../../src/base/text/proc-stat.ts'
import { howToInstall, isHostProgram } from '../host-programs.ts'
import type {
  DatagramSender,
  HeldPath,
  KernelProcesses,
  MemoryFile,
  RunOptions,
  RunResult,
  SpawnedMonitor,
} from '../kernel.ts'
import { connectDatagram } from './datagram-sender.ts'
import { errnoError, type Libc } from './libc.ts'
import { preferShortTurns, raisePriority } from './cpu-scheduling.ts'

const OUTPUT_BUFFER_BYTES = 1 << 18
const AF_UNIX = 1
const SOCK_STREAM_CLOEXEC = 1 | 0o2000000
const WNOHANG = 1
/** Poll intervals for the end of a monitor: it exits milliseconds after its container, which may run for years. */
const REAP_FIRST_MS = 5
const REAP_MAX_MS = 5000
const FOLDERS = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']
const PATH = `PATH=${FOLDERS.join(':')}`
/** Helpers that hash with OpenSSL use the same processor features as the daemon. */
const ENVIRONMENT = { PATH: PATH.slice(5), OPENSSL_ia32cap: process.env['OPENSSL_ia32cap'] }
/** memfd_create(2): close-on-exec and sealable. 0x10: executable regardless of vm.memfd_noexec (since Linux 6.3). */
const MFD_CLOEXEC_SEALABLE = 0x1 | 0x2
const MFD_EXEC = 0x10
/** fcntl(2) F_ADD_SEALS with F_SEAL_SEAL, _SHRINK, _GROW and _WRITE. */
const F_ADD_SEALS = 1033
const ALL_SEALS = 0xf
/** ioctl_ns(2) */
const NS_GET_USERNS = 0xb701

export class LinuxProcesses implements KernelProcesses {
  readonly #sealed = new Map<string, { readonly version: string; readonly copy: string }>()
  readonly #libc: Libc

  constructor(libc: Libc) {
    this.#libc = libc
  }

  findProgram(name: string): string | undefined {
    return (isAbsolute(name) ? [name] : FOLDERS.map(folder => join(folder, name))).find(isProgram)
  }

  sealProgram(name: string): string {
    const path = this.findProgram(name)
    const stats = path === undefined ? undefined : statSync(path, { throwIfNoEntry: false })
    const [known, version] = [this.#sealed.get(name), `${stats?.ino} ${stats?.ctimeMs}`]
    if (known !== undefined && (stats === undefined || known.version === version)) return known.copy
    if (path === undefined)
      throw new ShoalError(
        'failed-precondition',
        'spawn-failed',
        `cannot find the program ${name} in ${FOLDERS.join(', ')}; is it installed?`,
      )
    const executable = this.#libc.memfdCreate(name, MFD_CLOEXEC_SEALABLE | MFD_EXEC)
    const fd = executable >= 0 ? executable : this.#libc.memfdCreate(name, MFD_CLOEXEC_SEALABLE)
    if (fd < 0)
      throw errnoError('resource-exhausted', 'spawn-failed', `cannot copy ${path} into memory`, this.#libc.errno())
    writeFileSync(fd, readFileSync(path))
    if (this.#libc.fcntl(fd, F_ADD_SEALS, ALL_SEALS) !== 0)
      throw errnoError('internal', 'spawn-failed', `cannot seal the copy of ${path}`, this.#libc.errno())
    // An earlier copy stays open, since a start may be using it.
    const copy = `/proc/${process.pid}/fd/${fd}`
    this.#sealed.set(name, { version, copy })
    return copy
  }

  memoryFile(name: string, text: string): MemoryFile {
    const fd = this.#libc.memfdCreate(name, MFD_CLOEXEC_SEALABLE)
    if (fd < 0) throw errnoError('resource-exhausted', 'spawn-failed', 'cannot make a memory file', this.#libc.errno())
    writeFileSync(fd, text)
    return { fd, path: `/proc/${process.pid}/fd/${fd}`, [Symbol.dispose]: () => closeSync(fd) }
  }

  readParentsMemoryFile(pid: number, name: string): string | undefined {
    try {
      const folder = `/proc/${parseProcStat(readFileSync(`/proc/${pid}/stat`, 'utf8')).parent}/fd`
      const fd = readdirSync(folder).find(each => linkTarget(join(folder, each)) === `/memfd:${name} (deleted)`)
      return fd === undefined ? undefined : readFileSync(join(folder, fd), 'utf8')
    } catch (error) {
      if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined // It has ended.
      throw error
    }
  }

  preferShortTurns(pid: number): void {
    preferShortTurns(this.#libc, pid)
  }

  raisePriority(pid: number): void {
    raisePriority(pid)
  }

  spawnMonitor(argv: readonly string[], options: Parameters<KernelProcesses['spawnMonitor']>[1]): SpawnedMonitor {
    const pairs: (readonly [number, number])[] = []
    let pid: number
    try {
      for (let at = 0; at < (options.withClient === true ? 2 : 1); at++) pairs.push(this.#socketPair())
      pid = this.#libc.spawn(argv, [PATH], {
        stderrPath: options.stderrPath,
        program: options.program,
        fds: [...pairs.map(([, theirs]) => theirs), ...(options.keeps ?? [])],
      })
    } catch (error) {
      for (const [ours] of pairs) closeSync(ours)
      throw error
    } finally {
      for (const [, theirs] of pairs) closeSync(theirs)
    }
    const [control, client] = pairs.map(
      ([ours]) => new Socket({ fd: ours, readable: true, writable: true, allowHalfOpen: false }),
    ) as [Socket, Socket?]
    control.once('close', () => this.#reap(pid, REAP_FIRST_MS))
    return { pid, control, ...(client === undefined ? {} : { client }) }
  }

  /**
   * Polls instead of blocking: a closed connection does not mean that the monitor ended, and a blocked pool thread
   * would keep the daemon from exiting.
   */
  #reap(pid: number, delayMs: number): void {
    if (this.#libc.waitpid(pid, null, WNOHANG) !== 0) return
    setTimeout(() => this.#reap(pid, Math.min(2 * delayMs, REAP_MAX_MS)), delayMs).unref()
  }

  async run(argv: readonly string[], options: RunOptions = {}): Promise<RunResult> {
    const [command = '', ...args] = argv
    const child = spawn(command, args, {
      stdio: ['pipe', 'pipe', 'pipe', ...(options.fd === undefined ? [] : [options.fd])],
      env: { ...ENVIRONMENT, ...options.env },
      cwd: options.cwd,
      signal: options.signal,
    }) as ChildProcessWithoutNullStreams
    if (child.pid !== undefined) options.onSpawn?.(child.pid)
    const parts = [
      exitCode(child, command),
      collect(child.stdout, options.onStdout),
      collect(child.stderr, options.onStderr),
      feed(options.input ?? Readable.from([]), child.stdin),
    ] as const
    // The caller may remove the tool's files: it has ended then, also after a failure.
    await Promise.allSettled(parts)
    const [code, stdout, stderr] = await Promise.all(parts)
    return { code, stdout, stderr }
  }

  filter(argv: readonly string[], input?: AsyncIterable<Uint8Array>): Readable {
    return filterStream(argv, input)
  }

  connect(path: string): Promise<Duplex> {
    return new Promise((resolve, reject) => {
      const socket = connect(path)
      socket.once('error', error =>
        reject(
          new ShoalError('unavailable', 'connect-failed', `cannot connect to ${path}: ${error.message}`, {
            cause: error,
          }),
        ),
      )
      socket.once('connect', () => {
        socket.removeAllListeners('error')
        resolve(socket)
      })
    })
  }

  sendDescriptor(connection: Duplex, bytes: Uint8Array, fd: number): boolean {
    const socket = descriptorOf(connection)
    return socket !== undefined && connection.writableLength === 0 && this.#libc.sendDescriptor(socket, bytes, fd)
  }

  takeDescriptors(pid: number, fds: readonly number[]): readonly number[] | undefined {
    const owner = this.#libc.pidfdOpen(pid, 0)
    if (owner < 0) return undefined
    const copies = fds.map(fd => this.#libc.pidfdGetfd(owner, fd, 0)).filter(fd => fd >= 0)
    closeSync(owner)
    if (copies.length === fds.length) return copies
    for (const fd of copies) closeSync(fd)
    return undefined
  }

  connectDatagram(path: string): DatagramSender | undefined {
    return connectDatagram(this.#libc, path)
  }

  userNamespaceOf(netnsPath: string): HeldPath | undefined {
    const netns = openSync(netnsPath, 'r')
    try {
      const fd = this.#libc.ioctl(netns, NS_GET_USERNS)
      if (fd < 0)
        throw errnoError(
          'internal',
          'userns-failed',
          `cannot determine the user namespace of ${netnsPath}`,
          this.#libc.errno(),
        )
      const close = (): void => closeSync(fd)
      if (fstatSync(fd).ino !== statSync('/proc/self/ns/user').ino)
        return { path: `/proc/${process.pid}/fd/${fd}`, close }
      close()
      return undefined
    } finally {
      closeSync(netns)
    }
  }

  kill(pid: number, signal: number): boolean {
    try {
      process.kill(pid, signal)
      return true
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false
      throw error
    }
  }

  startTicks(pid: number): number | undefined {
    try {
      return parseProcStat(readFileSync(`/proc/${pid}/stat`, 'utf8')).startTicks
    } catch {
      return undefined // No such process.
    }
  }

  #socketPair(): readonly [number, number] {
    const pair = new Int32Array(2)
    if (this.#libc.socketpair(AF_UNIX, SOCK_STREAM_CLOEXEC, 0, pair) !== 0)
      throw errnoError('resource-exhausted', 'spawn-failed', 'cannot make a socket pair', this.#libc.errno())
    const [ours = -1, theirs = -1] = pair
    return [ours, theirs]
  }
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

/**
 * Starts the tool with the first read. A Readable and no generator, since each of those costs as much for a piece as
 * reading it.
 */
function filterStream([command = '', ...args]: readonly string[], input?: AsyncIterable<Uint8Array>): Readable {
  let child: ReturnType<typeof spawn> | undefined
  const start = (): NonNullable<typeof child> => {
    const started = spawn(command, args, { stdio: 'pipe', env: ENVIRONMENT })
    const stderr = collect(started.stderr)
    stderr.catch(() => undefined)
    const ended = Promise.all([
      exitCode(started, command),
      new Promise(resolve => started.stdout.once('close', resolve)),
      feed(input ?? Readable.from([]), started.stdin),
    ])
    started.stdout.on('data', (chunk: Buffer) => {
      if (!output.push(chunk)) started.stdout.pause()
    })
    const finish = async (): Promise<void> => {
      const [code] = await ended
      if (code !== 0)
        throw new ShoalError('invalid-argument', 'tool-failed', `${command}: ${(await stderr).toString().trim()}`)
      output.push(null)
    }
    finish().catch((error: unknown) => output.destroy(error as Error))
    return started
  }
  const output = new Readable({
    highWaterMark: OUTPUT_BUFFER_BYTES,
    read: () => {
      child ??= start()
      child.stdout?.resume()
    },
    destroy: (error, callback) => {
      child?.kill('SIGKILL')
      callback(error)
    },
  })
  return output
}

function exitCode(child: ReturnType<typeof spawn>, command: string): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once('error', (error: NodeJS.ErrnoException) => {
      const remedy = error.code === 'ENOENT' && isHostProgram(command) ? howToInstall(command) : 'is it installed?'
      reject(
        new ShoalError('failed-precondition', 'spawn-failed', `cannot run ${command}: ${error.message}; ${remedy}`, {
          cause: error,
        }),
      )
    })
    child.once('exit', (code, signal) => resolve(code ?? (signal === null ? 1 : 137)))
  })
}

async function collect(stream: AsyncIterable<Uint8Array>, take?: (chunk: Uint8Array) => void): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  for await (const chunk of stream) {
    if (take === undefined) chunks.push(chunk)
    else take(chunk)
  }
  return Buffer.concat(chunks)
}

/** If a tool stops reading early, its exit status has the reason. Errors of the input go to the caller. */
async function feed(input: AsyncIterable<Uint8Array>, sink: NodeJS.WritableStream): Promise<void> {
  try {
    await pipeline(input instanceof Readable ? input : Readable.from(input, { objectMode: false }), sink)
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code
    if (code !== 'EPIPE' && code !== 'ERR_STREAM_PREMATURE_CLOSE' && code !== 'ERR_STREAM_DESTROYED') throw error
  }
}

function linkTarget(path: string): string | undefined {
  try {
    return readlinkSync(path)
  } catch {
    return undefined // The descriptor was closed meanwhile.
  }
}
