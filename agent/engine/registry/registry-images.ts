import type { Readable } from 'node:stream'
import type { DistributionInspect } from '../../../src/api/engine/engine-json.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { Images } from '../engine.ts'
import type { EventLog } from '../event-log.ts'
import {
  familiarKey,
  familiarRepository,
  parseReference,
  referenceKey,
  type ImageReference,
} from '../../../src/api/engine/image-reference.ts'
import type { ImageStore } from '../image/image-store.ts'
import { CONFIG_BYTES_MAX, ImageDescriptions, readImageVolumes } from './describe-image.ts'
import type { LayerDownloads } from './layer-downloads.ts'
import { MEDIA } from './manifest.ts'
import { parsePlatform, type Platform } from '../image/platform.ts'
import { withProgress, type Progress, type ProgressLine } from '../image/progress.ts'
import { pullError } from './pull-error.ts'
import { pullImage, type PullSource } from './pull-image.ts'
import { pushImage } from './push-image.ts'
import type { Registries } from './registries.ts'
import { decodeRegistryAuth, type RegistryCredentials } from './registry-config.ts'
import { HUB_DOMAIN } from './registry-endpoints.ts'
import { clientError, RegistryRefusal, RegistryUnreachable } from './registry-error.ts'
import { RepositoryClient } from './repository-client.ts'
import { searchIndex } from './search-index.ts'

/** Addresses are truncated to this length in messages. */
const ADDRESS_SHOWN = 100
/** Time for resolving a registry's name, after which the local image is used. */
const NAME_PATIENCE_MS = 1000

export interface RegistryImagesOptions {
  readonly store: ImageStore
  readonly downloads: LayerDownloads
  readonly registries: Registries
  readonly events: EventLog
  readonly clock: Clock
  readonly platform: Platform
}

type PullRequest = Parameters<NonNullable<Images['pull']>>[0]
type PushRequest = Parameters<NonNullable<Images['push']>>[0]

/** Image operations that use a registry. */
export class RegistryImages {
  readonly #descriptions = new ImageDescriptions()
  readonly #options: RegistryImagesOptions

  constructor(options: RegistryImagesOptions) {
    this.#options = options
  }

  /**
   * Pulls an image and yields Docker's progress lines. Ends when the signal aborts or the client stops reading.
   * @throws `invalid-reference`, `image-not-found`, `registry-refused`, `registry-unreachable` and more, while it is
   * read
   */
  pull(request: PullRequest, signal?: AbortSignal): AsyncIterable<ProgressLine> {
    const reference = parseReference(request.reference)
    if (request.allTags && (reference.tag !== undefined || reference.digest !== undefined))
      throw new ShoalError('invalid-argument', 'bad-parameter', "tag can't be used with --all-tags/-a")
    const platform =
      request.platform === undefined || request.platform === ''
        ? undefined
        : parsePlatform(request.platform, this.#options.platform)
    return withProgress(
      () => this.#options.clock.monotonicMs(),
      signal,
      async (progress, stop) => {
        try {
          await this.#pull(reference, { ...request, platform }, progress, stop)
        } catch (error) {
          stop.throwIfAborted()
          throw pullError(error, reference)
        }
      },
    )
  }

  /** Pulls for a task from a source that is no registry, in one attempt. The next pull resumes partial downloads. */
  async pullFrom(client: PullSource, reference: ImageReference, signal: AbortSignal): Promise<void> {
    const { store, downloads, registries, platform, events, clock } = this.#options
    const { downloadsMax } = registries.config
    const around = { store, downloads, client, platform, downloadsMax, isPlatformAsked: false, attemptsMax: 1 }
    const lines = withProgress(
      () => clock.monotonicMs(),
      signal,
      async (progress, stop) =>
        void (await pullImage(reference, { ...around, isForTask: true, progress, signal: stop })),
    )
    for await (const _line of lines) continue
    const name = familiarRepository(reference.repository)
    events.publish('image', 'pull', familiarKey(referenceKey(reference)), { name })
  }

  /**
   * As pull(). Without a tag, pushes all tags of the repository.
   * @throws `image-not-found`, `registry-refused`, `registry-unreachable`
   */
  push(request: PushRequest, signal?: AbortSignal): AsyncIterable<ProgressLine> {
    const reference = parseReference(
      request.tag === undefined || request.tag === '' ? request.name : `${request.name}:${request.tag}`,
    )
    if (reference.digest !== undefined)
      throw new ShoalError('invalid-argument', 'bad-parameter', 'cannot push a digest reference')
    return withProgress(
      () => this.#options.clock.monotonicMs(),
      signal,
      async (progress, stop) => {
        try {
          await this.#push(reference, request, progress, stop)
        } catch (error) {
          stop.throwIfAborted()
          throw clientError(error)
        }
      },
    )
  }

  /**
   * GET /distribution/{name}/json. Clients wait for it before they create a service. If the registry's name does not
   * resolve within NAME_PATIENCE_MS, a local image is described by its digest, without platforms (D-304).
   */
  async distribution(
    name: string,
    registryAuth: string | undefined,
    signal?: AbortSignal,
  ): Promise<DistributionInspect> {
    const reference = parseReference(name)
    try {
      const local = this.#options.store.find(name)
      if (
        local !== undefined &&
        !(await this.#options.registries.isNameKnown(reference.repository, NAME_PATIENCE_MS, signal))
      )
        return this.#describeLocal(local.id, reference)
      return await this.#options.registries.atRepository(
        reference.repository,
        decodeRegistryAuth(registryAuth),
        { mirrors: true, signal },
        async (session, path) =>
          this.#descriptions.describe(
            new RepositoryClient(session, path),
            reference.digest ?? reference.tag ?? 'latest',
            signal,
          ),
      )
    } catch (error) {
      throw distributionError(error)
    }
  }

  /** The paths of an image's VOLUME instructions. @throws as distribution() */
  async volumesAtRegistry(
    name: string,
    registryAuth: string | undefined,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const { repository, digest, tag = 'latest' } = parseReference(name)
    const read = async (client: RepositoryClient): Promise<readonly string[]> =>
      readImageVolumes(
        {
          manifest: wanted => client.manifest(wanted, signal),
          blob: wanted => client.smallBlob(wanted, CONFIG_BYTES_MAX, signal),
        },
        digest ?? tag,
      )
    return this.#options.registries
      .atRepository(repository, decodeRegistryAuth(registryAuth), { mirrors: true, signal }, async (session, path) =>
        read(new RepositoryClient(session, path)),
      )
      .catch((error: unknown) => {
        throw distributionError(error)
      })
  }

  /** @throws RegistryUnreachable for an image without a digest */
  #describeLocal(id: string, { repository }: ImageReference): DistributionInspect {
    const digest = this.#options.store
      .digestsOf(id)
      .find(key => key.startsWith(`${repository}@`))
      ?.slice(repository.length + 1)
    if (digest === undefined)
      throw new RegistryUnreachable(
        `the name of the registry of ${familiarRepository(repository)} cannot be resolved, and the image here ` +
          'has no digest of it',
      )
    return { Descriptor: { mediaType: MEDIA.ociManifest, digest, size: 0 }, Platforms: [] }
  }

  /** Verifies credentials: POST /auth. @throws `login-denied` (unauthenticated), `registry-unreachable` */
  async login(
    credentials: RegistryCredentials,
    signal?: AbortSignal,
  ): Promise<{ readonly Status: string; readonly IdentityToken: string }> {
    const address = (credentials.serveraddress ?? '').replace(/^https?:\/\//, '').replace(/\/.*$/, '')
    const domain = address === '' || address === 'index.docker.io' ? HUB_DOMAIN : address
    if (!URL.canParse(`https://${domain}`))
      throw new ShoalError(
        'invalid-argument',
        'bad-registry-address',
        `invalid registry address: ${JSON.stringify(address.slice(0, ADDRESS_SHOWN))}`,
      )
    try {
      const { identityToken } = await this.#options.registries.at(
        domain,
        credentials,
        { mirrors: false, signal },
        async session => session.verify(signal),
      )
      return { Status: 'Login Succeeded', IdentityToken: identityToken }
    } catch (error) {
      if (error instanceof RegistryRefusal && (error.status === 401 || error.status === 403))
        throw new ShoalError('unauthenticated', 'login-denied', error.message, { cause: error })
      throw clientError(error)
    }
  }

  /** Searches a registry for docker search. */
  async search(
    request: Parameters<NonNullable<Images['search']>>[0],
    signal?: AbortSignal,
  ): Promise<readonly Readonly<Record<string, unknown>>[]> {
    try {
      return await searchIndex(this.#options.registries, request, signal)
    } catch (error) {
      throw clientError(error)
    }
  }

  /** Downloads a file for `docker import URL`. @throws `registry-refused`, `registry-unreachable` */
  async download<T>(
    url: string,
    signal: AbortSignal,
    use: (body: Readable, totalBytes: number) => Promise<T>,
  ): Promise<T> {
    try {
      return await this.#options.registries.download(new URL(url), signal, use)
    } catch (error) {
      throw clientError(error)
    }
  }

  async #pull(
    reference: ImageReference,
    request: Omit<PullRequest, 'platform'> & { readonly platform: Platform | undefined },
    progress: Progress,
    signal: AbortSignal,
  ): Promise<void> {
    const { store, downloads, registries, platform, events } = this.#options
    const { downloadsMax, attemptsMax } = registries.config
    const isNew = await registries.atRepository(
      reference.repository,
      decodeRegistryAuth(request.registryAuth),
      { mirrors: true, signal },
      async (session, path) => {
        const client = new RepositoryClient(session, path)
        const tags = request.allTags ? await client.tags(signal) : [reference.tag ?? 'latest']
        let isAnyNew = false
        for (const tag of tags) {
          const pull = (source: PullSource): Promise<boolean> =>
            pullImage(
              { ...reference, tag },
              {
                store,
                downloads,
                client: source,
                progress,
                platform: request.platform ?? platform,
                isPlatformAsked: request.platform !== undefined,
                isForTask: request.isForTask === true,
                downloadsMax,
                attemptsMax,
                signal,
              },
            )
          const isThisNew = await (request.detour?.(client, pull, signal) ?? pull(client))
          isAnyNew ||= isThisNew
        }
        return isAnyNew
      },
    )
    const shown = request.allTags ? familiarRepository(reference.repository) : familiarKey(referenceKey(reference))
    progress.message(`Status: ${isNew ? 'Downloaded newer image' : 'Image is up to date'} for ${shown}`)
    events.publish('image', 'pull', shown, {
      ...store.find(shown)?.file.config?.Labels,
      name: familiarRepository(reference.repository),
    })
  }

  async #push(
    reference: ImageReference,
    { registryAuth }: PushRequest,
    progress: Progress,
    signal: AbortSignal,
  ): Promise<void> {
    const { store, registries, clock, events } = this.#options
    const credentials = decodeRegistryAuth(registryAuth)
    const { repository } = reference
    const { uploadsMax, attemptsMax } = registries.config
    progress.message(`The push refers to repository [${repository}]`)
    const tags = store
      .names()
      .filter(key => key.slice(0, key.lastIndexOf(':')) === repository)
      .map(key => key.slice(key.lastIndexOf(':') + 1))
    if (tags.length === 0)
      throw new ShoalError(
        'not-found',
        'image-not-found',
        `An image does not exist locally with the tag: ${familiarRepository(repository)}`,
      )
    if (reference.tag !== undefined && !tags.includes(reference.tag))
      throw new ShoalError(
        'not-found',
        'image-not-found',
        `tag does not exist: ${familiarKey(referenceKey(reference))}`,
      )
    await registries.atRepository(repository, credentials, { mirrors: false, signal }, async (session, path) => {
      const client = new RepositoryClient(session, path, 'pull,push')
      for (const tag of reference.tag === undefined ? tags : [reference.tag]) {
        const around = { store, client, progress, repository, uploadsMax, attemptsMax, clock, signal }
        await pushImage(store.get(`${repository}:${tag}`), tag, around)
      }
    })
    const shown = reference.tag === undefined ? familiarRepository(repository) : familiarKey(referenceKey(reference))
    events.publish('image', 'push', shown, { name: familiarRepository(repository) })
  }
}

function distributionError(error: unknown): unknown {
  if (
    error instanceof RegistryRefusal &&
    ['DENIED', 'UNAUTHORIZED', 'MANIFEST_UNKNOWN', 'NAME_UNKNOWN'].includes(error.registryCode)
  ) {
    return error.status === 401 || error.registryCode === 'DENIED'
      ? new ShoalError('permission-denied', 'registry-denied', error.message, { cause: error })
      : new ShoalError('not-found', 'image-not-found', error.message, { cause: error })
  }
  return clientError(error)
}
