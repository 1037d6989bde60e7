import { promises as dns } from 'node:dns'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { makeDirectory } from '../../disk/durable-file.ts'
import { checkLocalOptions, isMountedVolume } from './local-options.ts'
import type { DriverVolume, VolumeDriver, VolumeOptions } from './volume-driver.ts'

/** File systems whose options name a server, which the kernel needs as an address. */
const NETWORK_TYPES: readonly string[] = ['nfs', 'cifs']

/** The volume driver `local`: directories in the data root, or file systems mounted while a container uses them. */
export class LocalDriver implements VolumeDriver {
  readonly name = 'local'
  readonly scope = 'local'
  readonly #root: string
  readonly #mounts: KernelMounts
  /** Users of mounted file systems. The last one unmounts. */
  readonly #users = new Map<string, Set<string>>()

  constructor(root: string, mounts: KernelMounts) {
    this.#root = root
    this.#mounts = mounts
  }

  data(name: string): string {
    return join(this.#root, name, '_data')
  }

  async create(name: string, options: VolumeOptions): Promise<void> {
    checkLocalOptions(name, options)
    await makeDirectory(this.data(name), 0o755)
  }

  /** The volume's folder is removed with its record. */
  async remove(): Promise<void> {}

  async find(name: string): Promise<DriverVolume> {
    return { name, mountpoint: this.data(name) }
  }

  /** Volumes of this driver are listed from the engine's records. */
  async list(): Promise<readonly DriverVolume[]> {
    return []
  }

  async mount(name: string, options: VolumeOptions, user: string): Promise<string> {
    const target = this.data(name)
    if (!isMountedVolume(options)) return target
    const users = this.#users.get(name) ?? new Set()
    if (users.size === 0) {
      const { device = '', type = '', o = '' } = options
      const resolved = NETWORK_TYPES.includes(type) ? await withAddress(type === 'cifs' ? withServer(device, o) : o) : o
      await this.#mounts.mount(device, target, type, resolved).catch((error: unknown) => {
        // No cause, because its message would put the password into the log.
        throw new ShoalError(
          'internal',
          'mount-failed',
          `failed to mount local volume: ${withoutPasswords(messageOf(error), o)}`,
        )
      })
    }
    this.#users.set(name, users.add(user))
    return target
  }

  /** Registers a container that already has the file system mounted. */
  adopt(name: string, options: VolumeOptions, user: string): void {
    if (isMountedVolume(options)) this.#users.set(name, (this.#users.get(name) ?? new Set()).add(user))
  }

  async unmount(name: string, options: VolumeOptions, user: string): Promise<void> {
    const users = this.#users.get(name)
    if (!isMountedVolume(options) || users === undefined || !users.delete(user) || users.size > 0) return
    this.#users.delete(name)
    await this.#mounts.unmount(this.data(name))
  }

  /**
   * Unmounts leftovers of a killed daemon. Other mounts are an operator's disks, and stay.
   * @param names the volumes whose options ask for a mount
   */
  async unmountUnused(names: readonly string[]): Promise<void> {
    for (const name of names.filter(each => !this.#users.has(each)))
      for (const target of this.#mounts.under(this.data(name))) await this.#mounts.unmount(target)
  }
}

/** Adds the server of `//server/share` as the option addr, unless it is set. */
function withServer(device: string, options: string): string {
  const server = /^(?:\/\/|\\\\)([^/\\]+)/.exec(device)?.[1]
  return server === undefined || /(?:^|,)(?:addr|ip)=/.test(options)
    ? options
    : [options, `addr=${server}`].filter(part => part !== '').join(',')
}

/** Masks passwords in a text. A comma in a password is doubled. */
function withoutPasswords(text: string, options: string): string {
  return [...options.matchAll(/(?:^|,)(pass(?:word)?2?)=((?:[^,]|,,)+)/g)]
    .flatMap(([, key = '', value = '']) => [`${key}=${value}`, `${key}=${value.replaceAll(',,', ',')}`])
    .reduce((masked, secret) => masked.replaceAll(secret, `${secret.split('=', 1)[0]}=********`), text)
}

/** Resolves the server name: `addr=server` becomes `addr=10.0.0.1`. */
async function withAddress(options: string): Promise<string> {
  const name = /(?:^|,)addr=([^,]*)/.exec(options)?.[1] ?? ''
  if (name === '' || isIP(name) !== 0) return options
  const { address } = await dns.lookup(name).catch((cause: unknown) => {
    throw new ShoalError(
      'unavailable',
      'volume-address',
      `error resolving passed in network volume address: ${name}: ${messageOf(cause)}`,
      { cause },
    )
  })
  return options.replace(/(^|,)addr=[^,]*/, `$1addr=${address}`)
}
