import { createReadStream, createWriteStream, lstatSync } from 'node:fs'
import { mkdir, readFile, rename, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import type { PluginConfig } from '../../../src/api/engine/plugin-json.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { ConfinedRoot } from '../files/confined-root.ts'
import { decompress } from '../files/decompress.ts'
import type { FileTrees } from '../files/file-trees.ts'
import { LAYER_ENTRIES_MAX } from '../image/layer-store.ts'
import { malformedImage } from '../image/malformed-image.ts'
import { digester, digestOf, hexOf } from '../registry/digest.ts'
import { MEDIA, type Descriptor } from '../registry/manifest.ts'
import { CONFIG_BYTES_MAX, invalidConfig, parsePluginConfig } from './plugin-config.ts'

export interface ContentTools {
  readonly trees: FileTrees
  readonly kernel: Pick<Kernel, 'processes' | 'mounts'>
}

/** The files of one version of a plugin: its root file system, and the manifest and blobs for a push. */
export class PluginContent {
  readonly rootfs: string
  readonly manifestPath: string
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
    this.rootfs = join(folder, 'rootfs')
    this.manifestPath = join(folder, 'manifest.json')
  }

  blobPath(digest: string): string {
    return join(this.#folder, `blob-${hexOf(digest)}`)
  }

  /**
   * Fills the folder from the tar of `plugin create`, which has config.json and rootfs/.
   * @throws `invalid-plugin-config`, `malformed-archive`
   */
  async create(tar: AsyncIterable<Uint8Array>, { trees, kernel }: ContentTools): Promise<PluginConfig> {
    const context = join(this.#folder, 'context')
    await unpackInto(context, decompress(tar, kernel.processes), trees)
    // lstat, because a link in the archive would lead to the host's files.
    const [file, folder] = ['config.json', 'rootfs'].map(name =>
      lstatSync(join(context, name), { throwIfNoEntry: false }),
    )
    if (file?.isFile() !== true) throw invalidConfig('config not found')
    if (file.size > CONFIG_BYTES_MAX) throw invalidConfig(`config.json is larger than ${CONFIG_BYTES_MAX} bytes`)
    if (folder?.isDirectory() !== true) throw invalidConfig('no rootfs found: the folder needs config.json and rootfs/')
    const given = parsePluginConfig(await readFile(join(context, 'config.json')))
    await rename(join(context, 'rootfs'), this.rootfs)
    await trees.remove(context)
    const layer = await this.#packRootfs(trees)
    // dockerd, too, puts the digest of the compressed layer here.
    const config: PluginConfig = { ...given, rootfs: { diff_ids: [layer.digest], type: 'layers' } }
    const bytes = Buffer.from(JSON.stringify(config))
    await writeFile(this.blobPath(digestOf(bytes)), bytes)
    const described = { mediaType: MEDIA.pluginConfig, digest: digestOf(bytes), size: bytes.length }
    const manifest = { schemaVersion: 2, mediaType: MEDIA.dockerManifest, config: described, layers: [layer] }
    await writeFile(this.manifestPath, JSON.stringify(manifest))
    return config
  }

  /** Makes the root file system of downloaded layers, bottom first. @throws `malformed-image`, `disk-full` */
  async unpack(layers: readonly Descriptor[], { trees, kernel }: ContentTools, signal: AbortSignal): Promise<void> {
    const work = join(this.#folder, 'layers')
    const folders: string[] = []
    for (const { digest } of layers) {
      const folder = join(work, String(folders.length))
      await mkdir(folder, { recursive: true, mode: 0o755 })
      const tar = decompress(createReadStream(this.blobPath(digest)), kernel.processes)
      await trees.unpackLayer(tar, folder, { entriesMax: LAYER_ENTRIES_MAX, signal })
      folders.push(folder)
    }
    const [first, second] = folders
    if (first === undefined) throw malformedImage('the plugin has no layer')
    if (second === undefined) await rename(first, this.rootfs)
    else await this.#flatten(folders, work, { trees, kernel })
    await trees.remove(work)
  }

  /** Flattens the layers into the root file system by copying from an overlay mount, which applies their whiteouts. */
  async #flatten(layers: readonly string[], folder: string, { trees, kernel }: ContentTools): Promise<void> {
    const [upper, work, target] = [join(folder, 'upper'), join(folder, 'work'), join(folder, 'merged')]
    for (const path of [upper, work, target]) await mkdir(path)
    kernel.mounts.overlay({ lower: layers.toReversed(), upper, work, target })
    try {
      await using root = await ConfinedRoot.open(target, { writable: false })
      await unpackInto(this.rootfs, trees.pack(await root.find('/', { follow: false }), { root, name: '' }), trees)
    } finally {
      await kernel.mounts.unmount(target)
    }
  }

  async #packRootfs(trees: FileTrees): Promise<Descriptor> {
    const path = join(this.#folder, 'layer')
    const hash = digester()
    await using root = await ConfinedRoot.open(this.rootfs, { writable: false })
    await pipeline(
      trees.pack(await root.find('/', { follow: false }), { root, name: '' }),
      createGzip(),
      async function* (chunks: AsyncIterable<Buffer>) {
        for await (const chunk of chunks) {
          hash.update(chunk)
          yield chunk
        }
      },
      createWriteStream(path),
    )
    const layer = { mediaType: MEDIA.dockerLayer, digest: hash.digest(), size: (await stat(path)).size }
    await rename(path, this.blobPath(layer.digest))
    return layer
  }
}

async function unpackInto(folder: string, tar: AsyncIterable<Uint8Array>, trees: FileTrees): Promise<void> {
  await mkdir(folder)
  await using root = await ConfinedRoot.open(folder, { writable: true })
  await using top = await root.find('/', { follow: false })
  await trees.unpack(tar, top, { root, noOverwriteDirNonDir: false, owner: undefined })
}
