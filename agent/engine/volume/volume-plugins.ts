import { delayAfter } from '../../../src/base/async/backoff.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { hasCode, messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { EnabledPlugin, EnabledPlugins } from '../plugin/enabled-plugins.ts'
import { PluginClient } from './plugin-client.ts'
import { PluginDriver } from './plugin-driver.ts'
import { DOCKER_PLUGIN_FOLDERS, pluginAddress, pluginNames, type PluginFolders } from './plugin-folders.ts'
import type { DriverVolume } from './volume-driver.ts'

export type { PluginFolders } from './plugin-folders.ts'

/**
 * Timeout for activating a new plugin. A node waits at most this long before it reports its drivers to the managers.
 */
const GREETING_MS = 1_000

/** Time that a container's start waits for a missing plugin. dockerd's last attempt is also 15 s after the first. */
export const PLUGIN_WAIT_MS = 15_000
const RETRY_MS_MIN = 100
const RETRY_MS_MAX = 1_000

export type ManagedPlugins = Pick<EnabledPlugins, 'list' | 'find'>

export interface VolumePluginsOptions {
  readonly clock: Clock
  /** A managed plugin takes precedence over a socket of the same name, as in dockerd. */
  readonly managed?: ManagedPlugins | undefined
  /** Default: Docker's own places. */
  readonly folders?: PluginFolders | undefined
  /** Default: PLUGIN_WAIT_MS. */
  readonly waitMs?: number | undefined
}

export interface FoundVolume {
  readonly driver: string
  readonly volume: DriverVolume
}

/** Volume drivers of plugins. Looked up for each request, because plugins appear and disappear without notice. */
export class VolumePlugins {
  readonly #clock: Clock
  readonly #folders: PluginFolders
  readonly #managed: ManagedPlugins | undefined
  readonly #waitMs: number
  readonly #stop = new AbortController()
  /** Activated plugins by name. */
  readonly #drivers = new Map<string, { readonly address: string; readonly driver: PluginDriver }>()

  constructor({ clock, managed, folders = DOCKER_PLUGIN_FOLDERS, waitMs = PLUGIN_WAIT_MS }: VolumePluginsOptions) {
    this.#clock = clock
    this.#managed = managed
    this.#waitMs = waitMs
    this.#folders = folders
  }

  /** Names of activated plugins that are still registered, and of enabled managed ones with and without ":latest". */
  names(): readonly string[] {
    const there = new Set(pluginNames(this.#folders))
    const managed = this.#enabled().flatMap(({ name }) => [name, name.replace(/:latest$/, '')])
    return [...new Set([...[...this.#drivers.keys()].filter(name => there.has(name)), ...managed])]
  }

  /** Activates new plugins. Those that do not answer or have no volume driver are tried again next time. */
  async greetNew(): Promise<void> {
    await Promise.allSettled(
      pluginNames(this.#folders)
        .filter(name => !this.#drivers.has(name))
        .map(async name => this.driver(name, GREETING_MS)),
    )
  }

  /** An activated driver. */
  known(name: string): PluginDriver | undefined {
    return this.#drivers.get(name)?.driver
  }

  /** @throws ShoalError `no-such-volume-driver` (not-found), `plugin-failed`, `bad-plugin-spec` */
  async driver(name: string, greetingMs?: number): Promise<PluginDriver> {
    const managed = await this.#managed?.find(name, 'volumedriver').catch((cause: unknown) => {
      if (!(cause instanceof ShoalError)) throw cause
      throw new ShoalError(cause.kind, cause.code, `error looking up volume plugin ${name}: ${cause.message}`, {
        cause,
      })
    })
    if (managed !== undefined) return this.#managedDriver(managed)
    const address = pluginAddress(this.#folders, name)
    if (address === undefined)
      throw new ShoalError(
        'not-found',
        'no-such-volume-driver',
        `error looking up volume plugin ${name}: plugin "${name}" not found`,
      )
    const known = this.#drivers.get(name)
    if (known?.address === JSON.stringify(address)) return known.driver
    const driver = await PluginDriver.activate(name, new PluginClient(address, this.#clock), greetingMs)
    this.#drivers.set(name, { address: JSON.stringify(address), driver })
    return driver
  }

  async #managedDriver(plugin: EnabledPlugin): Promise<PluginDriver> {
    const known = this.#drivers.get(plugin.name)
    if (known?.address === plugin.version) return known.driver
    const client = new PluginClient({ kind: 'unix', path: plugin.socketPath }, this.#clock)
    const driver = await PluginDriver.managed(plugin, client)
    this.#drivers.set(plugin.name, { address: plugin.version, driver })
    return driver
  }

  #enabled(): readonly EnabledPlugin[] {
    return this.#managed?.list('volumedriver') ?? []
  }

  /** All plugins that may have volumes. Lists do not wait for a managed plugin that is starting. */
  #all(): readonly (readonly [name: string, driver: () => Promise<PluginDriver>])[] {
    return [
      ...this.#enabled().map(plugin => [plugin.name, () => this.#managedDriver(plugin)] as const),
      ...pluginNames(this.#folders).map(name => [name, () => this.driver(name)] as const),
    ]
  }

  /** Retries an operation while its plugin is missing: it may start after the daemon, or be restarting. */
  async whenThere<T>(name: string, work: () => Promise<T>): Promise<T> {
    const endMs = this.#clock.monotonicMs() + this.#waitMs
    for (let attempt = 1; ; attempt++) {
      const delayMs = delayAfter(attempt, { baseMs: RETRY_MS_MIN, maxMs: RETRY_MS_MAX })
      try {
        return await work()
      } catch (error) {
        const isLate = this.#clock.monotonicMs() + delayMs > endMs
        if (isLate || this.#stop.signal.aborted || !this.#isAway(name, error)) throw error
      }
      // stopWaiting() interrupts the pause; the next failure is final then.
      await this.#clock.sleep(delayMs, this.#stop.signal).catch(() => undefined)
    }
  }

  /** Fails all waiting operations, because the daemon ends. */
  stopWaiting(): void {
    this.#stop.abort(new Error('the daemon stops'))
  }

  #isAway(name: string, error: unknown): boolean {
    if (hasCode(error, 'no-such-volume-driver')) return pluginAddress(this.#folders, name) === undefined
    return error instanceof ShoalError && error.code === 'plugin-failed' && error.kind === 'unavailable'
  }

  /** Finds the plugin with a volume of this name. Skips plugins that do not answer. */
  async find(name: string): Promise<FoundVolume | undefined> {
    const found = await Promise.all(
      this.#all().map(async ([plugin, driver]) => {
        try {
          const volume = await (await driver()).find(name)
          return volume === undefined ? undefined : { driver: plugin, volume }
        } catch {
          return undefined
        }
      }),
    )
    return found.find(each => each !== undefined)
  }

  /** Lists the volumes of all plugins, with a warning for each plugin that does not answer. */
  async list(): Promise<{ readonly volumes: readonly FoundVolume[]; readonly warnings: readonly string[] }> {
    const warnings: string[] = []
    const lists = await Promise.all(
      this.#all().map(async ([plugin, driver]) => {
        try {
          return (await (await driver()).list()).map(volume => ({ driver: plugin, volume }))
        } catch (error) {
          // Most plugins have no volume driver.
          if (!(error instanceof ShoalError && error.code === 'no-such-volume-driver'))
            warnings.push(`error listing volumes of the plugin ${plugin}: ${messageOf(error)}`)
          return []
        }
      }),
    )
    return { volumes: lists.flat(), warnings }
  }
}
