import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { pluginName, type PluginConfig } from '../../../src/api/engine/plugin-json.ts'
import { hasCode, messageOf, ShoalError } from '../../../src/base/errors.ts'
import { createHexId } from '../../../src/base/ids.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Random } from '../../../src/base/random.ts'
import { syncDirectory } from '../../../src/system/replace-file.ts'
import { damagedRecord, readJson, writeDurably } from '../../disk/durable-file.ts'
import { hasShape, type Shape } from '../../disk/record-shape.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import type { FileTrees } from '../files/file-trees.ts'
import type { Assignment } from './plugin-settings.ts'

export interface PluginRecord {
  readonly id: string
  /** With a tag, such as "vieux/sshfs:latest". */
  readonly name: string
  /** The reference that the plugin was pulled from, or its name if it was created on this host. */
  readonly reference: string
  readonly enabled: boolean
  /** Name of the folder with this version's files, so that an upgrade takes effect with one write. */
  readonly content: string
  readonly config: PluginConfig
  /** The values that the user has set with `plugin set`. */
  readonly assignments: readonly Assignment[]
}

export interface PluginStoreOptions {
  readonly root: string
  readonly mounts: Pick<KernelMounts, 'under' | 'unmount' | 'sync'>
  readonly trees: Pick<FileTrees, 'remove'>
  readonly random: Random
  readonly logger: Logger
}

/** A folder for the files of a new version. Dispose deletes it unless it was stored. */
export interface Staging extends AsyncDisposable {
  readonly path: string
}

const RECORD: Shape = {
  id: 'string',
  name: 'string',
  reference: 'string',
  enabled: 'boolean',
  content: 'string',
  config: 'object',
  assignments: 'objects',
}
const ID = /^[0-9a-f]{64}$/
const CONTENT_PREFIX = 'content-'
const RECORD_FILE = 'plugin.json'

/** Managed plugins on disk. The record is written last and deleted first: a folder without one is a leftover. */
export class PluginStore {
  readonly #options: PluginStoreOptions
  readonly #records = new Map<string, PluginRecord>()
  readonly #damaged: string[] = []

  constructor(options: PluginStoreOptions) {
    this.#options = options
  }

  /** Loads the records, and deletes what an interrupted install, upgrade or removal left. */
  async open(): Promise<void> {
    const { root, logger } = this.#options
    await mkdir(root, { recursive: true, mode: 0o700 })
    for (const name of await readdir(root)) {
      try {
        if (name.startsWith(CONTENT_PREFIX)) await this.#delete(join(root, name))
        else if (ID.test(name)) await this.#load(name)
      } catch (error) {
        this.#damaged.push(name)
        logger.error('a plugin could not be loaded', { plugin: name, reason: messageOf(error) })
      }
    }
  }

  all(): readonly PluginRecord[] {
    return [...this.#records.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  }
  /** Includes plugins with a damaged record, which may still run. */
  ids(): readonly string[] {
    return [...this.#records.keys(), ...this.#damaged]
  }

  /** By name, with or without ":latest". */
  named(text: string): PluginRecord | undefined {
    try {
      const name = pluginName(text)
      return this.all().find(record => record.name === name)
    } catch (error) {
      if (hasCode(error, 'invalid-reference')) return undefined
      throw error
    }
  }

  /** By name, id or id prefix. @throws `no-such-plugin` (not-found), `ambiguous-reference` */
  get(ref: string): PluginRecord {
    const named = this.named(ref)
    const [found, other] =
      named === undefined ? this.all().filter(({ id }) => ref !== '' && id.startsWith(ref)) : [named]
    const shown = JSON.stringify(ref)
    if (found === undefined) throw new ShoalError('not-found', 'no-such-plugin', `plugin ${shown} not found`)
    if (other === undefined) return found
    throw new ShoalError('invalid-argument', 'ambiguous-reference', `multiple plugins found for ${shown}`)
  }

  folder(id: string): string {
    return join(this.#options.root, id)
  }
  contentFolder({ id, content }: PluginRecord): string {
    return join(this.folder(id), content)
  }
  /** The folder that replaces dockerd's /var/lib/docker/plugins for plugins that keep their state there. */
  stateFolder(): string {
    return join(this.#options.root, 'state')
  }

  async stage(): Promise<Staging> {
    const path = join(this.#options.root, `${CONTENT_PREFIX}${createHexId(this.#options.random).slice(0, 12)}`)
    await mkdir(path)
    return { path, [Symbol.asyncDispose]: () => this.#options.trees.remove(path) }
  }

  /** Stores a new plugin, or a new version of one, with the staged files. */
  async install(fields: Omit<PluginRecord, 'content'>, staging: Staging): Promise<void> {
    const record = { ...fields, content: basename(staging.path) }
    await mkdir(this.folder(record.id), { recursive: true, mode: 0o700 })
    await rename(staging.path, this.contentFolder(record))
    await this.#options.mounts.sync(this.folder(record.id))
    await this.save(record)
    await this.#deleteOtherContents(record)
  }

  async save(record: PluginRecord): Promise<void> {
    await writeDurably(join(this.folder(record.id), RECORD_FILE), JSON.stringify(record), { sync: true })
    this.#records.set(record.id, record)
  }

  async remove(id: string): Promise<void> {
    await this.unmount(this.folder(id))
    await rm(join(this.folder(id), RECORD_FILE))
    this.#records.delete(id)
    await syncDirectory(this.folder(id))
    await this.#delete(this.folder(id))
  }

  /** Detaches all mounts at and below a path, also stacked ones. @throws `unmount-failed` */
  async unmount(path: string): Promise<void> {
    const { mounts } = this.#options
    for (const target of mounts.under(path)) await mounts.unmount(target).catch(() => undefined)
    const [left] = mounts.under(path)
    if (left !== undefined) throw new ShoalError('internal', 'unmount-failed', `cannot unmount ${left}`)
  }

  async #load(id: string): Promise<void> {
    const path = join(this.folder(id), RECORD_FILE)
    const record = await readJson<PluginRecord>(path)
    if (record === undefined) return this.#delete(this.folder(id))
    if (!hasShape(record, RECORD) || record.id !== id) throw damagedRecord(path)
    this.#records.set(id, record)
    await this.#deleteOtherContents(record)
  }

  async #deleteOtherContents({ id, content }: PluginRecord): Promise<void> {
    for (const name of await readdir(this.folder(id)))
      if (name.startsWith(CONTENT_PREFIX) && name !== content) await this.#delete(join(this.folder(id), name))
  }

  /** Unmounts first, so that the deletion cannot reach data on the disks and servers that the plugin mounted. */
  async #delete(path: string): Promise<void> {
    await this.unmount(path)
    await this.#options.trees.remove(path)
  }
}
