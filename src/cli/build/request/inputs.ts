import { existsSync, lstatSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { familiarRepository, parseReference } from '../../../api/engine/image-reference.ts'
import { DOCKERFILE_OPTION, DOCKERIGNORE_OPTION } from '../../../api/engine/pushed-image-json.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { splitPair } from '../../../base/text/parse-values.ts'
import { badValue } from '../../container/values.ts'
import { readNamedFile } from '../../files.ts'
import { withSlashes } from '../../local-files.ts'
import type { BuildFlags } from '../build-flags.ts'
import { isAddress, peekInput, readInput } from '../context-kinds.ts'
import { OciLayout } from '../session/oci-layout.ts'
import type { OfferedLayout } from '../session/serve-layouts.ts'

/** This special host name tells the daemon to fetch the context archive from the client. */
const UPLOAD_ADDRESS = 'http://buildkit-session/context'
const DOCKERFILE = 'Dockerfile'
const INLINE_BYTES_MAX = 64 * 1024

/** Where the contexts and the Dockerfile of a build are. */
export interface BuildInputs {
  /** The frontend options that point the daemon at these inputs. */
  readonly options: Readonly<Record<string, string>>
  /** Folders of this host, by the names that the daemon asks for. */
  readonly folders: ReadonlyMap<string, string>
  /** The Dockerfile and its own ignore file. The daemon gets nothing else of their folder. */
  readonly definition: ReadonlyMap<string, Uint8Array>
  readonly archive?: AsyncIterable<Uint8Array>
  readonly layouts: readonly OfferedLayout[]
}

/** @param path a folder, a URL, or "-" for `stdin` @throws `bad-context`, `bad-usage` */
export async function readInputs(
  path: string,
  flags: Pick<BuildFlags, 'file' | 'build-context'>,
  stdin: AsyncIterable<Uint8Array>,
): Promise<BuildInputs> {
  const main = await readMainContext(path, flags.file || undefined, stdin)
  const options = { ...main.options }
  const folders = new Map(main.folder === undefined ? [] : [['context', main.folder]])
  const layouts: OfferedLayout[] = []
  for (const text of flags['build-context'].filter(text => text !== '')) {
    const [given, value] = splitPair(text)
    if (value === undefined) throw badValue('build-context', text, 'it is NAME=FOLDER, or NAME=URL')
    const name = contextName(given)
    if (value.startsWith('oci-layout://')) {
      const { layout, tag, digest } = readLayout(value)
      options[`context:${name}`] = `oci-layout://layout${layouts.length}:${tag}@${digest}`
      layouts.push({ id: `oci:layout${layouts.length}`, layout, isWritable: false })
    } else if (value.startsWith('docker-image://') || isAddress(value)) options[`context:${name}`] = value
    else {
      const local = ['context', 'dockerfile'].includes(name) ? `_${name}` : name
      folders.set(local, folderAt(value))
      options[`context:${name}`] = `local:${local}`
    }
  }
  return { options, folders, layouts, definition: main.definition ?? new Map(), archive: main.archive }
}

/** The options that carry a folder's Dockerfile and ignore file. None if one is unusual: the daemon then asks. */
export function inlineDefinition({
  options: { filename = '' },
  folders,
  definition,
}: BuildInputs): BuildInputs['options'] {
  const [folder, dockerfile] = [folders.get('context'), definition.get(filename)]
  if (folder === undefined || dockerfile === undefined) return {}
  const ignore = definition.get(`${filename}.dockerignore`) ?? readSmallFile(join(folder, '.dockerignore'))
  if (ignore === undefined || dockerfile.length + ignore.length > INLINE_BYTES_MAX) return {}
  const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')
  return { [DOCKERFILE_OPTION]: base64(dockerfile), [DOCKERIGNORE_OPTION]: base64(ignore) }
}

/** Empty if the file is missing; undefined if it is large, or not a regular file. */
function readSmallFile(path: string): Uint8Array | undefined {
  const stats = lstatSync(path, { throwIfNoEntry: false })
  if (stats === undefined) return new Uint8Array()
  return stats.isFile() && stats.size <= INLINE_BYTES_MAX ? readNamedFile(path) : undefined
}

type MainInputs = Pick<BuildInputs, 'options' | 'archive'> & {
  readonly folder?: string
  readonly definition?: BuildInputs['definition']
}

async function readMainContext(
  path: string,
  file: string | undefined,
  stdin: AsyncIterable<Uint8Array>,
): Promise<MainInputs> {
  if (path === '-') {
    if (file === '-') throw badContext('standard input cannot be both the context and the Dockerfile')
    const { isArchive, bytes } = await peekInput(stdin)
    if (isArchive) return { ...(await readRemote(UPLOAD_ADDRESS, file, stdin)), archive: bytes }
    if (file !== undefined) throw badContext('ambiguous Dockerfile source: both standard input and --file have one')
    return { options: { filename: DOCKERFILE }, definition: new Map([[DOCKERFILE, await readInput(bytes)]]) }
  }
  if (isAddress(path) && !existsSync(path)) return readRemote(path, file, stdin)
  const folder = folderAt(path)
  const { name, definition } = await readDefinition(file ?? defaultDockerfile(path), stdin)
  // The daemon treats a symlink that leaves the context as a missing file, so send the content instead.
  const ignore = join(folder, '.dockerignore')
  if (!definition.has(`${name}.dockerignore`) && existsSync(ignore) && lstatSync(ignore).isSymbolicLink())
    definition.set(`${name}.dockerignore`, readNamedFile(ignore))
  return { options: { filename: name }, folder, definition }
}

/** The inputs for a remote or uploaded context. A relative Dockerfile path refers to a file in that context. */
async function readRemote(address: string, file = DOCKERFILE, stdin: AsyncIterable<Uint8Array>): Promise<MainInputs> {
  const isSentByClient = file === '-' || isWebAddress(file) || (isAbsolute(file) && address !== UPLOAD_ADDRESS)
  if (!isSentByClient) return { options: { context: address, filename: withSlashes(file) } }
  const { name, definition } = await readDefinition(file, stdin)
  return { options: { context: address, filename: name, dockerfilekey: 'dockerfile' }, definition }
}

async function readDefinition(
  file: string,
  stdin: AsyncIterable<Uint8Array>,
): Promise<{ readonly name: string; readonly definition: Map<string, Uint8Array> }> {
  if (file === '-' || isWebAddress(file)) {
    const text = file === '-' ? await readInput(stdin) : await download(file)
    return { name: DOCKERFILE, definition: new Map([[DOCKERFILE, text]]) }
  }
  if (!existsSync(file)) throw badContext(`failed to read dockerfile: open ${file}: no such file or directory`)
  const name = basename(file)
  const names = [name, `${name}.dockerignore`].filter(each => existsSync(join(dirname(file), each)))
  return { name, definition: new Map(names.map(each => [each, readNamedFile(join(dirname(file), each))])) }
}

export function defaultDockerfile(folder: string): string {
  const [usual, lower] = [join(folder, DOCKERFILE), join(folder, DOCKERFILE.toLowerCase())]
  return !existsSync(usual) && existsSync(lower) ? lower : usual
}

function isWebAddress(file: string): boolean {
  return /^https?:\/\//.test(file)
}

async function download(url: string): Promise<Uint8Array> {
  const { fetchFile } = await import('../../../system/outgoing-http.ts')
  const response = await fetchFile(url).catch((error: Error) => {
    throw badContext(`failed to download the Dockerfile: ${messageOf(error.cause ?? error)}`)
  })
  if (!response.ok) throw badContext(`failed to download the Dockerfile: HTTP status ${response.status}`)
  return new Uint8Array(await response.arrayBuffer())
}

function folderAt(path: string): string {
  if (!existsSync(path) || !statSync(path).isDirectory())
    throw badContext(`unable to prepare context: path ${JSON.stringify(path)} not found, or not a directory`)
  return realpathSync(path)
}

/** Normalizes a context's name to the form that daemons look up: the short image name, without ":latest". */
function contextName(given: string): string {
  const { repository, tag = 'latest', digest } = parseReference(given)
  const suffix = digest !== undefined && !given.includes(`:${tag}@`) ? '' : `:${tag}`
  return `${familiarRepository(repository)}${suffix}${digest === undefined ? '' : `@${digest}`}`.replace(/:latest$/, '')
}

/** Parses "oci-layout://FOLDER[:TAG][@DIGEST]". A layout with one image needs no tag or digest. */
function readLayout(value: string): { readonly layout: OciLayout; readonly tag: string; readonly digest: string } {
  const [, folder = '', tag = 'latest', given] =
    /^oci-layout:\/\/(.*?)(?::(\w[\w.-]*))?(?:@(\w+:[0-9a-f]+))?$/s.exec(value) ?? []
  const layout = new OciLayout(folderAt(folder))
  const [only, ...others] = layout.manifests()
  const digest = given ?? layout.find(tag) ?? (others.length === 0 ? only?.digest : undefined)
  if (digest === undefined) throw badContext(`${value} could not be resolved: its index.json has no tag ${tag}`)
  return { layout, tag, digest }
}

function badContext(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-context', message)
}
