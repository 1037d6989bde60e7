import { isAbsolute } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import type { EnabledPlugin } from '../plugin/enabled-plugins.ts'
import { LIST_MS, type PluginClient } from './plugin-client.ts'
import type { DriverVolume, VolumeDriver, VolumeOptions } from './volume-driver.ts'

interface PluginVolume {
  readonly Name?: string
  readonly Mountpoint?: string
  readonly CreatedAt?: string
  readonly Status?: Readonly<Record<string, unknown>> | null
}

/** A volume driver of a plugin (VolumeDriver.* of Docker's plugin protocol). */
export class PluginDriver implements VolumeDriver {
  readonly name: string
  readonly scope: 'local' | 'global'
  readonly #client: PluginClient
  readonly #hostPath: (pluginPath: string) => string

  private constructor(
    name: string,
    scope: 'local' | 'global',
    client: PluginClient,
    hostPath = (path: string) => path,
  ) {
    this.#hostPath = hostPath
    this.name = name
    this.scope = scope
    this.#client = client
  }

  /**
   * Activates the plugin. @throws ShoalError `no-such-volume-driver` (not-found) when it has no volume driver,
   * `plugin-failed`
   */
  static async activate(name: string, client: PluginClient, greetingMs = LIST_MS): Promise<PluginDriver> {
    const { Implements = [] } = await client.call<{ Implements?: readonly string[] }>('Plugin.Activate', {}, greetingMs)
    if (!Implements.includes('VolumeDriver'))
      throw new ShoalError(
        'not-found',
        'no-such-volume-driver',
        `error looking up volume plugin ${name}: plugin "${name}" does not implement VolumeDriver`,
      )
    return new PluginDriver(name, await scopeOf(client, greetingMs).catch(() => 'local' as const), client)
  }

  /** A managed plugin declares its type in config.json, and is not activated. @throws ShoalError `plugin-failed` */
  static async managed(plugin: EnabledPlugin, client: PluginClient): Promise<PluginDriver> {
    return new PluginDriver(plugin.name, await scopeOf(client, LIST_MS), client, path => plugin.hostPath(path))
  }

  async create(name: string, options: VolumeOptions): Promise<void> {
    await this.#client.call('VolumeDriver.Create', { Name: name, Opts: options })
  }
  async remove(name: string): Promise<void> {
    await this.#client.call('VolumeDriver.Remove', { Name: name })
  }

  async find(name: string): Promise<DriverVolume | undefined> {
    try {
      const { Volume } = await this.#client.call<{ Volume?: PluginVolume }>('VolumeDriver.Get', { Name: name }, LIST_MS)
      return Volume?.Name === undefined ? undefined : this.#describe(Volume, name)
    } catch (error) {
      // Plugins report an unknown volume as an error.
      if (error instanceof ShoalError && error.kind === 'unknown') return undefined
      throw error
    }
  }

  async list(): Promise<readonly DriverVolume[]> {
    const { Volumes } = await this.#client.call<{ Volumes?: readonly PluginVolume[] | null }>(
      'VolumeDriver.List',
      {},
      LIST_MS,
    )
    return (Volumes ?? []).flatMap(volume => (volume.Name === undefined ? [] : [this.#describe(volume, volume.Name)]))
  }

  async mount(name: string, _options: VolumeOptions, user: string): Promise<string> {
    const { Mountpoint = '' } = await this.#client.call<{ Mountpoint?: string }>('VolumeDriver.Mount', {
      Name: name,
      ID: user,
    })
    if (!isAbsolute(Mountpoint))
      throw new ShoalError(
        'unknown',
        'plugin-failed',
        `VolumeDriver.Mount: the plugin ${this.name} gave no absolute path`,
      )
    return this.#hostPath(Mountpoint)
  }

  async unmount(name: string, _options: VolumeOptions, user: string): Promise<void> {
    await this.#client.call('VolumeDriver.Unmount', { Name: name, ID: user })
  }

  #describe({ Mountpoint = '', CreatedAt, Status }: PluginVolume, name: string): DriverVolume {
    return {
      name,
      mountpoint: Mountpoint === '' ? '' : this.#hostPath(Mountpoint),
      ...(CreatedAt === undefined ? {} : { createdAt: CreatedAt }),
      ...(Status === undefined || Status === null ? {} : { status: Status }),
    }
  }
}

/** @throws ShoalError `plugin-failed` (unavailable) when the plugin does not answer */
async function scopeOf(client: PluginClient, timeoutMs: number): Promise<'local' | 'global'> {
  try {
    const answer = await client.call<{ Capabilities?: { Scope?: string } }>('VolumeDriver.Capabilities', {}, timeoutMs)
    return answer.Capabilities?.Scope?.toLowerCase() === 'global' ? 'global' : 'local'
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'unavailable') throw error
    return 'local' // Older plugins do not implement the call.
  }
}
