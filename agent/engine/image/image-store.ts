import { mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode, messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { sha256Digest } from '../../../src/system/sha256.ts'
import { damagedRecord, readJson, removeUnfinished, writeDurably } from '../../disk/durable-file.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { parseImageConfig, type ImageConfigFile } from './image-config.ts'
import { familiarKey, parseReference, referenceKey } from '../../../src/api/engine/image-reference.ts'
import type { ImageMarks, MarkKind } from './image-marks.ts'
import type { LayerStore } from './layer-store.ts'

/** dockerd's limit, so that images built here run there as well. */
export const LAYERS_MAX = 125

export interface StoredImage {
  /** "sha256:…" */
  readonly id: string
  readonly file: ImageConfigFile
  readonly diffIds: readonly string[]
  readonly sizeBytes: number
  readonly origin: ImageOrigin
}

/** Provenance of an image on this host; not part of the image. */
export interface ImageOrigin {
  /** Id of the local image that it was built or committed from; '' for none. */
  readonly parent?: string
  /** Build cache key of the step that created the image. */
  readonly buildKey?: string
}

/**
 * Images and their names, in memory and on disk. Configurations are stored under their digest, all names in one file. A
 * name is a key "repository:tag" or, for pulled and pushed images, "repository@sha256:…" with the manifest's digest.
 * LayerStore holds the layers.
 */
export class ImageStore {
  readonly layers: LayerStore
  readonly marks: ImageMarks
  readonly #root: string
  readonly #images = new Map<string, StoredImage>()
  readonly #writing = new Mutex()
  /** Serializes layer removal with pins. */
  readonly #dropping = new Mutex()
  readonly #pins = new Map<string, number>()
  #isDamaged = false
  /** "docker.io/library/busybox:latest" -> id */
  #names: ReadonlyMap<string, string> = new Map()

  readonly #logger: Logger
  readonly #isUsed: (diffId: string) => boolean

  /** @param isUsed whether a container uses the layer, even after its image was removed */
  constructor(
    root: string,
    { layers, marks }: Pick<ImageStore, 'layers' | 'marks'>,
    logger: Logger,
    isUsed: (diffId: string) => boolean = () => false,
  ) {
    this.#isUsed = isUsed
    this.#root = root
    this.layers = layers
    this.marks = marks
    this.#logger = logger
  }

  /** Loads all images. Damaged ones are logged and left on disk. */
  async open(): Promise<void> {
    await mkdir(this.#configs, { recursive: true, mode: 0o700 })
    for (const folder of [this.#root, this.#configs]) await removeUnfinished(folder)
    await this.layers.open()
    const files = await readdir(this.#configs)
    for (const name of files) {
      // The origin is written before the image and removed after it, so one without an image is a leftover.
      if (/\.(origin|manifests)$/.test(name) && !files.includes(name.replace(/\w+$/, 'json')))
        await rm(join(this.#configs, name), { force: true })
      if (!name.endsWith('.json')) continue
      const path = join(this.#configs, name)
      const read = async (): Promise<void> => {
        const image = await this.#read(
          await readFile(path),
          (await readJson<ImageOrigin>(path.replace(/json$/, 'origin'))) ?? {},
        )
        if (image.id !== `sha256:${name.slice(0, -'.json'.length)}`) throw damagedRecord(path)
        this.#images.set(image.id, image)
      }
      await read().catch((err: unknown) => {
        this.#isDamaged = true
        this.#logger.error(
          "an image's configuration is damaged, so the image is not there; remove the file and load the image again",
          { path, reason: messageOf(err) },
        )
      })
    }
    this.#names = new Map([...(await this.#readNames())].filter(([, id]) => this.#images.has(id)))
    await this.marks.open(id => this.#images.has(id))
  }

  get #configs(): string {
    return join(this.#root, 'configs')
  }
  get #namesPath(): string {
    return join(this.#root, 'names.json')
  }

  all(): readonly StoredImage[] {
    return [...this.#images.values()]
  }
  /** All keys with a tag, sorted. */
  names(): readonly string[] {
    return [...this.#names.keys()].filter(key => !key.includes('@')).sort()
  }
  /** The image's keys with a tag, sorted. */
  namesOf(id: string): readonly string[] {
    return this.#keysOf(id).filter(key => !key.includes('@'))
  }
  /** The image's keys with a digest, sorted. */
  digestsOf(id: string): readonly string[] {
    return this.#keysOf(id).filter(key => key.includes('@'))
  }
  #keysOf(id: string): readonly string[] {
    return [...this.#names]
      .filter(([, target]) => target === id)
      .map(([key]) => key)
      .sort()
  }

  /** Local images that were built from this one; '' for those without a parent. */
  childrenOf(id: string): readonly StoredImage[] {
    return this.all().filter(image => image.origin.parent === id)
  }

  /** The image and its chain of local parents. */
  familyOf(image: StoredImage): readonly StoredImage[] {
    const parent = image.origin.parent === undefined ? undefined : this.#images.get(image.origin.parent)
    return parent === undefined ? [image] : [image, ...this.familyOf(parent)]
  }

  /** Finds an image by name, full id, or unique id prefix. */
  find(ref: string): StoredImage | undefined {
    const hex = /^(?:sha256:)?([0-9a-f]{1,64})$/.exec(ref)?.[1]
    const full = hex?.length === 64 ? this.#images.get(`sha256:${hex}`) : undefined
    if (full !== undefined) return full
    // The digest of its manifest, which builds report for an image that they pushed.
    const manifest = hex?.length === 64 ? [...this.#names].find(([key]) => key.endsWith(`@sha256:${hex}`)) : undefined
    if (manifest !== undefined) return this.#images.get(manifest[1])
    const named = this.#named(ref)
    if (named !== undefined || hex === undefined) return named
    const matches = this.all().filter(image => image.id.startsWith(`sha256:${hex}`))
    if (matches.length > 1)
      throw new ShoalError(
        'invalid-argument',
        'ambiguous-reference',
        `image id ${ref} is the beginning of ${matches.length} images; give more characters`,
      )
    return matches[0]
  }

  /** @throws `no-such-image` (not-found), `invalid-reference` (invalid-argument) for an invalid name or id */
  get(ref: string): StoredImage {
    const image = this.find(ref)
    if (image === undefined && !/^(sha256:)?[0-9a-f]{1,64}$/.test(ref)) parseReference(ref)
    if (image === undefined) throw new ShoalError('not-found', 'no-such-image', `No such image: ${familiarName(ref)}`)
    return image
  }

  /**
   * Adds an image whose layers are already stored; durable.
   * @param kind why it is added; undefined when a user brings it, who then owns it
   * @throws `malformed-image`
   */
  async add(config: Uint8Array, origin: ImageOrigin = {}, kind?: MarkKind): Promise<StoredImage> {
    const image = await this.#read(config, origin)
    checkDepth(image.diffIds)
    const path = join(this.#configs, image.id.slice(7))
    // Syncs new layers first. Those of stored images are on disk already, and the daemon's start deletes layers without
    // an image (D-480).
    if (image.diffIds.some(diffId => !this.all().some(other => other.diffIds.includes(diffId))))
      await this.layers.sync()
    // Serialized, because the same image may be loaded twice at once.
    await this.#writing.run(async () => {
      if (this.#images.has(image.id)) await this.noteUse(image.id, kind)
      else await (kind === undefined ? this.marks.clear(image.id) : this.marks.set(image.id, kind))
      if (Object.keys(origin).length > 0) await writeDurably(`${path}.origin`, JSON.stringify(origin), { sync: false })
      await writeDurably(`${path}.json`, config, { sync: true })
      this.#images.set(image.id, image)
    })
    return image
  }

  /**
   * Notes that somebody asked for an image that is here.
   * @param kind as for add()
   */
  async noteUse(id: string, kind: MarkKind | undefined): Promise<void> {
    const before = this.marks.get(id)?.kind
    if (kind === undefined || (kind === 'built' && before === 'task')) await this.marks.clear(id)
    else if (kind === 'built' && before !== undefined) await this.marks.set(id, kind)
    else await this.marks.touch(id)
  }

  /** Gives an image a tag by a user's wish. A built image that loses its last tag to a newer one becomes cache. */
  async tag(key: string, id: string): Promise<void> {
    const formerId = this.#names.get(key) ?? ''
    if (this.marks.get(id)?.kind !== 'built') await this.noteUse(id, 'built')
    await this.name(key, id)
    const [former, next] = [this.marks.get(formerId), this.marks.get(id)]
    const isNewerBuild = former?.kind === 'built' && next?.kind === 'built' && former.markedMs <= next.markedMs
    if (isNewerBuild && this.namesOf(formerId).length === 0) await this.marks.set(formerId, 'cache')
  }

  /** The original bytes of the configuration. */
  configBytes(id: string): Promise<Buffer> {
    return readFile(join(this.#configs, `${id.slice(7)}.json`))
  }

  /** The manifests that have led pulls to the image, as text. They prove to another host which digests it has. */
  async manifests(id: string): Promise<readonly string[]> {
    return readFile(join(this.#configs, `${id.slice(7)}.manifests`), 'utf8')
      .then(text => JSON.parse(text) as readonly string[])
      .catch(() => [])
  }

  async addManifests(id: string, texts: readonly string[]): Promise<void> {
    await this.#writing.run(async () => {
      const all = [...new Set([...(await this.manifests(id)), ...texts])]
      await writeDurably(join(this.#configs, `${id.slice(7)}.manifests`), JSON.stringify(all), { sync: false })
    })
  }

  /** Assigns names to an image, all or none. An image that loses its last name stays. */
  async name(key: string, id: string, ...more: readonly string[]): Promise<void> {
    await this.#rename(names => new Map([...names, ...[key, ...more].map(each => [each, id] as const)]))
  }

  async unname(key: string): Promise<void> {
    await this.#rename(names => new Map([...names].filter(([name]) => name !== key)))
  }

  /** Deletes an image and its unshared layers. @returns the digests of those layers */
  async remove(id: string): Promise<readonly string[]> {
    const image = this.#images.get(id)
    if (image === undefined) return []
    await this.#rename(names => new Map([...names].filter(([, target]) => target !== id)))
    this.#images.delete(id)
    await this.#removeRecords(id)
    return this.dropLayers(image.diffIds)
  }

  /**
   * As remove(), but also on a full disk, and nobody finds the image once `isUnused` has agreed.
   * @returns undefined if it stays
   */
  async removeIf(id: string, isUnused: () => boolean): Promise<readonly string[] | undefined> {
    const image = await this.#writing.run(async () => {
      const found = this.#images.get(id)
      if (found === undefined || !isUnused()) return undefined
      this.#images.delete(id)
      this.#names = new Map([...this.#names].filter(([, target]) => target !== id))
      await this.#removeRecords(id)
      return found
    })
    if (image === undefined) return undefined
    const dropped = await this.dropLayers(image.diffIds)
    // Last, because it needs room. open() ignores the names of missing images.
    await this.#rename(names => names).catch((error: unknown) => {
      if (!hasCode(error, 'disk-full')) throw error
    })
    return dropped
  }

  async #removeRecords(id: string): Promise<void> {
    await rm(join(this.#configs, `${id.slice(7)}.json`), { force: true })
    for (const kind of ['origin', 'manifests']) await rm(join(this.#configs, `${id.slice(7)}.${kind}`), { force: true })
    await this.marks.clear(id, { sync: false })
  }

  /** Deletes those of these layers that no image, container or pin uses. @returns their digests */
  async dropLayers(diffIds: readonly string[]): Promise<readonly string[]> {
    const dropped: string[] = []
    for (const diffId of new Set(diffIds)) {
      await this.#dropping.run(async () => {
        if (this.#pins.has(diffId) || this.#isUsed(diffId) || this.all().some(image => image.diffIds.includes(diffId)))
          return
        await this.layers.remove(diffId)
        dropped.push(diffId)
      })
    }
    return dropped
  }

  /**
   * Protects layers while an image is being created. The returned function releases them and deletes the unused ones.
   */
  async pin(diffIds: readonly string[]): Promise<() => Promise<void>> {
    const mine = [...new Set(diffIds)]
    await this.#dropping.run(async () => {
      for (const diffId of mine) this.#pins.set(diffId, (this.#pins.get(diffId) ?? 0) + 1)
    })
    return async () => {
      for (const diffId of mine) {
        const count = (this.#pins.get(diffId) ?? 0) - 1
        if (count > 0) this.#pins.set(diffId, count)
        else this.#pins.delete(diffId)
      }
      await this.dropLayers(mine)
    }
  }

  /**
   * Deletes layers without an image, which a killed daemon left. Skipped when an image is unreadable, since they may
   * belong to it.
   */
  async sweep(): Promise<void> {
    if (!this.#isDamaged) await this.dropLayers(await this.layers.all())
  }

  #named(ref: string): StoredImage | undefined {
    let key: string
    try {
      // With a digest, the tag is ignored.
      key = referenceKey(parseReference(ref))
    } catch {
      return undefined
    }
    const id = this.#names.get(key)
    return id === undefined ? undefined : this.#images.get(id)
  }

  async #readNames(): Promise<ReadonlyMap<string, string>> {
    try {
      const names = (await readJson<Record<string, string>>(this.#namesPath)) ?? {}
      if (Array.isArray(names)) throw damagedRecord(this.#namesPath)
      return new Map(Object.entries(names))
    } catch (err) {
      this.#logger.error(
        'the names of the images are damaged; images are there by their ids, name them again with docker tag',
        { path: this.#namesPath, reason: messageOf(err) },
      )
      return new Map()
    }
  }

  async #read(bytes: Uint8Array, origin: ImageOrigin): Promise<StoredImage> {
    const file = parseImageConfig(bytes)
    const diffIds = file.rootfs?.diff_ids ?? []
    const layers = await Promise.all(diffIds.map(diffId => this.layers.get(diffId)))
    const missing = diffIds.find((_, at) => layers[at] === undefined)
    if (missing !== undefined)
      throw new ShoalError(
        'internal',
        'layer-damaged',
        `the layer ${missing} is missing or damaged in ${this.layers.directory(missing)}; pull or load the image again`,
      )
    const sizeBytes = layers.reduce((sum, layer) => sum + (layer?.sizeBytes ?? 0), 0)
    return { id: sha256Digest(bytes), file, diffIds, sizeBytes, origin }
  }

  async #rename(change: (names: ReadonlyMap<string, string>) => ReadonlyMap<string, string>): Promise<void> {
    await this.#writing.run(async () => {
      const names = change(this.#names)
      await writeDurably(this.#namesPath, JSON.stringify(Object.fromEntries(names)), { sync: true })
      this.#names = names
    })
  }
}

/** The name in messages, as Docker shows it: "busybox" becomes "busybox:latest". */
function familiarName(ref: string): string {
  try {
    const reference = parseReference(ref)
    return reference.digest === undefined ? familiarKey(referenceKey(reference)) : ref
  } catch {
    return ref
  }
}

/** @throws `too-many-layers` (failed-precondition) */
export function checkDepth(diffIds: readonly string[]): void {
  if (diffIds.length <= LAYERS_MAX) return
  throw new ShoalError(
    'failed-precondition',
    'too-many-layers',
    `max depth exceeded: the image has ${diffIds.length} layers, and ${LAYERS_MAX} are possible`,
  )
}
