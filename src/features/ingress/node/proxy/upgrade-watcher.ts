import { readFileSync, statSync } from 'node:fs'
import type { ProxyControl } from '../../../../../agent/haproxy/proxy-control.ts'
import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import { UPDATE_FAULT } from '../../../../api/swarm/http/remedies.ts'
import { delayAfter } from '../../../../base/async/backoff.ts'
import type { Clock } from '../../../../base/clock.ts'
import { messageOf } from '../../../../base/errors.ts'
import type { Logger } from '../../../../base/logger.ts'
import type { IngressFiles } from './ingress-files.ts'

const POLL_INTERVAL_MS = 5_000
const BACKOFF = { baseMs: 15_000, maxMs: 600_000 }
/** File that records which binary the running HAProxy was loaded from. */
const LOADED_BINARY_RECORD_FILE = 'program.json'

interface UpgradeWatcherOptions {
  readonly processes: Pick<KernelProcesses, 'findProgram'>
  readonly control: Pick<ProxyControl, 'serving'>
  readonly files: IngressFiles
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Detects that HAProxy or one of its libraries was upgraded. Nothing else would apply a security fix to the running
 * proxy: it outlives the daemon, and is not a system service that a package or needrestart restarts.
 */
export class UpgradeWatcher {
  readonly #options: UpgradeWatcherOptions
  #lastChanges = ''
  #failures = 0
  #nextPollMs = 0
  #retryAtMs = 0
  #lastError: string | undefined

  constructor(options: UpgradeWatcherOptions) {
    this.#options = options
  }

  /** Why the newly installed HAProxy is not in use; empty unless an upgrade failed. */
  get faults(): readonly string[] {
    return this.#lastError === undefined ? [] : [`${UPDATE_FAULT}: ${this.#lastError}`]
  }

  /** Identifies the HAProxy binary that a start or reload would execute now. */
  installed(): string {
    const path = this.#options.processes.findProgram('haproxy')
    const file = path === undefined ? undefined : statSync(path, { throwIfNoEntry: false })
    return file === undefined ? 'no haproxy' : `${path} (inode ${file.ino}, ${file.mtime.toISOString()})`
  }

  /**
   * Records which binary is running.
   * @param program the result of `installed` from before the start or reload
   */
  async recordLoaded(program: string): Promise<void> {
    await this.#options.files.write({ [LOADED_BINARY_RECORD_FILE]: JSON.stringify(program) })
  }

  /**
   * Checks for an upgrade and applies it. Throttled, so frequent calls are cheap.
   * @param replace switches to the new binary; must leave the running proxy untouched if it throws
   */
  async poll(replace: () => Promise<void>): Promise<void> {
    const { clock, logger } = this.#options
    if (clock.monotonicMs() < this.#nextPollMs) return
    const [before, now] = [this.#lastChanges, await this.#changes()]
    this.#lastChanges = now
    this.#nextPollMs = clock.monotonicMs() + POLL_INTERVAL_MS
    if (now !== before) this.#failures = this.#retryAtMs = 0
    if (now === '') this.#lastError = undefined
    // Wait until two polls agree: while files are still changing, a package may be half installed.
    if (now === '' || now !== before || clock.monotonicMs() < this.#retryAtMs) return
    try {
      await replace()
      this.#lastError = undefined
      logger.info('HAProxy was updated on this host, and is reloaded', { changed: now })
    } catch (error) {
      this.#lastError = messageOf(error)
      logger.warn(UPDATE_FAULT, { reason: this.#lastError })
      this.#retryAtMs = clock.monotonicMs() + delayAfter(++this.#failures, BACKOFF)
    }
  }

  /** Lists the binary and libraries that were replaced since HAProxy loaded them; empty if there are none. */
  async #changes(): Promise<string> {
    const { control, files } = this.#options
    const pid = (await control.serving())?.pid
    if (pid === undefined) return ''
    const program = this.installed()
    return [
      ...(files.read(LOADED_BINARY_RECORD_FILE) === program ? [] : [program]),
      ...replacedLibraries(readProcessMaps(pid)),
    ].join(', ')
  }
}

/**
 * The loaded shared libraries that have been deleted from disk.
 * @param maps the content of /proc/PID/maps, which also shows shared memory and PCRE's compiled code as deleted
 */
export function replacedLibraries(maps: string): readonly string[] {
  const paths = [...maps.matchAll(/^\S+ r-xp [^/\n]*(\/.*\.so\b.*) \(deleted\)$/gm)].map(([, path = '']) => path)
  return [...new Set(paths)]
}

function readProcessMaps(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/maps`, 'utf8')
  } catch {
    return '' // The process has just exited.
  }
}
