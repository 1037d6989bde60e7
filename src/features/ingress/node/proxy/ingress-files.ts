import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { mkdir, readdir, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import type { KernelMounts } from '../../../../../agent/kernel/kernel.ts'
import { replaceFile } from '../../../../system/replace-file.ts'

const LOG_BYTES_MAX = 1024 * 1024
const STAGING_FOLDER = 'trial'

/** The proxy's files, private keys among them: in a tmpfs, so that they never reach a disk. */
export class IngressFiles {
  readonly folder: string
  readonly #mounts: Pick<KernelMounts, 'mount' | 'unmount' | 'under'>
  readonly #cache = new Map<string, string>()

  constructor(folder: string, mounts: Pick<KernelMounts, 'mount' | 'unmount' | 'under'>) {
    this.folder = folder
    this.#mounts = mounts
  }

  path(name: string): string {
    return join(this.folder, name)
  }

  /** Reads a JSON file; undefined if the file is missing or corrupt. */
  read(name: string): unknown {
    try {
      return JSON.parse(readFileSync(this.path(name), 'utf8'))
    } catch {
      return undefined
    }
  }

  /** The last lines of a log file; empty if the file is missing. */
  lastLines(name: string, count: number): readonly string[] {
    return existsSync(this.path(name)) ? readFileSync(this.path(name), 'utf8').trim().split('\n').slice(-count) : []
  }

  has(name: string): boolean {
    return existsSync(this.path(name))
  }

  async removeOne(name: string): Promise<void> {
    this.#cache.delete(name)
    await rm(this.path(name), { force: true })
  }

  /**
   * Replaces the files whose content has changed.
   * @returns the previous content of the files that were replaced or removed
   */
  async write(files: Readonly<Record<string, string>>): Promise<ReadonlyMap<string, string>> {
    const before = new Map<string, string>()
    await this.#mount()
    for (const [name, text] of Object.entries(files)) {
      const old = this.#cache.get(name) ?? this.#text(name)
      if (old === text) {
        this.#cache.set(name, text)
        continue
      }
      if (old !== undefined) before.set(name, old)
      await replaceFile(this.path(name), text, { sync: false })
      this.#cache.set(name, text)
    }
    if ('certificates.list' in files) await this.#removeUnused(files, before)
    await this.#limitLogs()
    return before
  }

  /** Rolls back a `write`, given its result. Newly created files remain, unreferenced. */
  async restore(before: ReadonlyMap<string, string>): Promise<void> {
    for (const [name, text] of before) {
      await replaceFile(this.path(name), text, { sync: false })
      this.#cache.set(name, text)
    }
  }

  /** The folder for configurations under validation. A running or restarted HAProxy never reads it. */
  get stagingFolder(): string {
    return this.path(STAGING_FOLDER)
  }

  async withStagedFiles<T>(files: Readonly<Record<string, string>>, use: () => Promise<T>): Promise<T> {
    await this.#mount()
    await mkdir(this.stagingFolder, { recursive: true })
    try {
      for (const [name, text] of Object.entries(files)) writeFileSync(join(this.stagingFolder, name), text)
      return await use()
    } finally {
      await rm(this.stagingFolder, { recursive: true, force: true })
    }
  }

  async remove(): Promise<void> {
    this.#cache.clear()
    if (!existsSync(this.folder)) return
    await this.#mounts.unmount(this.folder)
    await rm(this.folder, { recursive: true, force: true })
  }

  async #mount(): Promise<void> {
    if (this.#mounts.under(this.folder).includes(this.folder)) return
    await mkdir(this.folder, { recursive: true, mode: 0o700 })
    await this.#mounts.mount('tmpfs', this.folder, 'tmpfs', 'nosuid,nodev,noexec,mode=0700')
    this.#cache.clear()
  }

  #text(name: string): string | undefined {
    return this.has(name) ? readFileSync(this.path(name), 'utf8') : undefined
  }

  /** Removes the certificate and list files that the new configuration no longer uses. */
  async #removeUnused(files: Readonly<Record<string, string>>, before: Map<string, string>): Promise<void> {
    for (const name of await readdir(this.folder))
      if (/\.(?:pem|list)$/.test(name) && !(name in files)) {
        before.set(name, this.#cache.get(name) ?? this.#text(name) ?? '')
        this.#cache.delete(name)
        await rm(this.path(name), { force: true })
      }
  }

  /** Truncates oversized logs, which grow by a line per backend at each reload. Safe because HAProxy appends. */
  async #limitLogs(): Promise<void> {
    for (const name of await readdir(this.folder))
      if (name.endsWith('.log') && (await stat(this.path(name))).size > LOG_BYTES_MAX) await truncate(this.path(name))
  }
}
