import type { Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { Readable } from 'node:stream'
import type { BuildkitService } from '../../../../agent/build/buildkit/control/buildkit-service.ts'
import type { ImageStore } from '../../../../agent/engine/image/image-store.ts'
import type { LocalEngine } from '../../../../agent/engine/local-engine.ts'
import type { CheckTarget } from '../../../api/engine/build-request.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { createBuildBackend, createBuildServer } from '../../../daemon/api/build-backend.ts'
import type { DaemonConfig } from '../../../daemon/config/daemon-config.ts'
import { hostGatewaysOf } from '../../../daemon/config/network-options.ts'
import { type BuildBackend, buildRoutes } from '../../../http/routes/build.ts'
import { type Reply, json } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import { parseStackName } from '../api/deployer-uploads.ts'
import { deployerEgressPolicy } from './egress-policy.ts'
import type { PushedImagePuller } from './pushed-image-puller.ts'

export const BUILD_PROTOCOL = 'h2c'
export const NODE_BLOBS_PATH = '/shoal/builder/blobs'
/** Path prefix for deployers' builds. It is separate so that a node too old to confine such builds refuses them. */
export const DEPLOYER_BUILDS_PATH = '/shoal/builder/stacks'

/** Runs this host's builds, both for local clients and for builds that managers forward. */
export class HostBuilds implements AsyncDisposable {
  readonly backend: Required<BuildBackend>
  /** Whether the daemon may connect to a server for a deployer. */
  readonly checkTarget: CheckTarget
  readonly #service: BuildkitService
  readonly #logger: Logger
  /** BuildKit servers: one shared by admins, and one per deployer connection. */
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
      findPushedImage: async (wanted, signal) => {
        const pulled = await this.#puller?.pullBase(wanted, signal)
        return pulled === undefined ? undefined : engine.imageStore.get(pulled).id
      },
    })
    this.backend = backend
    this.#service = service
    this.#logger = logger
    this.#servers.add(server)
    this.checkTarget = deployerEgressPolicy({
      allowed: config.builder.deployerHosts,
      localNetworks: () => localNetworks(engine),
      findNodes: async addresses => {
        if (this.#puller !== undefined) return this.#puller.findNodeAddresses(addresses)
        throw new ShoalError('unavailable', 'node-unreachable', 'this node is not connected to its cluster')
      },
    })
  }

  /** Accepts a deployer's BuildKit connection, and confines it to the stack. @param path one of BUILDKIT_PATHS */
  acceptDeployer(stack: string, path: string, header: (name: string) => string | undefined): Reply {
    const [id = '', folderKey = ''] = SESSION_HEADERS.map(header)
    const serve = (connection: Socket): void => {
      const server = createBuildServer(this.#logger)
      this.#service.register(server, { stack, checkTarget: this.checkTarget })
      this.#servers.add(server)
      connection.once('close', () => void server[Symbol.asyncDispose]().finally(() => this.#servers.delete(server)))
      server.accept(connection)
    }
    const take = path === '/grpc' ? serve : this.#service.deployerSessionAcceptor(stack, id, folderKey)
    return { kind: 'upgrade', protocol: BUILD_PROTOCOL, take }
  }

  hasBuilt(stack: string, imageId: string): boolean {
    return this.#service.hasBuilt(stack, imageId)
  }

  /** Sets the puller through which builds find pushed base images. @param puller undefined outside a cluster */
  connect(puller: PushedImagePuller | undefined): void {
    this.#puller = puller
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#servers].map(server => server[Symbol.asyncDispose]()))
  }
}

/** This host's addresses and bridge subnets. The host can reach the containers of every stack on its bridges. */
async function localNetworks({ networks }: LocalEngine): Promise<readonly string[]> {
  const bridges = (await networks.list({})).filter(({ Driver }) => Driver === 'bridge')
  return [
    ...Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address)),
    ...bridges.flatMap(({ IPAM }) => IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet || []),
  ]
}

/** The paths of the two connections that a BuildKit client opens. */
const BUILDKIT_PATHS: readonly string[] = ['/grpc', '/session']
/** Headers with the BuildKit session's id, and the client's key for its build context. */
export const SESSION_HEADERS: readonly string[] = ['x-docker-expose-session-uuid', 'x-docker-expose-session-sharedkey']

/** The routes through which a manager builds on this node, and downloads the result. */
export function nodeBuildRoutes(builds: HostBuilds, images: ImageStore, guard: () => void): readonly Route[] {
  const blobs = route('GET', `${NODE_BLOBS_PATH}/{digest}`, async ({ params }) => ({
    kind: 'stream',
    contentType: 'application/octet-stream',
    stream: Readable.from(await readEngineBlob(images, params.digest ?? ''), { objectMode: false }),
  }))
  const connections = buildRoutes(builds.backend).filter(({ path }) => BUILDKIT_PATHS.includes(path))
  const confined = BUILDKIT_PATHS.map(path =>
    route('POST', `${DEPLOYER_BUILDS_PATH}/{stack}${path}`, request =>
      builds.acceptDeployer(parseStackName(request.params.stack), path, name => request.header(name)),
    ),
  )
  const result = route('GET', `${DEPLOYER_BUILDS_PATH}/{stack}/results/{id}`, ({ params }) =>
    json(builds.hasBuilt(parseStackName(params.stack), params.id ?? '')),
  )
  return [...connections, ...confined, result, blobs].map(each => ({
    ...each,
    handler: request => {
      guard()
      return each.handler(request)
    },
  }))
}

/**
 * Streams an image config or a layer tar from this engine. The stream of a corrupt layer fails at its end.
 * @throws ShoalError `no-such-blob` (not-found)
 */
export async function readEngineBlob(images: ImageStore, digest: string): Promise<AsyncIterable<Uint8Array>> {
  if (/^sha256:[0-9a-f]{64}$/.test(digest)) {
    if (images.find(digest)?.id === digest) return Readable.from([await images.configBytes(digest)])
    if ((await images.layers.get(digest)) !== undefined) return images.layers.tar(digest)
  }
  throw new ShoalError('not-found', 'no-such-blob', 'the image was removed after its build; build it again')
}
