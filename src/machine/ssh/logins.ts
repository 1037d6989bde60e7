import type { MachineDeps } from '../machine-parts.ts'
import { SshHost, type LoginOptions } from './ssh-host.ts'
import { describeTarget, type SshTarget } from './ssh-target.ts'

/** The open SSH connections of a command, one per target. */
export class Logins implements AsyncDisposable {
  readonly #deps: MachineDeps
  readonly #hosts: SshHost[] = []

  constructor(deps: MachineDeps) {
    this.#deps = deps
  }

  /** Opens or reuses a connection. Call it for one host at a time, so that password prompts do not interleave. */
  async open(target: SshTarget, options: LoginOptions = {}): Promise<SshHost> {
    const open = this.#hosts.find(host => describeTarget(host.target) === describeTarget(target))
    return open ?? this.keep(await SshHost.open(target, this.#deps, options))
  }

  keep(host: SshHost): SshHost {
    this.#hosts.push(host)
    return host
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.#hosts) await host[Symbol.asyncDispose]()
  }
}
