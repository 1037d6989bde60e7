import { existsSync } from 'node:fs'
import { messageOf } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { DEFAULT_PROFILE, defaultProfileText } from './app-armor-profile.ts'

/** Docker's default profile; scripts and compose files refer to it. */
const DOCKERS_PROFILE = 'docker-default'
const ABI = 'abi/3.0'

/** Selects the AppArmor profile of containers, on kernels with AppArmor. */
export class AppArmor {
  readonly #kernel: Kernel
  readonly #logger: Logger
  #loading: Promise<void> | undefined
  #problem = ''

  constructor(kernel: Kernel, logger: Logger) {
    this.#kernel = kernel
    this.#logger = logger
  }

  /** Why containers run without the default profile although the kernel has AppArmor; empty when they have it. */
  get problem(): string {
    return this.#problem
  }

  /**
   * The profile for a container: that of --security-opt apparmor=…, or the default, loaded if necessary. "unconfined"
   * for none; "" where the kernel has no AppArmor.
   */
  async profileFor({ asked, privileged }: { readonly asked: string; readonly privileged: boolean }): Promise<string> {
    if (!this.#kernel.host.hasAppArmor) return ''
    if (asked === '' && privileged) return 'unconfined'
    const isDefault =
      asked === '' ||
      asked === DEFAULT_PROFILE ||
      (asked === DOCKERS_PROFILE && !this.#kernel.host.appArmorProfiles().has(asked))
    if (!isDefault) return asked
    await this.#loading
    // A reload of the host's profiles may have removed ours. A failed load is not retried at each start.
    if (this.#problem === '' && !this.#kernel.host.appArmorProfiles().has(DEFAULT_PROFILE)) await this.load()
    return this.#problem === '' ? DEFAULT_PROFILE : 'unconfined'
  }

  /** Loads the default profile and replaces an older version. A failure is logged and available in `problem`. */
  load(): Promise<void> {
    this.#loading ??= this.#load().finally(() => {
      this.#loading = undefined
    })
    return this.#loading
  }

  async #load(): Promise<void> {
    if (!this.#kernel.host.hasAppArmor) return
    const text = defaultProfileText(existsSync(`/etc/apparmor.d/${ABI}`) ? ABI : undefined)
    const failure = await this.#kernel.processes
      .run(['apparmor_parser', '--skip-cache', '--replace'], { input: singleChunk(Buffer.from(text)) })
      .then(
        ({ code, stderr }) => (code === 0 ? '' : stderr.toString().trim().replace(/\n+/g, '; ')),
        (error: unknown) => messageOf(error),
      )
    if (failure !== '')
      this.#logger.warn('containers run without an AppArmor profile: it could not be loaded', { reason: failure })
    this.#problem = failure
  }
}

async function* singleChunk(chunk: Uint8Array): AsyncGenerator<Uint8Array> {
  yield chunk
}
