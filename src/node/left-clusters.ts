import { readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { StateFile } from './state-file.ts'
import type { SwarmNodeParts } from './swarm-node-parts.ts'

const PREFIX = 'swarm.left-'
/** The prefix and the time of leaving. A folder that the user has renamed does not match, and stays for good. */
const NAME = /^swarm\.left-[\d-]+T[\d:.]+Z$/
const AGE_FILE = 'hours-kept.json'
const HOUR_MS = 3_600_000
const KEPT_HOURS = 7 * 24
/** Bounds the disk use of a script that creates and leaves clusters in a loop. */
const SHORT_LIVED_MAX = 10

type Parts = Pick<SwarmNodeParts, 'dataFolder' | 'clock' | 'logger'>

/** The folders of clusters that this host has left, each kept for a week because it may be the only copy. */
export class LeftClusters {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Renames the folder, which is atomic and needs no free space. @returns its new path */
  setAside(folder: string): string {
    const { dataFolder, clock, logger } = this.#parts
    const path = join(dataFolder, PREFIX + new Date(clock.nowMs()).toISOString())
    const shortLived = this.#names().filter(name => this.#lifetimeMs(name) < HOUR_MS)
    // A folder that was brought back still has its age.
    rmSync(join(folder, AGE_FILE), { force: true })
    renameSync(folder, path)
    logger.warn('the state of the cluster is set aside for a week', { path })
    // The longest-lived stay, so that a script's clusters do not displace one that somebody has just set up.
    shortLived.sort((a, b) => this.#lifetimeMs(b) - this.#lifetimeMs(a))
    for (const name of shortLived.slice(SHORT_LIVED_MAX - 1)) this.#delete(name)
    return path
  }

  /** Deletes each folder after its week. Counts the daemon's running hours, since the wall clock may be wrong. */
  async expire(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#parts.clock.sleep(HOUR_MS, signal)
      for (const name of this.#names()) {
        try {
          this.#addHour(name)
        } catch (err) {
          this.#parts.logger.warn('cannot expire the state of a cluster that was set aside', { name, err })
        }
      }
    }
  }

  #addHour(name: string): void {
    const age = new StateFile<number>(join(this.#parts.dataFolder, name, AGE_FILE))
    const hours = (age.read() ?? 0) + 1
    // The first hour is only a partial one.
    if (hours > KEPT_HOURS) this.#delete(name)
    else age.write(hours)
  }

  #names(): string[] {
    return readdirSync(this.#parts.dataFolder).filter(name => NAME.test(name))
  }

  /** How long this host was in the cluster. */
  #lifetimeMs(name: string): number {
    return Date.parse(name.slice(PREFIX.length)) - statSync(join(this.#parts.dataFolder, name)).birthtimeMs
  }

  #delete(name: string): void {
    const path = join(this.#parts.dataFolder, name)
    rmSync(path, { recursive: true, force: true })
    this.#parts.logger.info('the state of a cluster that was set aside is deleted', { path })
  }
}
