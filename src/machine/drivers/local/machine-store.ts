import { mkdir, readdir, readFile, readlink, rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../../system/replace-file.ts'
import type { DriverOptions } from '../driver.ts'
import { unusableHost } from './programs.ts'

const FIRST_HOST = 11
const LAST_HOST = 254

export interface MachineRecord {
  readonly name: string
  readonly address: string
  readonly options: DriverOptions
}

/** Undefined instead of the error for a file that does not exist. */
export async function ifPresent<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading
  } catch (error) {
    // ESRCH: a file in /proc whose process has just ended.
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

/** The files of local machines: a folder for each, and a symbolic link for each address in use. */
export class MachineStore {
  readonly images: string
  readonly #machines: string
  readonly #addresses: string

  constructor(root: string) {
    this.images = join(root, 'images')
    this.#machines = join(root, 'machines')
    this.#addresses = join(root, 'addresses')
  }

  folderOf(name: string): string {
    return join(this.#machines, name)
  }

  /** The names of all machines, including those whose creation did not finish. */
  async names(): Promise<string[]> {
    return (await ifPresent(readdir(this.#machines))) ?? []
  }

  async read(name: string): Promise<MachineRecord | undefined> {
    const text = await ifPresent(readFile(join(this.folderOf(name), 'machine.json'), 'utf8'))
    return text === undefined ? undefined : (JSON.parse(text) as MachineRecord)
  }

  /** The last step of a creation: a machine with a record is complete. */
  async write(record: MachineRecord): Promise<void> {
    const path = join(this.folderOf(record.name), 'machine.json')
    await replaceFile(path, JSON.stringify(record), { sync: true, mode: 0o666 })
  }

  /**
   * Reserves an address in the /24 whose first three bytes are `prefix`. Creating a symlink is atomic, so two commands
   * never take the same address.
   */
  async claimAddress(name: string, prefix: string): Promise<string> {
    await mkdir(this.#addresses, { recursive: true })
    for (let host = FIRST_HOST; host <= LAST_HOST; host++) {
      const link = join(this.#addresses, `${prefix}.${host}`)
      await symlink(name, link).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') throw error
      })
      if ((await ifPresent(readlink(link))) === name) return `${prefix}.${host}`
    }
    throw unusableHost(`${prefix}.0/24 has no free address: remove machines, or give --driver-opt subnet=`)
  }

  async addresses(): Promise<string[]> {
    return (await ifPresent(readdir(this.#addresses))) ?? []
  }

  async remove(name: string): Promise<void> {
    await rm(join(this.folderOf(name), 'machine.json'), { force: true })
    for (const address of await this.addresses()) {
      const link = join(this.#addresses, address)
      if ((await ifPresent(readlink(link))) === name) await rm(link, { force: true })
    }
    await rm(this.folderOf(name), { recursive: true, force: true })
  }
}
