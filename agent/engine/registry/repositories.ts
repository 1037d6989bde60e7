import type { CheckTarget } from '../../../src/api/engine/build-request.ts'
import {
  familiarKey,
  familiarRepository,
  referenceKey,
  type ImageReference,
} from '../../../src/api/engine/image-reference.ts'
import { Progress } from '../image/progress.ts'
import type { HttpConnections } from './http-connections.ts'
import type { Descriptor } from './manifest.ts'
import { pullError } from './pull-error.ts'
import { fetchLayers } from './pull-image.ts'
import type { PushSurroundings } from './push-image.ts'
import type { EndpointUse } from './registries.ts'
import { decodeRegistryAuth, type RegistryConfig } from './registry-config.ts'
import { clientError } from './registry-error.ts'
import type { RegistryImagesOptions } from './registry-images.ts'
import { RepositoryClient } from './repository-client.ts'

/** Direct registry access for builds and image updates, which handle manifests and blobs outside the image store. */
export class Repositories {
  readonly #options: RegistryImagesOptions

  constructor(options: RegistryImagesOptions) {
    this.#options = options
  }

  /** Returns a copy whose connections must each pass `checkTarget`. */
  guarded(checkTarget: CheckTarget): Repositories {
    return new Repositories({ ...this.#options, registries: this.#options.registries.guarded(checkTarget) })
  }

  /** Runs `work` with a pull client for the repository. @param auth as in X-Registry-Auth @throws as a pull does */
  async reading<T>(
    reference: ImageReference,
    auth: string | undefined,
    signal: AbortSignal,
    work: (client: RepositoryClient) => Promise<T>,
    mirrors: EndpointUse['mirrors'] = true,
  ): Promise<T> {
    try {
      return await this.#options.registries.atRepository(
        reference.repository,
        decodeRegistryAuth(auth),
        { mirrors, signal },
        (session, path) => work(new RepositoryClient(session, path)),
      )
    } catch (error) {
      signal.throwIfAborted()
      throw pullError(error, reference)
    }
  }

  /**
   * Downloads a layer into the store, and verifies its blob digest and diff id. The caller must have pinned the layer
   * against deletion.
   */
  pullLayer(
    reference: ImageReference,
    auth: string | undefined,
    { blob, diffId }: { readonly blob: Descriptor; readonly diffId: string },
    signal: AbortSignal,
  ): Promise<void> {
    const { store, downloads, registries, platform } = this.#options
    const { downloadsMax, attemptsMax } = registries.config
    const context = { store, downloads, platform, isPlatformAsked: false, downloadsMax, attemptsMax, signal }
    return this.reading(reference, auth, signal, client =>
      fetchLayers([blob], [diffId], reference.repository, { ...context, client, progress: this.#discardedProgress() }),
    )
  }

  /** Runs `work` with a push client for the repository, then publishes a push event. @throws as a push does */
  async writing<T>(
    reference: ImageReference,
    auth: string | undefined,
    signal: AbortSignal,
    work: (context: PushSurroundings) => Promise<T>,
  ): Promise<T> {
    const { store, registries, clock, events } = this.#options
    const { repository } = reference
    const { uploadsMax, attemptsMax } = registries.config
    const context = { store, repository, uploadsMax, attemptsMax, clock, signal, progress: this.#discardedProgress() }
    try {
      const result = await registries.atRepository(
        repository,
        decodeRegistryAuth(auth),
        { mirrors: false, signal },
        (session, path) => work({ ...context, client: new RepositoryClient(session, path, 'pull,push') }),
      )
      events.publish('image', 'push', familiarKey(referenceKey(reference)), { name: familiarRepository(repository) })
      return result
    } catch (error) {
      signal.throwIfAborted()
      throw clientError(error)
    }
  }

  get proxies(): RegistryConfig['proxies'] {
    return this.#options.registries.config.proxies
  }

  /**
   * An HTTP client for servers other than registries, with the daemon's proxies and the host's certificate authorities.
   */
  connections(silenceTimeoutMs: number): Promise<HttpConnections> {
    return this.#options.registries.connections(silenceTimeoutMs)
  }

  /** Whether the daemon's configuration lets a registry do without a valid certificate. */
  async isInsecure(domain: string, signal: AbortSignal): Promise<boolean> {
    const endpoints = await this.#options.registries.endpoints(domain, signal)
    return endpoints.some(({ isMirror, isInsecure }) => isInsecure && !isMirror)
  }

  #discardedProgress(): Progress {
    return new Progress(() => this.#options.clock.monotonicMs())
  }
}
