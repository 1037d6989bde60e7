import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { BuildBackend } from '../../http/routes/build.ts'
import { createBuildBackend } from '../api/build-backend.ts'
import type { DaemonConfig } from '../config/daemon-config.ts'
import { hostGatewaysOf } from '../config/network-options.ts'
import type { PushedImagePuller } from './pushed-image-puller.ts'

/** This host's builds: those of its own clients, and in a cluster those that managers send. */
export class HostBuilds implements AsyncDisposable {
  readonly backend: Required<BuildBackend>
  readonly #server: AsyncDisposable
  #puller: PushedImagePuller | undefined

  constructor(
    engine: LocalEngine,
    { config, clock, logger }: { readonly config: DaemonConfig; readonly clock: Clock; readonly logger: Logger },
  ) {
    const { backend, server } = createBuildBackend(engine, {
      clock,
      logger,
      hostGateways: hostGatewaysOf(config),
      ...config.builder,
      findClusterImage: async (name, platform, signal) => {
        const pulled = await this.#puller?.pullBase(name, platform, signal)
        return pulled === undefined ? undefined : engine.imageStore.get(pulled).id
      },
    })
    this.backend = backend
    this.#server = server
  }

  /** @param puller undefined outside a cluster */
  connect(puller: PushedImagePuller | undefined): void {
    this.#puller = puller
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server[Symbol.asyncDispose]()
  }
}
