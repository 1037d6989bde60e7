import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Duplex } from 'node:stream'
import { writeDurablySync } from '../../../../agent/disk/durable-file.ts'
import { VOLUME_NODE_RPC } from '../../../api/generated/methods.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { createId } from '../../../base/ids.ts'
import { TEXT as WATCHDOG } from './lease-watchdog.sh.js'
import { containersMounting, type VolumeHost } from './volume-host.ts'
import { forwardWatchdogLog, prepareWatchdogLogPath } from './watchdog-log.ts'

export const RENEW_INTERVAL_MS = 3_000

/** Kills each container whose lease has ended. It outlives the daemon, as containers do, but not a reboot. */
export interface Fence extends Disposable {
  /** Returns the host's uptime, the clock by which leases expire. */
  uptimeSeconds(): number
  /** Lists the containers that have a lease. */
  containerIds(): readonly string[]
  has(containerId: string): boolean
  set(containerId: string, untilSeconds: number): void
  delete(containerId: string): void
  /** Makes sure that the leases which were set are enforced. */
  enforce(): void
  /** Logs the watchdog's actions since the last call. */
  report(): void
}

/** Self-fencing for volumes with automatic failover: their containers run only while the leader renews the lease. */
export class Leases implements Disposable {
  readonly #host: VolumeHost
  readonly #fence: Fence

  constructor(host: VolumeHost, fence: Fence) {
    this.#host = host
    this.#fence = fence
  }

  /**
   * Renews the leases of running containers, and deletes unneeded leases.
   * @param owned all volumes that this node owns
   */
  async renewAll(owned: readonly Volume[], signal: AbortSignal): Promise<void> {
    const leased = owned.filter(volume => settingsOf(volume).failoverMs !== undefined)
    // Check for starting containers before listing running ones, so that a container which starts in between is not
    // missed by both checks.
    const idle: string[] = []
    for (const id of this.#fence.containerIds()) if (!(await this.#isStarting(id))) idle.push(id)
    const users = new Map<string, Volume[]>()
    for (const volume of leased)
      for (const { id } of await containersMounting(this.#host, [volumeName(volume)]))
        users.set(id, [...(users.get(id) ?? []), volume])
    for (const id of idle) if (!users.has(id)) this.#fence.delete(id)
    try {
      if (leased.length > 0) await this.#renew(leased, users, signal)
    } finally {
      this.#fence.report()
    }
  }

  /** Gives a container its lease before it starts. @returns false if the leader refuses it */
  async begin(containerId: string, volumes: readonly Volume[], signal: AbortSignal): Promise<boolean> {
    const leased = volumes.filter(volume => settingsOf(volume).failoverMs !== undefined)
    return leased.length === 0 || this.#renew(leased, new Map([[containerId, leased]]), signal)
  }

  [Symbol.dispose](): void {
    this.#fence[Symbol.dispose]()
  }

  async #renew(
    volumes: readonly Volume[],
    users: ReadonlyMap<string, readonly Volume[]>,
    signal: AbortSignal,
  ): Promise<boolean> {
    // The lease counts from before the request, so that it expires on this node earlier than the leader assumes.
    const askedAt = this.#fence.uptimeSeconds()
    // Enforce new leases before reporting them, since the leader relies on them for failover.
    for (const [id, used] of users) if (!this.#fence.has(id)) this.#write(id, used, askedAt)
    if (users.size > 0) this.#fence.enforce()
    const leases = Object.fromEntries(volumes.map(volume => [volume.id, settingsOf(volume).failoverMs ?? 0]))
    const { ids } = await this.#host.leader.call(
      VOLUME_NODE_RPC.renewLease,
      { leases },
      { signal, timeoutMs: RENEW_INTERVAL_MS },
    )
    for (const [id, used] of users) if (used.every(volume => ids.includes(volume.id))) this.#write(id, used, askedAt)
    if (users.size > 0) this.#fence.enforce()
    return volumes.every(({ id }) => ids.includes(id))
  }

  #write(containerId: string, volumes: readonly Volume[], fromSeconds: number): void {
    const leaseMs = Math.min(...volumes.map(volume => settingsOf(volume).failoverMs ?? 0))
    this.#fence.set(containerId, Math.floor(fromSeconds + leaseMs / 1000))
  }

  async #isStarting(containerId: string): Promise<boolean> {
    const container = await this.#host.engine.containers.inspect(containerId).catch(() => undefined)
    return container?.State?.Status === 'created'
  }
}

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
    const { control } = this.#host.kernel.processes.spawnMonitor(argv, {
      stderrPath: prepareWatchdogLogPath(this.#host),
    })
    this.#watchdog = control.on('error', () => undefined).resume()
  }

  report(): void {
    forwardWatchdogLog(this.#host)
  }

  /** Disconnects from the watchdog process, which keeps running. */
  [Symbol.dispose](): void {
    this.#watchdog?.destroy()
  }

  #pathOf(containerId: string): string {
    return join(this.#folder, `${containerId}.lease`)
  }
}
