import { chmod, chown, mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import type { StepMount } from '../../engine/step/step-request.ts'
import { toHost } from '../../kernel/id-mapping.ts'
import type { BuildSession } from '../build-session.ts'
import type { Cleanups } from './cleanups.ts'
import type { AgentMount, FileOwner, SecretMount } from './mount-option.ts'

/** Options of the tmpfs for the secrets of one step. */
const SECRETS_TMPFS = 'nosuid,nodev,mode=0700,size=4m'

/** Fetches secrets and SSH agents from the client for one step. Secrets are never written to disk. */
export class ClientMounts {
  /** Secrets that are passed as environment variables, as NAME=value. */
  readonly env: string[] = []
  readonly #session: BuildSession
  readonly #cleanups: Cleanups
  #folder: string | undefined

  constructor(session: BuildSession, cleanups: Cleanups) {
    this.#session = session
    this.#cleanups = cleanups
  }

  /** Undefined when there is no file to mount. @throws `no-such-secret`, `bad-secret` (invalid-argument) */
  async secret(mount: SecretMount): Promise<StepMount | undefined> {
    const { request, next } = this.#session
    const { id, env, target } = mount
    const contents = request.secrets.get(id) ?? (await request.readSecret?.(id))
    if (contents === undefined && mount.required)
      throw new ShoalError(
        'invalid-argument',
        'no-such-secret',
        `secret ${id}: not found; give it with --secret id=${id},src=FILE`,
      )
    if (env !== undefined && contents?.includes(0) === true)
      throw new ShoalError('invalid-argument', 'bad-secret', `secret ${id} has a zero byte, so it cannot be $${env}`)
    if (env !== undefined) this.env.push(`${env}=${Buffer.from(contents ?? []).toString()}`)
    if (contents === undefined || target === undefined) return undefined
    const source = join((this.#folder ??= await this.#mountFolder()), String(next()))
    await writeFile(source, contents, { mode: 0o600 })
    await this.#setOwnerAndMode(source, mount)
    return { target, source, readOnly: true }
  }

  /** Undefined when the client offers no such agent. @throws `no-such-agent` (invalid-argument) */
  async agent(mount: AgentMount): Promise<StepMount | undefined> {
    const { id, target } = mount
    const agent = this.#cleanups.use(await this.#session.request.openAgent?.(id))
    if (agent === undefined && mount.required)
      throw new ShoalError(
        'invalid-argument',
        'no-such-agent',
        `no SSH key ${JSON.stringify(id)} forwarded from the client; give it with --ssh ${id}`,
      )
    if (agent === undefined) return undefined
    await this.#setOwnerAndMode(agent.path, mount)
    return { target, source: agent.path, readOnly: false }
  }

  async #setOwnerAndMode(path: string, owner: FileOwner): Promise<void> {
    // `mapped` is set if user namespaces are remapped, so the owner's ids must be translated to the host's.
    const { mapped } = this.#session.parts
    const { uid, gid } = mapped === undefined ? owner : toHost(mapped.ids, owner)
    await chown(path, uid, gid)
    await chmod(path, owner.mode)
  }

  async #mountFolder(): Promise<string> {
    const { parts, token, next } = this.#session
    // `token` is the build's name prefix, and next() a counter within the build.
    const folder = join(parts.root, 'secrets', `${token}-${next()}`)
    await mkdir(folder, { recursive: true, mode: 0o700 })
    this.#cleanups.defer(() => rm(folder, { recursive: true, force: true }))
    await parts.kernel.mounts.mount('tmpfs', folder, 'tmpfs', SECRETS_TMPFS)
    this.#cleanups.defer(() => parts.kernel.mounts.unmount(folder))
    return folder
  }
}
