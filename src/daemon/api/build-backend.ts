import { isIPv4, type Socket } from 'node:net'
import { BuildkitService } from '../../../agent/build/buildkit/control/buildkit-service.ts'
import type { FindPushedImage } from '../../../agent/build/buildkit/control/cluster-build.ts'
import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { BuildBackend } from '../../http/routes/build.ts'
import { fixedCredentials } from '../../platform/rpc/credentials-source.ts'
import { GrpcServer } from '../../platform/rpc/grpc-server.ts'
import { SocketClient } from '../../platform/rpc/socket-client.ts'
import { goArch } from './machine-facts.ts'

/** A silent client's builds end after this time. It may just be on a busy machine, or suspended (Ctrl-Z). */
const KEEPALIVE_TIMEOUT_SECONDS = 30

/** Serves both build APIs: POST /build and BuildKit's gRPC. The caller must dispose the returned server. */
export function createBuildBackend(
  { builder, buildParts, networks }: Pick<LocalEngine, 'builder' | 'buildParts' | 'networks'>,
  options: {
    readonly clock: Clock
    readonly logger: Logger
    readonly entitlements?: readonly string[]
    /** The host-gateway addresses from the daemon's configuration. */
    readonly hostGateways?: readonly string[]
    readonly findPushedImage?: FindPushedImage
  },
): { readonly backend: Required<BuildBackend>; readonly server: GrpcServer; readonly service: BuildkitService } {
  const { clock, logger, entitlements = ['network.host'], hostGateways = [] } = options
  const server = createBuildServer(logger)
  const service = new BuildkitService({
    builder,
    engine: buildParts,
    clock,
    entitlements,
    findPushedImage: options.findPushedImage,
    architecture: goArch(),
    hostGateway: async () =>
      hostGateways.find(address => isIPv4(address)) ?? hostGateways[0] ?? bridgeAddress(networks),
    callOver: connection => new SocketClient(connection),
  })
  service.register(server)
  return {
    server,
    service,
    backend: {
      build: (request, context, signal) => builder.build(request, context, signal),
      solve: (request, context, signal) => service.posted.build(request, context, signal),
      cancel: async id => {
        service.posted.cancel(id)
        await builder.cancel(id)
      },
      prune: options => builder.prune(options),
      usage: () => builder.usage(),
      serve: (connection: Socket) => server.accept(connection),
      addSession: (id, connection, folderKey) => service.addSession(id, connection, folderKey),
    },
  }
}

/** A gRPC server for connections that the API has already authorized. */
export function createBuildServer(logger: Logger): GrpcServer {
  return new GrpcServer({
    credentials: fixedCredentials({ rootCertsPem: '' }),
    logger,
    keepaliveTimeoutMs: KEEPALIVE_TIMEOUT_SECONDS * 1000,
  })
}

/** Undefined without a default bridge. */
async function bridgeAddress(networks: LocalEngine['networks']): Promise<string | undefined> {
  const bridge = (await networks.list({ name: ['bridge'] })).find(({ Name }) => Name === 'bridge')
  return bridge?.IPAM?.Config?.map(({ Gateway = '' }) => Gateway).find(address => isIPv4(address))
}
