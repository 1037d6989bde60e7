import { existsSync, readFileSync } from 'node:fs'
import { mkdir, readdir, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../src/system/replace-file.ts'
import type { KernelMounts } from '../kernel/kernel.ts'

const LOG_BYTES_MAX = 1024 * 1024

/** The proxy's files, private keys among them: in a tmpfs, so that they never reach a disk. */
export class IngressFiles {
  readonly folder: string
  readonly #mounts: Pick<KernelMounts, 'mount' | 'unmount' | 'under'>
  readonly #known = new Map<string, string>()

  constructor(folder: string, mounts: Pick<KernelMounts, 'mount' | 'unmount' | 'under'>) {
    this.folder = folder
    this.#mounts = mounts
  }

  path(name: string): string {
    return join(this.folder, name)
  }

  /** Undefined if it does not exist or is damaged. */
  read(name: string): unknown {
    try {
      return JSON.parse(readFileSync(this.path(name), 'utf8'))
    } catch {
      return undefined
    }
  }

  /** Of a log; none if it does not exist. */
  lastLines(name: string, count: number): readonly string[] {
    return existsSync(this.path(name)) ? readFileSync(this.path(name), 'utf8').trim().split('\n').slice(-count) : []
  }

  has(name: string): boolean {
    return existsSync(this.path(name))
  }

  async removeOne(name: string): Promise<void> {
    this.#known.delete(name)
    await rm(this.path(name), { force: true })
  }

  /**
   * Replaces whole files; writes only those that changed.
   * @returns earlier texts of those that existed
   */
  async write(files: Readonly<Record<string, string>>): Promise<ReadonlyMap<string, string>> {
    const before = new Map<string, string>()
    if (!this.#mounts.under(this.folder).includes(this.folder)) {
      await mkdir(this.folder, { recursive: true, mode: 0o700 })
      await this.#mounts.mount('tmpfs', this.folder, 'tmpfs', 'nosuid,nodev,noexec,mode=0700')
      this.#known.clear()
    }
    for (const [name, text] of Object.entries(files)) {
      const old = this.#known.get(name) ?? this.#text(name)
      if (old === text) {
        this.#known.set(name, text)
        continue
      }
      if (old !== undefined) before.set(name, old)
      await replaceFile(this.path(name), text, { sync: false })
      this.#known.set(name, text)
    }
    if ('certificates.list' in files) await this.#removeOthers(files)
    await this.#limitLogs()
    return before
  }

  async remove(): Promise<void> {
    this.#known.clear()
    if (!existsSync(this.folder)) return
    await this.#mounts.unmount(this.folder)
    await rm(this.folder, { recursive: true, force: true })
  }

  #text(name: string): string | undefined {
    return this.has(name) ? readFileSync(this.path(name), 'utf8') : undefined
  }

  /** Certificates and lists have names of their own. */
  async #removeOthers(files: Readonly<Record<string, string>>): Promise<void> {
    for (const name of await readdir(this.folder))
      if (/\.(?:pem|list)$/.test(name) && !(name in files)) {
        this.#known.delete(name)
        await rm(this.path(name), { force: true })
      }
  }

  /** HAProxy writes a line for each backend at each reload. It appends, so a log may be emptied meanwhile. */
  async #limitLogs(): Promise<void> {
    for (const name of await readdir(this.folder))
      if (name.endsWith('.log') && (await stat(this.path(name))).size > LOG_BYTES_MAX) await truncate(this.path(name))
  }
}
