import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Duplex } from 'node:stream'
import { createId } from '../../../base/ids.ts'
import { writeDurablySync } from '../../../../agent/disk/durable-file.ts'
import { TEXT as WATCHDOG } from './lease-watchdog.sh.js'
import type { Fence } from './leases.ts'
import type { VolumeHost } from './volume-host.ts'
import { reportWatchdogs, watchdogLog } from './watchdog-log.ts'

/** Keeps each lease in a file, and runs the shell process that enforces them. */
export class LeaseWatchdog implements Fence {
  readonly #host: VolumeHost
  readonly #folder: string
  #watchdog: Duplex | undefined

  constructor(host: VolumeHost) {
    this.#host = host
    this.#folder = join(host.runFolder, 'leases')
  }

  uptimeSeconds(): number {
    return Number.parseFloat(readFileSync('/proc/uptime', 'latin1'))
  }

  containerIds(): readonly string[] {
    const files = existsSync(this.#folder) ? readdirSync(this.#folder) : []
    return files.flatMap(file => /^(.*)\.lease$/.exec(file)?.[1] ?? [])
  }

  has(containerId: string): boolean {
    return existsSync(this.#pathOf(containerId))
  }

  set(containerId: string, untilSeconds: number): void {
    const cgroup = this.#host.engine.cgroupOf(containerId)
    if (cgroup === undefined) return
    const folder = dirname(this.#host.kernel.cgroups.filePath(cgroup, 'freezer', 'cgroup.procs'))
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 })
    writeDurablySync(this.#pathOf(containerId), `${untilSeconds} ${folder}\n`, { sync: false })
  }

  delete(containerId: string): void {
    rmSync(this.#pathOf(containerId), { force: true })
  }

  enforce(): void {
    if (this.#watchdog?.destroyed === false || !existsSync(this.#folder)) return
    const token = createId(this.#host.random)
    writeDurablySync(join(this.#folder, 'owner'), `${token}\n`, { sync: false })
    const argv = ['/bin/sh', '-c', WATCHDOG, 'shoal-volume-lease', this.#folder, token]
    const { control } = this.#host.kernel.processes.spawnMonitor(argv, { stderrPath: watchdogLog(this.#host) })
    this.#watchdog = control.on('error', () => undefined).resume()
  }

  report(): void {
    reportWatchdogs(this.#host)
  }

  /** The watchdog goes on. */
  [Symbol.dispose](): void {
    this.#watchdog?.destroy()
  }

  #pathOf(containerId: string): string {
    return join(this.#folder, `${containerId}.lease`)
  }
}
