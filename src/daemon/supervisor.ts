import { notifySupervisor } from '../../agent/kernel/linux/notify-supervisor.ts'
import type { Logger } from '../base/logger.ts'

/** systemd kills a stopping service that does not ask for more time within this period. */
const EXTENSION_MS = 30_000
const EXTEND_EVERY_MS = 10_000

/** Notifies systemd of the daemon's state (sd_notify(3), Type=notify). Does nothing without NOTIFY_SOCKET. */
export class Supervisor {
  readonly #address: string
  readonly #logger: Logger

  /** @param address value of NOTIFY_SOCKET */
  constructor(address: string | undefined, logger: Logger) {
    this.#address = address ?? ''
    this.#logger = logger
  }

  ready(): void {
    this.#notify('READY=1\nSTATUS=serving the Engine API')
  }
  /** Counts as ready, since a start that does not end would hold up the boot, `systemctl start` and apt. */
  waiting(why: string): void {
    this.#notify(`READY=1\nSTATUS=${why}`)
  }
  /** @param monotonicMs CLOCK_MONOTONIC, which systemd compares */
  reloading(monotonicMs: number): void {
    this.#notify(`RELOADING=1\nMONOTONIC_USEC=${Math.floor(monotonicMs * 1000)}`)
  }
  stopping(): void {
    this.#notify('STOPPING=1')
  }
  /** Keeps extending the unit's stop timeout until this process ends, because containers may take longer to stop. */
  endingContainers(): void {
    const ask = (): void => this.#notify(`EXTEND_TIMEOUT_USEC=${EXTENSION_MS * 1000}\nSTATUS=ending containers`)
    ask()
    setInterval(ask, EXTEND_EVERY_MS).unref()
  }

  #notify(message: string): void {
    if (this.#address === '') return
    try {
      notifySupervisor(this.#address, message)
    } catch (err) {
      this.#logger.warn('cannot notify the service manager', { err })
    }
  }
}
