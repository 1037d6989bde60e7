import { rm, writeFile } from 'node:fs/promises'
import { extname, join } from 'node:path'
import type { SentFile } from '../../../src/api/generated/buildkit/filesync.ts'
import { make } from '../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { createHexId } from '../../../src/base/ids.ts'
import { createSha256 } from '../../../src/system/sha256.ts'
import { bytesOfName, isText } from '../../engine/files/file-name.ts'
import { TAR_END, tarHeader, tarPadding } from '../../engine/files/tar-header.ts'
import { platformText } from '../../engine/image/platform.ts'
import { goMode } from '../buildkit/session/go-file-mode.ts'
import { sendBytes, sendFiles, type FilesToSend } from '../buildkit/session/send-files.ts'
import { TimeSlicer } from '../copy/time-slicer.ts'
import { StepRoot } from '../step-root.ts'
import type { BuiltImage, BuiltImages } from './built-images.ts'
import type { ExportAnswer, ExportDeps } from './export-deps.ts'
import { contentsOf, filesOf, type ExportedFile, type FilesOptions } from './image-files.ts'
import type { FilesOutput } from './output.ts'
import type { Provenance } from './provenance.ts'

/** Small files are sent together up to this size. */
const MESSAGE_BYTES = 1 << 18
/** Tells the client that one transfer covers all platforms. Without this header it deletes no stale files. */
const WHOLE_TRANSFER = { 'buildkit-exporter-multi-platform': '1' }

/** Exports the result's files to a folder on the client, or as a tar. Several platforms get a subfolder each. */
export async function exportFiles(
  { all, isByPlatform, provenance }: BuiltImages,
  output: FilesOutput,
  deps: ExportDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { id, epoch, isSplit = isByPlatform } = output
  const options = { mounts: deps.kernel.mounts, epoch, slicer: new TimeSlicer(signal) }
  const roots = new Map<string, StepRoot>()
  try {
    for (const image of all) {
      const folder = platformText(image.platform).replaceAll('/', '_')
      const opened = await rootOf(image, deps)
      roots.set(folder, opened)
      if (provenance === undefined || provenance.isInlineOnly) continue
      const name = `${output.attestationPrefix}${provenance.filename}`
      const extension = extname(name)
      const fileName =
        isByPlatform && !isSplit ? `${name.slice(0, name.length - extension.length)}.${folder}${extension}` : name
      await addProvenance(image, { root: opened.root, name: fileName, provenance }, options)
    }
    const paths = [...roots.values()].map(({ root }) => root)
    const files = isSplit ? inFolders(roots, options) : filesOf(paths, '', options)
    if (output.kind === 'tar') await sendBytes(deps.client, id, tarOf(files), signal)
    else await sendFiles(deps.client, id, toSend(files), signal, output.deletesOtherFiles ? WHOLE_TRANSFER : {})
    return {}
  } finally {
    for (const root of roots.values()) await root[Symbol.asyncDispose]()
  }
}

/** Mounts the image's root file system. Anything written to it is discarded on dispose. */
async function rootOf({ diffIds }: BuiltImage, { snapshotter, store, random }: ExportDeps): Promise<StepRoot> {
  const layers = diffIds.map(diffId => store.layers.directory(diffId))
  return StepRoot.open(`export-${createHexId(random).slice(0, 12)}`, layers, { snapshotter, layers: store.layers })
}

/** Writes a provenance statement about all regular files into the exported root. */
async function addProvenance(
  { platform }: BuiltImage,
  { root, name, provenance }: { readonly root: string; readonly name: string; readonly provenance: Provenance },
  options: FilesOptions,
): Promise<void> {
  const digests = new Map<string, string>()
  for await (const file of filesOf([root], '', options)) {
    if (file.type !== 'file') continue
    const hash = createSha256()
    for await (const data of contentsOf(file)) hash.update(data)
    // A hard link has the digest of `firstName`, the name under which its file was first listed.
    digests.set(file.name, digests.get(file.firstName ?? '') ?? `sha256:${hash.digest('hex')}`)
  }
  const subjects = [...digests].map(([path, digest]) => ({ name: path, digest }))
  const text = JSON.stringify(provenance.statementOf(platform, subjects), null, 2)
  // Remove the path first, because the image may have a symlink there.
  await rm(join(root, name), { force: true })
  await writeFile(join(root, name), text, { flag: 'wx', mode: 0o600 })
}

async function* inFolders(roots: ReadonlyMap<string, StepRoot>, options: FilesOptions): AsyncIterable<ExportedFile> {
  const folder = { type: 'directory', mode: 0o755, uid: 0, gid: 0, size: 0, firstName: undefined } as const
  for (const [name, { root }] of [...roots].sort(([a], [b]) => (a < b ? -1 : 1))) {
    yield { ...folder, name, source: root, mtimeSeconds: options.epoch ?? 0 }
    yield* filesOf([root], `${name}/`, options)
  }
}

async function* tarOf(files: AsyncIterable<ExportedFile>): AsyncIterable<Uint8Array> {
  const waiting: Buffer[] = []
  let bytes = 0
  for await (const file of files) {
    const member = file.type === 'directory' ? { ...file, name: `${file.name}/` } : file
    const header = tarHeader(
      file.firstName === undefined ? member : { ...file, type: 'link', linkName: file.firstName },
    )
    const contents = contentsOf(file)
    const isSmall = Array.isArray(contents)
    waiting.push(header, ...(isSmall ? contents : []))
    bytes += header.length + file.size
    if (!isSmall || bytes >= MESSAGE_BYTES) {
      yield Buffer.concat(waiting.splice(0))
      bytes = 0
    }
    if (!isSmall) yield* contents
    waiting.push(tarPadding(file.size))
  }
  yield Buffer.concat([...waiting, TAR_END])
}

function toSend(files: AsyncIterable<ExportedFile>): FilesToSend {
  const regular = new Map<string, Pick<ExportedFile, 'source' | 'size'>>()
  const stats = async function* (): AsyncIterable<SentFile> {
    for await (const file of files) {
      if (file.type === 'file') regular.set(file.name, { source: file.source, size: file.size })
      yield statOf(file)
    }
  }
  const read = async function* (path: string): AsyncIterable<Uint8Array> {
    yield* contentsOf(regular.get(path) ?? { source: '', size: 0 })
  }
  return { stats: stats(), read }
}

/** @throws `bad-file-name` (invalid-argument) */
function statOf(file: ExportedFile): SentFile {
  const linkName = file.type === 'file' ? (file.firstName ?? '') : (file.linkName ?? '')
  if (!isText(bytesOfName(`${file.name} ${linkName}`)))
    throw new ShoalError(
      'invalid-argument',
      'bad-file-name',
      `${JSON.stringify(file.name)}: the name is not UTF-8, so the file cannot be sent; use --output type=tar`,
    )
  return make('SentFile', {
    path: file.name,
    mode: goMode(file.type, file.mode),
    uid: file.uid,
    gid: file.gid,
    size: file.size,
    modifiedNanos: file.mtimeSeconds * 1e9,
    linkName,
    deviceMajor: file.device?.major,
    deviceMinor: file.device?.minor,
    xattrs: Object.fromEntries(file.attributes ?? []),
  })
}
