import type { Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { BuildkitService } from '../../../../agent/build/buildkit/control/buildkit-service.ts'
import type { LocalEngine } from '../../../../agent/engine/local-engine.ts'
import type { CheckTarget } from '../../../api/engine/build-request.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { BuildBackend } from '../../../http/routes/build.ts'
import type { Reply } from '../../../http/server/reply.ts'
import { createBuildBackend, createBuildServer } from '../../../daemon/api/build-backend.ts'
import type { DaemonConfig } from '../../../daemon/config/daemon-config.ts'
import { hostGatewaysOf } from '../../../daemon/config/network-options.ts'
import { deployerTargets } from '../api/deployer-targets.ts'
import { BUILD_PROTOCOL, SESSION_HEADERS } from './node-routes.ts'
import type { PushedImagePuller } from './pushed-image-puller.ts'

/** This host's builds: those of its own clients, and in a cluster those that managers send. */
export class HostBuilds implements AsyncDisposable {
  readonly backend: Required<BuildBackend>
  /** Whether the daemon may connect to a server for a deployer. */
  readonly checkTarget: CheckTarget
  readonly #service: BuildkitService
  readonly #logger: Logger
  /** That of admins, and one for each connection of a deployer. */
  readonly #servers = new Set<AsyncDisposable>()
  #puller: PushedImagePuller | undefined

  constructor(
    engine: LocalEngine,
    { config, clock, logger }: { readonly config: DaemonConfig; readonly clock: Clock; readonly logger: Logger },
  ) {
    const { backend, server, service } = createBuildBackend(engine, {
      clock,
      logger,
      hostGateways: hostGatewaysOf(config),
      ...config.builder,
      findClusterImage: async (wanted, signal) => {
        const pulled = await this.#puller?.pullBase(wanted, signal)
        return pulled === undefined ? undefined : engine.imageStore.get(pulled).id
      },
    })
    this.backend = backend
    this.#service = service
    this.#logger = logger
    this.#servers.add(server)
    this.checkTarget = deployerTargets({
      allowed: config.builder.deployerHosts,
      ownNetworks: () => ownNetworks(engine),
      findNodes: async addresses => {
        if (this.#puller !== undefined) return this.#puller.findNodeAddresses(addresses)
        throw new ShoalError('unavailable', 'node-unreachable', 'this node is not connected to its cluster')
      },
    })
  }

  /** Takes one of the two connections of a deployer's builds. @param path one of BUILD_CONNECTIONS */
  confine(stack: string, path: string, header: (name: string) => string | undefined): Reply {
    const [id = '', folderKey = ''] = SESSION_HEADERS.map(header)
    const serve = (connection: Socket): void => {
      const server = createBuildServer(this.#logger)
      this.#service.register(server, { stack, checkTarget: this.checkTarget })
      this.#servers.add(server)
      connection.once('close', () => void server[Symbol.asyncDispose]().finally(() => this.#servers.delete(server)))
      server.accept(connection)
    }
    const take = path === '/grpc' ? serve : this.#service.sessionOf(stack, id, folderKey)
    return { kind: 'upgrade', protocol: BUILD_PROTOCOL, take }
  }

  hasBuilt(stack: string, imageId: string): boolean {
    return this.#service.hasBuilt(stack, imageId)
  }

  /** @param puller undefined outside a cluster */
  connect(puller: PushedImagePuller | undefined): void {
    this.#puller = puller
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#servers].map(server => server[Symbol.asyncDispose]()))
  }
}

/** The host reaches every container on its bridges, whatever stack it belongs to. */
async function ownNetworks({ networks }: LocalEngine): Promise<readonly string[]> {
  const bridges = (await networks.list({})).filter(({ Driver }) => Driver === 'bridge')
  return [
    ...Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address)),
    ...bridges.flatMap(({ IPAM }) => IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet || []),
  ]
}
