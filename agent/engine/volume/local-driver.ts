import { join } from 'node:path'
import type { Clock } from '../../../src/base/clock.ts'
import { hasCode, ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { makeDirectory } from '../../disk/durable-file.ts'
import { fileShareOf, ServerNames, withAddress } from './file-share.ts'
import { checkLocalOptions, isBindVolume, isMountedVolume } from './local-options.ts'
import { mountAdvice } from './mount-advice.ts'
import type { DriverVolume, VolumeDriver, VolumeOptions } from './volume-driver.ts'

export interface LocalDriverOptions {
  readonly root: string
  readonly mounts: KernelMounts
  readonly clock: Clock
  /** Default: the host's resolver. */
  readonly names?: ServerNames
  /** The host path that a bind of this source mounts. */
  readonly resolveBind: (source: string) => string
}

/** Time for a file server to answer. The kernel alone would wait for minutes, or forever. */
const SERVER_MS = 20_000
/** A mount is detached at once; this only limits the goodbye to its server. */
const UNMOUNT_MS = 5_000
/** Starts that queued behind a timeout fail with it, instead of waiting as long once more each. */
const TIMEOUT_SHARED_MS = 1_000

/** The volume driver `local`: directories in the data root, or file systems mounted while a container uses them. */
export class LocalDriver implements VolumeDriver {
  readonly name = 'local'
  readonly scope = 'local'
  readonly #root: string
  readonly #mounts: KernelMounts
  /** Users of mounted file systems. The last one unmounts. */
  readonly #users = new Map<string, Set<string>>()
  readonly #clock: Clock
  readonly #names: ServerNames
  readonly #resolveBind: (source: string) => string
  /** Volumes whose server has just timed out. */
  readonly #timeouts = new Map<string, ShoalError>()

  constructor({ root, mounts, clock, resolveBind, names = new ServerNames() }: LocalDriverOptions) {
    this.#root = root
    this.#mounts = mounts
    this.#clock = clock
    this.#names = names
    this.#resolveBind = resolveBind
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
    const timeout = this.#timeouts.get(name)
    if (timeout !== undefined) throw timeout
    const users = this.#users.get(name) ?? new Set()
    try {
      if (users.size === 0) await this.#mountFirst(target, options)
      // A start looks at the folder from the event loop, which a silent server would block.
      else if (mayHaveServer(options)) await this.#mounts.probe(target, SERVER_MS)
    } catch (error) {
      throw hasCode(error, 'mount-failed') ? this.#explained(name, options, error as ShoalError) : error
    }
    this.#users.set(name, users.add(user))
    return target
  }

  async #mountFirst(target: string, options: VolumeOptions): Promise<void> {
    const { device = '', type = '', o = '' } = options
    if (!mayHaveServer(options)) return this.#mounts.mount(device, target, type, o)
    const share = fileShareOf(options)
    const resolved = share === undefined ? o : await withAddress(share, o, { names: this.#names, clock: this.#clock })
    // An earlier mount may have succeeded at the moment of its timeout.
    if (this.#mounts.under(target).includes(target)) await this.#mounts.unmount(target, UNMOUNT_MS)
    const source = isBindVolume(options) ? this.#resolveBind(device) : device
    await this.#mounts.mount(source, target, type, resolved, SERVER_MS)
  }

  #explained(name: string, options: VolumeOptions, { message, cause }: ShoalError): ShoalError {
    const code = (cause as { readonly code?: string } | undefined)?.code ?? ''
    const advice = mountAdvice(options, code)
    const text = `failed to mount local volume: ${message}${advice === undefined ? '' : ` (${advice})`}`
    const error = new ShoalError('internal', 'mount-failed', text)
    if (code === 'TIMEOUT') {
      this.#timeouts.set(name, error)
      this.#clock.after(TIMEOUT_SHARED_MS, () => this.#timeouts.delete(name))
    }
    return error
  }

  /** Registers a container that already has the file system mounted. */
  adopt(name: string, options: VolumeOptions, user: string): void {
    if (isMountedVolume(options)) this.#users.set(name, (this.#users.get(name) ?? new Set()).add(user))
  }

  async unmount(name: string, options: VolumeOptions, user: string): Promise<void> {
    const users = this.#users.get(name)
    if (!isMountedVolume(options) || users === undefined || !users.delete(user) || users.size > 0) return
    this.#users.delete(name)
    await this.#mounts.unmount(this.data(name), mayHaveServer(options) ? UNMOUNT_MS : undefined)
  }

  /**
   * Unmounts leftovers of a killed daemon. Other mounts are an operator's disks, and stay.
   * @param names the volumes whose options ask for a mount
   */
  async unmountUnused(names: readonly string[]): Promise<void> {
    for (const name of names.filter(each => !this.#users.has(each)))
      for (const target of this.#mounts.under(this.data(name))) await this.#mounts.unmount(target, UNMOUNT_MS)
  }
}

/** A bound folder may be on a file server that the host has mounted. */
function mayHaveServer(options: VolumeOptions): boolean {
  return fileShareOf(options) !== undefined || isBindVolume(options)
}
