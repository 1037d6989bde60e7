import { createReadStream } from 'node:fs'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { familiarRepository, parseReference, type ImageReference } from '../../../src/api/engine/image-reference.ts'
import type { PluginConfig } from '../../../src/api/engine/plugin-json.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { choosePlatform, platformText, type Platform } from '../image/platform.ts'
import { shortDigest, type Progress } from '../image/progress.ts'
import { digestOf } from '../registry/digest.ts'
import type { LayerDownloads } from '../registry/layer-downloads.ts'
import { MEDIA, parseManifest, type Descriptor, type Manifest } from '../registry/manifest.ts'
import { pullError } from '../registry/pull-error.ts'
import type { Registries } from '../registry/registries.ts'
import { decodeRegistryAuth } from '../registry/registry-config.ts'
import { clientError, RegistryRefusal } from '../registry/registry-error.ts'
import { RepositoryClient } from '../registry/repository-client.ts'
import { uploadBlob } from '../registry/upload-blob.ts'
import { CONFIG_BYTES_MAX, parsePluginConfig } from './plugin-config.ts'
import type { ContentTools, PluginContent } from './plugin-content.ts'

export interface PluginRegistryOptions extends ContentTools {
  readonly registries: Registries
  readonly downloads: LayerDownloads
  readonly platform: Platform
  readonly clock: Clock
}

export interface Transfer {
  readonly registryAuth: string | undefined
  readonly progress: Progress
  readonly signal: AbortSignal
}

interface RemotePlugin {
  /** Digest that the tag refers to. */
  readonly digest: string
  readonly manifestBytes: Buffer
  readonly manifest: Manifest & { readonly kind: 'image' }
  readonly configBytes: Buffer
}

/** Resource class in the token scopes of plugins. */
const RESOURCE = 'repository(plugin)'

/** Plugins in registries: manifests like those of images, with a configuration of another media type. */
export class PluginRegistry {
  readonly #options: PluginRegistryOptions

  constructor(options: PluginRegistryOptions) {
    this.#options = options
  }

  /** Fetches only config.json. @throws `image-not-found`, `registry-refused`, `registry-unreachable` */
  async config(remote: ImageReference, registryAuth: string | undefined, signal: AbortSignal): Promise<PluginConfig> {
    return this.#read(remote, registryAuth, signal, async (_client, { configBytes }) => parsePluginConfig(configBytes))
  }

  /** Downloads and unpacks a plugin. `accept` may refuse its configuration before any layer is fetched. */
  async pull(
    remote: ImageReference,
    content: PluginContent,
    accept: (config: PluginConfig) => void,
    transfer: Transfer,
  ): Promise<PluginConfig> {
    const { registryAuth, progress, signal } = transfer
    return this.#read(
      remote,
      registryAuth,
      signal,
      async (client, { digest, manifest, manifestBytes, configBytes }) => {
        const config = parsePluginConfig(configBytes)
        accept(config)
        progress.message(`Pulling from ${client.path}`, remote.digest ?? remote.tag ?? 'latest')
        progress.message(`Digest: ${digest}`)
        for (const layer of manifest.layers) await this.#download(client, layer, content, transfer)
        await content.unpack(manifest.layers, this.#options, signal)
        await writeFile(content.blobPath(manifest.config.digest), configBytes)
        await writeFile(content.manifestPath, manifestBytes)
        for (const layer of manifest.layers) progress.update(shortDigest(layer.digest), 'Complete')
        return config
      },
    )
  }

  /** Pushes the stored blobs and manifest, so a plugin keeps its digest. */
  async push(name: string, content: PluginContent, { registryAuth, progress, signal }: Transfer): Promise<void> {
    const { registries, clock } = this.#options
    const { repository, tag = 'latest' } = parseReference(name)
    const bytes = await readFile(content.manifestPath)
    const { config, layers, mediaType } = pluginManifest(parseManifest(bytes, MEDIA.ociManifest, 'plugin'))
    progress.message(`The push refers to repository [${familiarRepository(repository)}]`)
    try {
      const use = { mirrors: false, signal }
      await registries.atRepository(repository, decodeRegistryAuth(registryAuth), use, async (session, path) => {
        const client = new RepositoryClient(session, path, 'pull,push', RESOURCE)
        for (const { digest, size } of [config, ...layers]) {
          const id = shortDigest(digest)
          progress.update(id, 'Preparing')
          const read = (start: number): ReturnType<typeof createReadStream> =>
            createReadStream(content.blobPath(digest), { start })
          const uploadOptions = { client, clock, signal, attemptsMax: registries.config.attemptsMax }
          if (!(await client.hasBlob(digest, signal)))
            await uploadBlob({ digest, sizeBytes: size, read }, { ...uploadOptions, onRetry: retrying(progress, id) })
          progress.update(id, 'Upload complete')
        }
        await client.putManifest(tag, bytes, mediaType, signal)
      })
    } catch (error) {
      signal.throwIfAborted()
      throw clientError(error)
    }
    progress.aux({ Tag: tag, Digest: digestOf(bytes), Size: bytes.length })
  }

  async #read<T>(
    remote: ImageReference,
    registryAuth: string | undefined,
    signal: AbortSignal,
    use: (client: RepositoryClient, plugin: RemotePlugin) => Promise<T>,
  ): Promise<T> {
    try {
      return await this.#options.registries.atRepository(
        remote.repository,
        decodeRegistryAuth(registryAuth),
        { mirrors: true, signal },
        async (session, path) => {
          const client = new RepositoryClient(session, path, 'pull', RESOURCE)
          return use(client, await this.#describe(client, remote, signal))
        },
      )
    } catch (error) {
      signal.throwIfAborted()
      throw pullError(error, remote)
    }
  }

  async #describe(client: RepositoryClient, remote: ImageReference, signal: AbortSignal): Promise<RemotePlugin> {
    const { platform } = this.#options
    const top = await client.manifest(remote.digest ?? remote.tag ?? 'latest', signal)
    const outer = parseManifest(top.bytes, top.mediaType, 'plugin')
    const chosen = outer.kind === 'index' ? choosePlatform(outer.manifests, platform) : undefined
    if (outer.kind === 'index' && chosen === undefined)
      throw new ShoalError(
        'not-found',
        'no-matching-manifest',
        `no matching manifest for ${platformText(platform)} in the manifest list entries`,
      )
    const { bytes, mediaType } = chosen === undefined ? top : await client.manifest(chosen.digest, signal)
    const manifest = pluginManifest(parseManifest(bytes, mediaType, 'plugin'))
    const configBytes = await client.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX, signal)
    return { digest: top.digest, manifestBytes: bytes, manifest, configBytes }
  }

  async #download(
    client: RepositoryClient,
    layer: Descriptor,
    content: PluginContent,
    { progress, signal }: Transfer,
  ): Promise<void> {
    const { downloads, registries } = this.#options
    const id = shortDigest(layer.digest)
    const unhold = downloads.hold([layer.digest])
    try {
      const file = await downloads.fetch(client, layer, {
        signal,
        attemptsMax: registries.config.attemptsMax,
        onBytes: bytes => progress.figure(id, 'Downloading', bytes, layer.size),
        onRetry: retrying(progress, id),
        onVerify: () => progress.update(id, 'Verifying Checksum'),
      })
      await copyFile(file, content.blobPath(layer.digest))
      await downloads.release(layer.digest)
    } finally {
      unhold()
    }
  }
}

function pluginManifest(manifest: Manifest): Manifest & { readonly kind: 'image' } {
  if (manifest.kind === 'image') return manifest
  throw new RegistryRefusal(200, 'MANIFEST_INVALID', 'the manifest is a list within a list of manifests')
}

function retrying(progress: Progress, id: string): (seconds: number) => void {
  return seconds => progress.update(id, `Retrying in ${seconds} second${seconds === 1 ? '' : 's'}`)
}
