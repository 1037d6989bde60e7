import type { Filters } from '../../../src/api/engine/filters.ts'
import { familiarKey, parseReference, referenceKey } from '../../../src/api/engine/image-reference.ts'
import { pluginName, type Plugin, type PluginPrivilege, type PluginPull } from '../../../src/api/engine/plugin-json.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { createHexId } from '../../../src/base/ids.ts'
import { KeyedMutex } from '../../../src/base/async/keyed-mutex.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Random } from '../../../src/base/random.ts'
import type { EventLog } from '../event-log.ts'
import { booleanFilter } from '../filters.ts'
import { withProgress, type Progress, type ProgressLine } from '../image/progress.ts'
import { EnabledPlugins } from './enabled-plugins.ts'
import { capabilitiesOf, checkPrivileges, checkRunnable, privilegesOf } from './plugin-config.ts'
import { PluginContent } from './plugin-content.ts'
import { PluginProcesses, type PluginProcessesOptions } from './plugin-processes.ts'
import { PluginRegistry, type PluginRegistryOptions } from './plugin-registry.ts'
import { assign, settingsOf, stillSettable } from './plugin-settings.ts'
import { PluginStore, type PluginRecord, type Staging } from './plugin-store.ts'
import { PluginSupervisor, START_TIMEOUT_MS } from './plugin-supervisor.ts'

export interface LocalPluginsOptions
  extends Omit<PluginProcessesOptions, 'store'>, Omit<PluginRegistryOptions, 'kernel'> {
  readonly root: string
  readonly events: EventLog
  readonly random: Random
  readonly logger: Logger
  /** Whether a volume has the plugin as its driver, or a running container mounts a path in its folder, as with CSI. */
  readonly isInUse: (name: string, folder: string) => boolean
}

type Version = Pick<PluginRecord, 'reference' | 'config'>

/** The plugins API of the engine. Messages are dockerd's. */
export class LocalPlugins implements AsyncDisposable {
  readonly enabled: EnabledPlugins
  readonly #options: LocalPluginsOptions
  readonly #store: PluginStore
  readonly #registry: PluginRegistry
  readonly #supervisor: PluginSupervisor
  readonly #locks = new KeyedMutex()

  constructor(options: LocalPluginsOptions) {
    this.#options = options
    this.#store = new PluginStore({ ...options, mounts: options.kernel.mounts })
    this.#registry = new PluginRegistry(options)
    const processes = new PluginProcesses({ ...options, store: this.#store })
    this.#supervisor = new PluginSupervisor({ ...options, processes })
    this.enabled = new EnabledPlugins(this.#store, processes, this.#supervisor)
  }

  /** Loads the plugins, resumes the enabled ones, and stops those whose enable or disable was interrupted. */
  async restore(): Promise<void> {
    await this.#store.open()
    await this.#forEachPlugin(record =>
      record.enabled ? this.#supervisor.resume(record) : this.#supervisor.stop(record),
    )
  }
  /** Ids of the runtime containers that belong to plugins. */
  ids(): readonly string[] {
    return this.#store.ids()
  }
  /** Prevents all further starts. */
  goDown(): void {
    this.#supervisor.goDown()
  }
  /** Stops all plugins for a shutdown; they stay enabled. */
  async end(): Promise<void> {
    await this.#forEachPlugin(record => this.#supervisor.stop(record))
  }
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#supervisor[Symbol.asyncDispose]()
  }

  list(filters: Filters): readonly Plugin[] {
    const [enabled, wanted = []] = [booleanFilter(filters, 'enabled'), filters['capability']]
    return this.#store
      .all()
      .filter(record => enabled === undefined || record.enabled === enabled)
      .filter(({ config }) => wanted.length === 0 || capabilitiesOf(config).some(each => wanted.includes(each)))
      .map(pluginJson)
  }

  inspect(ref: string): Plugin {
    return pluginJson(this.#store.get(ref))
  }

  async privileges(remote: string, auth: string | undefined, signal: AbortSignal): Promise<readonly PluginPrivilege[]> {
    return privilegesOf(await this.#registry.config(parseReference(remote), auth, signal))
  }

  async create(ref: string, tar: AsyncIterable<Uint8Array>): Promise<void> {
    const { trees, kernel, events } = this.#options
    const name = this.#requireUnusedName(ref)
    await using staging = await this.#store.stage()
    const config = await new PluginContent(staging.path).create(tar, { trees, kernel })
    events.publish('plugin', 'create', await this.#add(name, { reference: name, config }, staging), { name })
  }

  pull(request: PluginPull, signal: AbortSignal): AsyncIterable<ProgressLine> {
    const name = this.#requireUnusedName(request.name)
    return this.#withProgress(signal, async (progress, stop) => {
      await using staging = await this.#store.stage()
      await this.#add(name, await this.#fetch(request, staging, progress, stop), staging)
    })
  }

  /** Replaces files and configuration. The id, the user's settings and the propagated mount with its data stay. */
  upgrade(request: PluginPull, signal: AbortSignal): AsyncIterable<ProgressLine> {
    return this.#withProgress(signal, (progress, stop) =>
      this.#change(request.name, async record => {
        if (record.enabled) throw enabledError(record, 'plugin must be disabled before upgrading: ')
        await using staging = await this.#store.stage()
        const version = await this.#fetch(request, staging, progress, stop)
        // `assignments` are the values from `plugin set`. Keep those that the new version accepts.
        const assignments = stillSettable(version.config, record.assignments)
        await this.#store.install({ ...record, ...version, assignments }, staging)
      }),
    )
  }

  push(ref: string, registryAuth: string | undefined, signal: AbortSignal): AsyncIterable<ProgressLine> {
    return this.#withProgress(signal, (progress, stop) =>
      this.#change(ref, record => {
        const content = new PluginContent(this.#store.contentFolder(record))
        return this.#registry.push(record.name, content, { registryAuth, progress, signal: stop })
      }),
    )
  }

  /** @param timeoutSeconds time for the plugin to listen on its socket; 0 for the default */
  async enable(ref: string, timeoutSeconds: number): Promise<void> {
    await this.#change(ref, async record => {
      if (record.enabled) throw enabledError(record, 'plugin already enabled: ')
      checkRunnable(record.name, record.config)
      await this.#supervisor.start(record, timeoutSeconds > 0 ? timeoutSeconds * 1000 : START_TIMEOUT_MS)
      await this.#store.save({ ...record, enabled: true }).catch(async (error: unknown) => {
        await this.#supervisor.stop(record)
        throw error
      })
      this.#options.events.publish('plugin', 'enable', record.id, { name: ref })
    })
  }

  async disable(ref: string, force: boolean): Promise<void> {
    await this.#change(ref, async record => {
      if (!force) this.#checkUnused(record)
      const message = `plugin is already disabled: plugin ${record.name} found but disabled`
      if (!record.enabled) throw new ShoalError('conflict', 'plugin-disabled', message)
      await this.#store.save({ ...record, enabled: false })
      await this.#supervisor.stop(record)
      this.#options.events.publish('plugin', 'disable', record.id, { name: ref })
    })
  }

  async set(ref: string, words: readonly string[]): Promise<void> {
    await this.#change(ref, async record => {
      if (record.enabled)
        throw new ShoalError(
          'conflict',
          'plugin-enabled',
          'cannot set on an active plugin, disable plugin before setting',
        )
      await this.#store.save({ ...record, assignments: assign(record.config, record.assignments, words) })
    })
  }

  async remove(ref: string, force: boolean): Promise<void> {
    await this.#change(ref, async record => {
      if (!force) this.#checkUnused(record)
      if (!force && record.enabled) throw enabledError(record, '')
      await this.#supervisor.stop(record)
      await this.#store.remove(record.id)
      this.#options.events.publish('plugin', 'remove', record.id, { name: ref })
    })
  }

  async #fetch(request: PluginPull, staging: Staging, progress: Progress, signal: AbortSignal): Promise<Version> {
    const remote = parseReference(request.remote)
    const config = await this.#registry.pull(
      remote,
      new PluginContent(staging.path),
      found => checkPrivileges(found, request.privileges),
      { registryAuth: request.registryAuth, progress, signal },
    )
    const reference = referenceKey(remote)
    this.#options.events.publish('plugin', 'pull', familiarKey(reference), { name: request.name })
    return { reference, config }
  }

  /** @returns the new id */
  async #add(name: string, version: Version, staging: Staging): Promise<string> {
    return this.#locks.run(name, async () => {
      const id = createHexId(this.#options.random)
      await this.#store.install(
        { id, name: this.#requireUnusedName(name), ...version, enabled: false, assignments: [] },
        staging,
      )
      return id
    })
  }

  /** Runs `work` on the plugin's current record, under the plugin's lock. */
  async #change(ref: string, work: (record: PluginRecord) => Promise<void>): Promise<void> {
    const { name } = this.#store.get(ref)
    await this.#locks.run(name, () => work(this.#store.get(name)))
  }

  async #forEachPlugin(work: (record: PluginRecord) => Promise<void>): Promise<void> {
    const failed = (plugin: string) => (error: unknown) =>
      this.#options.logger.error('a plugin could not be resumed or stopped', { plugin, reason: messageOf(error) })
    await Promise.all(this.#store.all().map(record => work(record).catch(failed(record.name))))
  }

  #requireUnusedName(ref: string): string {
    const name = pluginName(ref)
    if (this.#store.named(name) === undefined) return name
    throw new ShoalError('conflict', 'plugin-exists', `plugin ${name} already exists`)
  }

  #checkUnused({ id, name }: PluginRecord): void {
    if (this.#options.isInUse(name, this.#store.folder(id)))
      throw new ShoalError('conflict', 'plugin-in-use', `plugin ${name} is in use`)
  }

  #withProgress(signal: AbortSignal, work: Parameters<typeof withProgress>[2]): AsyncIterable<ProgressLine> {
    return withProgress(() => this.#options.clock.monotonicMs(), signal, work)
  }
}

function pluginJson({ id, name, reference, enabled, config, assignments }: PluginRecord): Plugin {
  const Settings = settingsOf(config, assignments)
  return { Config: config, Enabled: enabled, Id: id, Name: name, PluginReference: reference, Settings }
}

function enabledError({ name }: PluginRecord, prefix: string): ShoalError {
  return new ShoalError('conflict', 'plugin-enabled', `${prefix}plugin ${name} is enabled`)
}
