import { createWriteStream } from 'node:fs'
import { readFile, stat, writeFile } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { Transform, Readable } from 'node:stream'
import { finished, pipeline } from 'node:stream/promises'
import { isDiskFull, messageOf, ShoalError } from '../../../src/base/errors.ts'
import { createTarParser } from '../../../src/system/tar.ts'
import { diskFull } from '../../disk/durable-file.ts'
import { peekStream } from '../files/peek-stream.ts'
import type { ReadHeader } from '../files/make-room.ts'
import { LAYER_RATIO_MAX, LAYER_UNPACKED_BYTES_FREE } from './layer-store.ts'
import { malformedImage as malformed } from './malformed-image.ts'
import { choosePlatform, type Platform } from './platform.ts'

/** An image in an archive. Layers are files, maybe compressed. Reading a layer that the archive lacks fails. */
export interface ArchivedImage {
  readonly names: readonly string[]
  readonly config: Buffer
  readonly layers: readonly (() => string)[]
}

export interface ArchiveOptions {
  readonly platform: Platform
  readonly decompress: (stream: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>
  /** Gets a member that is a tar, probably a layer, while it arrives. An empty file takes its place. */
  readonly onTar: (member: TarMember, contents: AsyncIterable<Uint8Array>) => Promise<void>
}
export interface TarMember {
  readonly name: string
  /** As ArchivedImage.layers gives it. */
  readonly path: string
  readonly sizeBytes: number
}

/** Archive entries by name, unpacked to numbered files. Names from the archive are never used as paths. */
type Members = ReadonlyMap<string, string>

const BLOCK_BYTES = 512
const MEMBERS_MAX = 10_000
const LINKS_MAX = 8
/** Limit for manifests and configurations, which are read into memory; real ones have a few KiB. */
const JSON_BYTES_MAX = 8 * 1024 * 1024
/** Limit for extended headers, which the parser reads into memory. */
const HEADER_BYTES_MAX = 8 * 1024 * 1024
/** Limit on nested indexes: usually one for the archive and one for the platforms. */
const INDEX_DEPTH_MAX = 4

/**
 * Unpacks a `docker save` archive or an OCI layout into `directory`, which the caller deletes.
 * @throws `malformed-image` (invalid-argument)
 */
export async function readImageArchive(
  tar: Readable,
  directory: string,
  options: ArchiveOptions,
): Promise<readonly ArchivedImage[]> {
  const members = await unpack(tar, directory, options)
  const manifest = members.get('manifest.json')
  const images =
    manifest !== undefined ? await dockerImages(manifest, members) : await ociImages(members, options.platform)
  if (images.length === 0) throw malformed('it holds no image')
  return images
}

async function unpack(tar: Readable, directory: string, { decompress, onTar }: ArchiveOptions): Promise<Members> {
  const files = new Map<string, string>()
  const links = new Map<string, string>()
  let count = 0
  const parser = createTarParser()
  const bound = new HeaderBound()
  const feeding = feed(tar, decompress, bound, parser)
  // Awaited below, after the parser's error.
  feeding.catch(() => undefined)
  try {
    for await (const entry of parser) {
      bound.reset()
      const name = posix.normalize(entry.header.name)
      if (++count > MEMBERS_MAX) throw malformed(`it has more than ${MEMBERS_MAX} members`)
      if (entry.header.type === 'file') {
        // Numbered, because an archive may contain a name twice. The last entry counts.
        const path = join(directory, String(count))
        const contents = unbroken(entry as AsyncIterable<Uint8Array>, bound)
        const { head, source } = await peekStream(contents, BLOCK_BYTES)
        if (isTar(head)) {
          await writeFile(path, '')
          await onTar({ name, path, sizeBytes: entry.header.size }, source)
          // A known layer is left unread, and must not count as the next header.
          await finished(Readable.from(contents).resume())
        } else await pipeline(source, createWriteStream(path))
        files.set(name, path)
        continue
      }
      const target = linkTarget(name, entry.header)
      if (target !== undefined) links.set(name, target)
      entry.resume()
    }
    await feeding
  } catch (error) {
    if (isDiskFull(error)) throw diskFull(directory, error)
    throw error instanceof ShoalError && error.code !== 'tool-failed' ? error : malformed(messageOf(error))
  }
  for (const name of links.keys()) {
    let target = name
    for (let hops = 0; hops < LINKS_MAX && !files.has(target); hops++) target = links.get(target) ?? target
    const path = files.get(target)
    if (path !== undefined) files.set(name, path)
  }
  return files
}

/** Contents of a member. A reader that stops early does not end the archive. */
function unbroken(entry: AsyncIterable<Uint8Array>, bound: HeaderBound): AsyncIterable<Uint8Array> {
  const iterator = entry[Symbol.asyncIterator]()
  const next = async (): Promise<IteratorResult<Uint8Array>> => {
    bound.reset()
    return iterator.next()
  }
  return { [Symbol.asyncIterator]: () => ({ next }) }
}

function isTar(head: Buffer): boolean {
  return head.length >= BLOCK_BYTES && head.toString('latin1', 257, 262) === 'ustar'
}

/** Target of a link. Older archives store a shared layer once and link to it. */
function linkTarget(name: string, { type, linkname }: ReadHeader): string | undefined {
  if (type === 'symlink') return posix.join(posix.dirname(name), linkname ?? '')
  return type === 'link' ? posix.normalize(linkname ?? '') : undefined
}

async function feed(
  tar: Readable,
  decompress: ArchiveOptions['decompress'],
  bound: HeaderBound,
  parser: ReturnType<typeof createTarParser>,
): Promise<void> {
  const packed = async function* (): AsyncIterable<Uint8Array> {
    for await (const chunk of tar as AsyncIterable<Uint8Array>) {
      bound.packedBytes += chunk.length
      yield chunk
    }
  }
  await pipeline(decompress(packed()), bound, parser)
}

/** Rejects archives with oversized headers, or with a compression ratio that would fill the disk. */
class HeaderBound extends Transform {
  packedBytes = 0
  #bytes = 0
  #unpackedBytes = 0

  /** Called for each entry that the parser reads. */
  reset(): void {
    this.#bytes = 0
  }

  override _transform(
    chunk: Uint8Array,
    _encoding: unknown,
    callback: (error?: Error | null, chunk?: Uint8Array) => void,
  ): void {
    this.#bytes += chunk.length
    this.#unpackedBytes += chunk.length
    if (this.#unpackedBytes > Math.max(LAYER_UNPACKED_BYTES_FREE, this.packedBytes * LAYER_RATIO_MAX))
      callback(malformed(`it unpacks to more than ${this.#unpackedBytes} bytes from ${this.packedBytes}`))
    else if (this.#bytes > HEADER_BYTES_MAX)
      callback(malformed(`one of its headers is larger than ${HEADER_BYTES_MAX} bytes`))
    else callback(null, chunk)
  }
}

async function dockerImages(manifest: string, members: Members): Promise<readonly ArchivedImage[]> {
  const entries = await readMember(manifest, 'manifest.json')
  if (!Array.isArray(entries)) throw malformed('manifest.json is not a list')
  const images: ArchivedImage[] = []
  for (const entry of entries as readonly unknown[]) {
    const { Config, RepoTags, Layers } = fieldsOf(entry, 'manifest.json')
    if (typeof Config !== 'string') throw malformed('in manifest.json, Config must be a text')
    images.push({
      names: texts(RepoTags, 'RepoTags'),
      config: await readBounded(member(members, Config), Config),
      layers: texts(Layers, 'Layers').map(name => () => member(members, name)),
    })
  }
  return images
}

async function ociImages(members: Members, platform: Platform): Promise<readonly ArchivedImage[]> {
  if (!members.has('index.json')) throw malformed('it has neither manifest.json nor index.json')
  const { manifests } = fieldsOf(await readMember(member(members, 'index.json'), 'index.json'), 'index.json')
  const images: ArchivedImage[] = []
  for (const descriptor of descriptors(manifests, 'index.json')) {
    const image = await ociImage(descriptor, members, { platform, depth: 1 })
    if (image !== undefined) images.push(image)
  }
  return images
}

async function ociImage(
  descriptor: Descriptor,
  members: Members,
  { platform, depth }: { readonly platform: Platform; readonly depth: number },
): Promise<ArchivedImage | undefined> {
  if (depth > INDEX_DEPTH_MAX) throw malformed(`its indexes are nested more than ${INDEX_DEPTH_MAX} deep`)
  const { annotations, digest } = descriptor
  const name = annotations['io.containerd.image.name'] ?? annotations['org.opencontainers.image.ref.name']
  const manifest = fieldsOf(await readMember(blob(members, digest), digest), digest)
  if (manifest['manifests'] !== undefined) {
    const there = descriptors(manifest['manifests'], digest).filter(candidate =>
      members.has(blobName(candidate.digest)),
    )
    const inner = choosePlatform(there, platform) ?? there.find(candidate => candidate.platform?.os === 'linux')
    return inner === undefined
      ? undefined
      : ociImage({ ...inner, annotations }, members, { platform, depth: depth + 1 })
  }
  if (manifest['config'] === undefined) throw malformed(`${digest} is no image manifest`)
  const config = descriptorOf(manifest['config'], digest)
  return {
    names: typeof name === 'string' && /[/:]/.test(name) ? [name] : [],
    config: await readBounded(blob(members, config.digest), config.digest),
    layers: descriptors(manifest['layers'], digest).map(layer => () => blob(members, layer.digest)),
  }
}

interface Descriptor {
  readonly digest: string
  readonly annotations: Readonly<Record<string, unknown>>
  readonly platform?: Platform
}

function descriptors(value: unknown, where: string): readonly Descriptor[] {
  if (value === undefined || value === null) return []
  if (!Array.isArray(value)) throw malformed(`in ${where}, manifests and layers must be lists`)
  return value.map(item => descriptorOf(item, where))
}

function descriptorOf(value: unknown, where: string): Descriptor {
  const { digest, annotations, platform } = fieldsOf(value, where)
  if (typeof digest !== 'string') throw malformed(`in ${where}, a digest must be a text`)
  return {
    digest,
    annotations: fieldsOf(annotations ?? {}, where),
    ...(platform === undefined || platform === null ? {} : { platform: platformOf(fieldsOf(platform, where)) }),
  }
}

function platformOf({ os, architecture, variant }: Readonly<Record<string, unknown>>): Platform {
  const text = (value: unknown): string => (typeof value === 'string' ? value : '')
  return { os: text(os), architecture: text(architecture), ...(text(variant) === '' ? {} : { variant: text(variant) }) }
}

function fieldsOf(value: unknown, where: string): Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw malformed(`in ${where}, something that must be an object is none`)
  return value as Readonly<Record<string, unknown>>
}

function texts(value: unknown, name: string): readonly string[] {
  if (value === undefined || value === null) return []
  if (!Array.isArray(value) || !value.every(item => typeof item === 'string'))
    throw malformed(`in manifest.json, ${name} must be a list of texts`)
  return value
}

function blobName(digest: string): string {
  return `blobs/${digest.replace(':', '/')}`
}
function blob(members: Members, digest: string): string {
  return member(members, blobName(digest))
}

function member(members: Members, name: string): string {
  const path = members.get(posix.normalize(name))
  if (path === undefined) throw malformed(`${name} is missing from it`)
  return path
}

async function readMember(path: string, name: string): Promise<unknown> {
  const bytes = await readBounded(path, name)
  try {
    return JSON.parse(bytes.toString()) as unknown
  } catch (cause) {
    throw malformed(`${name} is not JSON`, cause)
  }
}

async function readBounded(path: string, name: string): Promise<Buffer> {
  const { size } = await stat(path)
  if (size > JSON_BYTES_MAX) throw malformed(`${name} is larger than ${JSON_BYTES_MAX} bytes`)
  return readFile(path)
}
