import type { BuildExporter } from '../../../src/api/buildkit/control.ts'
import { parseReference, referenceKey } from '../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../src/base/errors.ts'

/** What a build makes of its result. `id` is its place among the client's outputs. */
export type Output = { readonly id: number } & (
  | { readonly kind: 'image'; readonly names: readonly string[]; readonly isPushed: boolean }
  /** isSplit: of several platforms, each gets a folder of its own. */
  | { readonly kind: 'folder'; readonly isSplit: boolean }
  | { readonly kind: 'tar' }
  | ArchiveOutput
)
const COMPRESSIONS = ['gzip', 'zstd', 'uncompressed'] as const
/** How an archive has its layers. */
export type Compression = (typeof COMPRESSIONS)[number]
export interface ArchiveOutput {
  readonly kind: 'archive'
  readonly format: 'oci' | 'docker'
  readonly names: readonly string[]
  readonly compression: Compression
  readonly hasOciTypes: boolean
  readonly annotations: Readonly<Record<string, string>>
}

/** Attributes that ask for nothing: they repeat what happens anyway, or are about how clients read the answer. */
const WITHOUT_EFFECT = ['unpack', 'store', 'prefer-image-digest', 'buildinfo-attrs', 'force-compression']
/** The image store of the daemon, and what some clients call it. */
const IMAGE_TYPES = ['moby', 'image', '']

/**
 * Reads the outputs that a client asks for. @throws `not-supported` (not-implemented), naming the attribute,
 * `invalid-reference`, `bad-parameter` (invalid-argument)
 */
export function readOutput({ type, attrs }: BuildExporter, id: number): Output {
  const left = new Map(Object.entries(attrs))
  const take = (name: string): string => {
    const value = left.get(name) ?? ''
    left.delete(name)
    return value
  }
  const output = outputOf(type, id, take, left)
  for (const name of WITHOUT_EFFECT) left.delete(name)
  for (const [name, value] of left)
    if (!isOff(value)) throw notSupported(`${name}=${value} of an output of type ${type === 'moby' ? 'image' : type}`)
  return output
}

function outputOf(type: string, id: number, take: (name: string) => string, left: Map<string, string>): Output {
  if (IMAGE_TYPES.includes(type)) {
    const isPushed = isOn(take('push'), 'push')
    const names = namesOf(take('name'))
    if (isPushed && names.length === 0)
      throw new ShoalError('invalid-argument', 'bad-parameter', 'tag is needed when pushing to registry')
    return { id, kind: 'image', names, isPushed }
  }
  if (type === 'local' || type === 'tar') {
    const split = take('platform-split')
    if (take('mode') === 'delete') throw notSupported('mode=delete of an output of type local')
    return type === 'tar' ? { id, kind: 'tar' } : { id, kind: 'folder', isSplit: split === '' || !isOff(split) }
  }
  if (type !== 'oci' && type !== 'docker') throw notSupported(`output type ${type}`)
  const compression = take('compression')
  const known = COMPRESSIONS.find(name => name === (compression === '' ? 'gzip' : compression))
  if (known === undefined) throw notSupported(`compression=${compression} of an output`)
  const ociTypes = take('oci-mediatypes')
  if (take('tar') === 'false') throw notSupported(`tar=false of an output of type ${type}`)
  return {
    id,
    kind: 'archive',
    format: type,
    names: namesOf(take('name')),
    compression: known,
    hasOciTypes: ociTypes === '' ? type === 'oci' : isOn(ociTypes, 'oci-mediatypes'),
    annotations: annotationsOf(left),
  }
}

/** "annotation.KEY" and "annotation-manifest.KEY", which are the same for one platform. */
function annotationsOf(left: Map<string, string>): Readonly<Record<string, string>> {
  const found: Record<string, string> = {}
  for (const [name, value] of left) {
    const key = /^annotation(?:-manifest)?(?:\[[^\]]*\])?\.(.+)$/.exec(name)?.[1]
    if (key === undefined) continue
    found[key] = value
    left.delete(name)
  }
  return found
}

/** Full names: "docker.io/library/site:latest". */
function namesOf(text: string): readonly string[] {
  const names = text.split(',').filter(name => name !== '')
  return [...new Set(names.map(name => referenceKey(parseReference(name))))]
}

function isOn(text: string, name: string): boolean {
  if (isOff(text)) return false
  if (!/^(1|t|true)$/i.test(text))
    throw new ShoalError('invalid-argument', 'bad-parameter', `${name}=${JSON.stringify(text)}: expected true or false`)
  return true
}

function isOff(text: string): boolean {
  return /^(0|f|false)?$/i.test(text)
}

function notSupported(what: string): ShoalError {
  return new ShoalError('not-implemented', 'not-supported', `${what} is not supported by shoal`)
}
