import { PluginClient } from '../../../agent/engine/volume/plugin-client.ts'
import {
  DOCKER_PLUGIN_FOLDERS,
  pluginAddress,
  type PluginFolders,
} from '../../../agent/engine/volume/plugin-folders.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { SecretAnswer, SecretQuestion } from '../../base/secret-plugin.ts'

const CAPABILITY = 'secretprovider'
/** Timeout for a plugin's response. The caller retries later. */
const RESPONSE_TIMEOUT_MS = 10_000

/** The secret plugins of this host, found in the same places as volume plugins. */
export class SecretPlugins {
  readonly #clock: Clock
  readonly #folders: PluginFolders
  /** Addresses of activated plugins. */
  readonly #activated = new Set<string>()

  constructor({ clock, folders = DOCKER_PLUGIN_FOLDERS }: { readonly clock: Clock; readonly folders?: PluginFolders }) {
    this.#clock = clock
    this.#folders = folders
  }

  /** @throws ShoalError `no-such-secret-driver` (not-found), `plugin-failed`, `bad-plugin-spec` */
  async ask(name: string, question: SecretQuestion): Promise<SecretAnswer> {
    const address = pluginAddress(this.#folders, name)
    if (address === undefined) throw noSuchDriver(name, 'not found on the leading manager')
    const client = new PluginClient(address, this.#clock)
    if (!this.#activated.has(JSON.stringify(address))) {
      const { Implements } = await client.call<{ Implements?: unknown }>('Plugin.Activate', {}, RESPONSE_TIMEOUT_MS)
      if (!Array.isArray(Implements) || !Implements.includes(CAPABILITY))
        throw noSuchDriver(name, `does not implement ${CAPABILITY}`)
      this.#activated.add(JSON.stringify(address))
    }
    const answer = await client.call<{ Value?: unknown; DoNotReuse?: unknown }>(
      'SecretProvider.GetSecret',
      question,
      RESPONSE_TIMEOUT_MS,
    )
    const text = typeof answer.Value === 'string' ? answer.Value : ''
    return { data: Uint8Array.from(Buffer.from(text, 'base64')), isForOneTask: answer.DoNotReuse === true }
  }
}

function noSuchDriver(name: string, reason: string): ShoalError {
  return new ShoalError('not-found', 'no-such-secret-driver', `plugin "${name}" ${reason}`)
}
