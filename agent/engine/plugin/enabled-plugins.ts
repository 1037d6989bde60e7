import { join, relative, resolve } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import { capabilitiesOf, type PluginCapability } from './plugin-config.ts'
import type { PluginProcesses } from './plugin-processes.ts'
import type { PluginRecord, PluginStore } from './plugin-store.ts'
import type { PluginSupervisor } from './plugin-supervisor.ts'

/** An enabled plugin as its callers need it. Its socket refuses connections while the plugin restarts. */
export interface EnabledPlugin {
  /** With a tag, such as "vieux/sshfs:latest". */
  readonly name: string
  /** An opaque value, not a release number, that changes with an upgrade or a new setting. */
  readonly version: string
  /** Path on the host. */
  readonly socketPath: string
  /** The folder whose mounts reach the host: its path on the host and in the plugin. */
  readonly propagatedMount: { readonly hostPath: string; readonly pluginPath: string } | undefined
  /** Translates a path in the plugin to the host. */
  hostPath(pluginPath: string): string
}

/** Finds the enabled plugins for volume drivers and CSI. */
export class EnabledPlugins {
  readonly #store: PluginStore
  readonly #processes: PluginProcesses
  readonly #supervisor: PluginSupervisor

  constructor(store: PluginStore, processes: PluginProcesses, supervisor: PluginSupervisor) {
    this.#store = store
    this.#processes = processes
    this.#supervisor = supervisor
  }

  list(capability: PluginCapability): readonly EnabledPlugin[] {
    return this.#store
      .all()
      .filter(({ enabled, config }) => enabled && capabilitiesOf(config).includes(capability))
      .map(record => this.#describe(record))
  }

  /**
   * Finds a plugin by its name, with or without ":latest", and waits for a start in progress.
   * @returns undefined when none is installed under this name
   * @throws `plugin-disabled` (conflict), `unsupported-plugin-type`
   */
  async find(name: string, capability: PluginCapability): Promise<EnabledPlugin | undefined> {
    const record = this.#store.named(name)
    if (record === undefined) return undefined
    if (!record.enabled) throw new ShoalError('conflict', 'plugin-disabled', `plugin ${name} found but disabled`)
    if (!capabilitiesOf(record.config).includes(capability))
      throw new ShoalError(
        'invalid-argument',
        'unsupported-plugin-type',
        `plugin does not provide "${capability}" capability`,
      )
    await this.#supervisor.started(record.id)
    return this.#describe(record)
  }

  #describe(record: PluginRecord): EnabledPlugin {
    const places = this.#processes.paths(record)
    const { PropagatedMount } = record.config
    const propagatedMount =
      PropagatedMount === '' ? undefined : { hostPath: places.propagatedMount, pluginPath: resolve(PropagatedMount) }
    return {
      name: record.name,
      version: JSON.stringify([record.content, record.assignments]),
      socketPath: places.socket,
      propagatedMount,
      hostPath: pluginPath => {
        const path = resolve('/', pluginPath)
        const inside = propagatedMount === undefined ? '..' : relative(propagatedMount.pluginPath, path)
        return inside.split('/')[0] === '..' ? join(places.rootfs, path) : join(places.propagatedMount, inside)
      },
    }
  }
}
