import { Readable } from 'node:stream'
import { ShoalError } from '../../../src/base/errors.ts'
import type { KernelProcesses } from '../kernel.ts'
import { HOLDER } from './user-namespaces.ts'

/** The errno of a call, 0 for success. */
export type CallResult = number | 'timeout'

/** Extra wait after the timeout, before giving up on a process that is stuck in the kernel. */
const GRACE_MS = 2_000
/** What run() reports for a process that a signal has ended. */
const SIGNALLED = 137

/** System calls on network file systems, with a timeout. Each runs in its own process (agent/monitor/mount.c). */
export class TimedMounts {
  readonly #processes: Pick<KernelProcesses, 'run'>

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

  async #call(timeoutMs: number, args: readonly string[], input?: string): Promise<CallResult> {
    // HOLDER is the path of the program shoal-monitor.
    const argv = [HOLDER, '--mount', String(Math.ceil(timeoutMs / 1000)), ...args]
    const running = this.#processes.run(argv, input === undefined ? {} : { input: Readable.from([Buffer.from(input)]) })
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<undefined>(resolve => (timer = setTimeout(() => resolve(undefined), timeoutMs + GRACE_MS)))
    const result = await Promise.race([running, late]).finally(() => clearTimeout(timer))
    if (result === undefined || result.code === SIGNALLED) return 'timeout'
    if (result.code === 0) return Number(result.stdout.toString())
    throw new ShoalError('internal', 'mount-failed', `shoal-monitor --mount ended with status ${result.code}`)
  }
}
