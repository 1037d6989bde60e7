import { Readable } from 'node:stream'
import { ShoalError } from '../../../src/base/errors.ts'
import type { DiskFigures, KernelProcesses } from '../kernel.ts'
import { HOLDER } from './user-namespaces.ts'

/** The errno of a call, 0 for success. */
export type CallResult = number | 'timeout'

type Running = ReturnType<KernelProcesses['run']>

/** Extra wait after the timeout, before giving up on a process that is stuck in the kernel. */
const GRACE_MS = 2_000
/** What run() reports for a process that a signal has ended. */
const SIGNALLED = 137

/** System calls on network file systems, with a timeout. Each runs in its own process (agent/monitor/mount.c). */
export class TimedMounts {
  readonly #processes: Pick<KernelProcesses, 'run'>
  /** Paths whose measuring process has not ended. A FUSE server can hold one even after it was killed. */
  readonly #measuring = new Set<string>()

  constructor(processes: Pick<KernelProcesses, 'run'>) {
    this.#processes = processes
  }

  mount(
    fields: readonly [source: string, type: string, data: string],
    target: string,
    flags: number,
    timeoutMs: number,
  ): Promise<CallResult> {
    return this.#call(
      timeoutMs,
      ['mount', target, String(flags)],
      fields.map(field => `${field.split('\0')[0]}\0`).join(''),
    )
  }
  unmount(target: string, timeoutMs: number): Promise<CallResult> {
    return this.#call(timeoutMs, ['unmount', target])
  }
  statfs(path: string, timeoutMs: number): Promise<CallResult> {
    return this.#call(timeoutMs, ['statfs', path])
  }

  /** Like statfs(), but with the figures in place of errno 0. */
  async measure(path: string, timeoutMs: number): Promise<DiskFigures | CallResult> {
    if (this.#measuring.has(path)) return 'timeout'
    this.#measuring.add(path)
    const running = this.#start(timeoutMs, ['statfs', path]).finally(() => this.#measuring.delete(path))
    const numbers = await this.#numbersOf(running, timeoutMs)
    if (numbers === 'timeout') return numbers
    const [errno = 0, bsize = 0, blocks = 0, bfree = 0, bavail = 0, files = 0, ffree = 0] = numbers
    return errno === 0 ? { bsize, blocks, bfree, bavail, files, ffree } : errno
  }

  async #call(timeoutMs: number, args: readonly string[], input?: string): Promise<CallResult> {
    const numbers = await this.#numbersOf(this.#start(timeoutMs, args, input), timeoutMs)
    return numbers === 'timeout' ? numbers : (numbers[0] ?? 0)
  }

  #start(timeoutMs: number, args: readonly string[], input?: string): Running {
    // HOLDER is the path of the program shoal-monitor.
    const argv = [HOLDER, '--mount', String(Math.ceil(timeoutMs / 1000)), ...args]
    return this.#processes.run(argv, input === undefined ? {} : { input: Readable.from([Buffer.from(input)]) })
  }

  /** The numbers that a process prints, of which errno is the first. */
  async #numbersOf(running: Running, timeoutMs: number): Promise<readonly number[] | 'timeout'> {
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<undefined>(resolve => (timer = setTimeout(() => resolve(undefined), timeoutMs + GRACE_MS)))
    const result = await Promise.race([running, late]).finally(() => clearTimeout(timer))
    if (result === undefined || result.code === SIGNALLED) return 'timeout'
    if (result.code === 0) return result.stdout.toString().split(' ').map(Number)
    throw new ShoalError('internal', 'mount-failed', `shoal-monitor --mount ended with status ${result.code}`)
  }
}
