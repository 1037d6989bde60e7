/** Describes the result of a build as facts that do not depend on when it was built. */
import { posix } from 'node:path'
import { sha256Hex } from '../../../../../src/system/sha256.ts'
import { createTarParser, type TarHeader } from '../../../../../src/system/tar.ts'
import { bytesOf } from '../../../../support/collect.ts'

/** By subject, such as `file /etc/passwd`, `config Env` or `history 3`. */
export type Facts = ReadonlyMap<string, string>

interface Member {
  readonly header: TarHeader
  readonly data: Buffer
}
/** Hard links share one. */
interface Inode {
  readonly description: string
  readonly contents: string
  readonly attributes: string
}
interface ImageConfig {
  readonly config?: Readonly<Record<string, unknown>>
  readonly history?: readonly {
    readonly created_by?: string
    readonly comment?: string
    readonly empty_layer?: boolean
  }[]
  readonly [field: string]: unknown
}

const TEXT_BYTES_MAX = 16_384

async function membersOf(archive: Buffer): Promise<Member[]> {
  const members: Member[] = []
  const parser = createTarParser()
  parser.end(archive)
  for await (const entry of parser) members.push({ header: entry.header, data: await bytesOf(entry) })
  return members
}

function inodeOf({ header: { type, mode = 0, uid, gid, linkname, pax }, data }: Member): Inode {
  const attributes = Object.entries((pax ?? {}) as Record<string, string>).flatMap(([key, value]) =>
    key.startsWith('SCHILY.xattr.')
      ? [`${key.slice('SCHILY.xattr.'.length)}=${Buffer.from(value).toString('hex')}`]
      : [],
  )
  const isText = data.length <= TEXT_BYTES_MAX && !data.includes(0)
  return {
    description: `${type} ${(mode & 0o7777).toString(8)} ${uid}:${gid}${type === 'symlink' ? ` -> ${linkname}` : ''}`,
    contents: isText ? data.toString() : `${data.length} bytes, ${sha256Hex(data).slice(0, 12)}`,
    attributes: attributes.sort().join(' '),
  }
}

function absolute(name: string): string {
  return posix.resolve('/', name)
}

/** Lays a layer on `tree`, by the rules of the OCI image specification. */
function applyLayer(tree: Map<string, Inode>, members: readonly Member[]): void {
  const removeBelow = (folder: string): void => {
    for (const path of tree.keys()) if (path.startsWith(`${folder}/`)) tree.delete(path)
  }
  const whiteouts = members.filter(({ header }) => posix.basename(header.name).startsWith('.wh.'))
  for (const { header } of whiteouts) {
    const path = absolute(header.name)
      .replace(/\/\.wh\.\.wh\.\.opq$/, '/')
      .replace('/.wh.', '/')
    tree.delete(path)
    removeBelow(path.replace(/\/$/, ''))
  }
  for (const member of members.filter(each => !whiteouts.includes(each))) {
    const { name, type, linkname } = member.header
    const path = absolute(name)
    if (type !== 'directory' && tree.get(path)?.description.startsWith('directory') === true) removeBelow(path)
    tree.set(path, (type === 'link' ? tree.get(absolute(linkname)) : undefined) ?? inodeOf(member))
  }
  tree.delete('/')
}

async function describeFiles(layers: readonly Buffer[]): Promise<Map<string, string>> {
  const tree = new Map<string, Inode>()
  for (const layer of layers) applyLayer(tree, await membersOf(layer))
  const facts = new Map<string, string>()
  const firstNames = new Map<Inode, string>()
  for (const [path, inode] of [...tree].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const first = firstNames.get(inode)
    facts.set(`file ${path}`, inode.description)
    if (inode.contents !== '') facts.set(`contents ${path}`, inode.contents)
    if (inode.attributes !== '') facts.set(`attributes ${path}`, inode.attributes)
    if (first === undefined) firstNames.set(inode, path)
    else facts.set(`hard-link ${path}`, first)
  }
  return facts
}

/** JSON with sorted keys. */
function canonical(value: unknown): string {
  return JSON.stringify(value, (_key, each: unknown) =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)))
      : each,
  )
}

/** @param archive what `--output type=tar` wrote */
export async function describeArchive(archive: Buffer): Promise<Facts> {
  return describeFiles([archive])
}

/** @param archive what `docker save` wrote */
export async function describeImage(archive: Buffer): Promise<Facts> {
  const blobs = new Map((await membersOf(archive)).map(({ header, data }) => [header.name, data]))
  const read = (name: string): Buffer => blobs.get(name) ?? Buffer.alloc(0)
  const [manifest] = JSON.parse(read('manifest.json').toString()) as [{ Config: string; Layers: string[] | null }]
  const files = await describeFiles((manifest.Layers ?? []).map(read))
  return new Map([...files, ...describeConfig(JSON.parse(read(manifest.Config).toString()) as ImageConfig)])
}

export function describeConfig({ config = {}, history = [], ...image }: ImageConfig): Facts {
  const facts = new Map<string, string>()
  const { author, architecture, os, variant } = image
  for (const [name, value] of Object.entries({ ...config, author, architecture, os, variant })) {
    const text = canonical(value ?? null)
    if (!['null', '""', 'false', '[]', '{}'].includes(text)) facts.set(`config ${name}`, text)
  }
  for (const [at, { created_by: text = '', comment = '', empty_layer: isEmpty = false }] of history.entries()) {
    facts.set(`history ${at}`, text)
    facts.set(`layer ${at}`, `${isEmpty ? 'none' : 'one'}, ${comment}`)
  }
  return facts
}
