import type { BuildExporter } from '../../../src/api/generated/buildkit/control.ts'
import { parseReference, referenceKey } from '../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import {
  badOption,
  checkOptions,
  integerOf,
  notSupported,
  switchOf,
  type OptionTable,
} from '../buildkit/control/option-table.ts'
import { readAnnotations, type Annotation } from './annotations.ts'
import { COMPRESSION_OPTIONS, readCompression, type Compression } from './layer-blobs.ts'

/** One `--output` of a build. */
export type Output = StoreOutput | ArchiveOutput | FilesOutput

interface OutputBase {
  /** The output's index in the client's list. */
  readonly id: number
  /** Seconds since 1970, instead of the build's SOURCE_DATE_EPOCH. */
  readonly epoch: number | undefined
}

/** Options for writing an image to a registry or an archive. */
export interface ImageFormat extends OutputBase {
  /** Full names: "docker.io/library/site:latest". */
  readonly names: readonly string[]
  readonly compression: Compression
  /** Whether to use OCI media types. Undefined: only if the image needs them. */
  readonly hasOciTypes: boolean | undefined
  readonly annotations: readonly Annotation[]
  /** Attaches provenance even if it was requested with `inline-only=true`, as clients do by default. */
  readonly hasInlineAttestations: boolean
  /** Attestations are OCI artifacts, not images. */
  readonly hasArtifacts: boolean
  /** Clamps file times in the layers above the base image to SOURCE_DATE_EPOCH. */
  readonly rewritesTimes: boolean
}

export interface StoreOutput extends ImageFormat {
  readonly kind: 'image'
  readonly isStored: boolean
  readonly isPushed: boolean
  /** The registry gets no tag. */
  readonly isByDigest: boolean
  /** The client expects a registry without a valid certificate. */
  readonly isInsecure: boolean
}

export interface ArchiveOutput extends ImageFormat {
  readonly kind: 'archive'
  readonly format: 'oci' | 'docker'
  /** If false, the layout is written to a folder on the client. */
  readonly isTar: boolean
}

export interface FilesOutput extends OutputBase {
  readonly kind: 'folder' | 'tar'
  /** Each platform gets a folder of its own. Undefined: only if the build's result is multi-platform. */
  readonly isSplit: boolean | undefined
  /** The client removes other files from its folder. */
  readonly deletesOtherFiles: boolean
  /** A prefix for the file names of attestations. */
  readonly attestationPrefix: string
}

const FILES_OPTIONS: OptionTable = {
  'source-date-epoch': 'integer',
  'platform-split': 'switch',
  'attestation-prefix': 'text',
}
const FORMAT_OPTIONS: OptionTable = {
  ...COMPRESSION_OPTIONS,
  name: 'text',
  'annotation*': 'text',
  'oci-mediatypes': 'switch',
  'oci-artifact': 'switch',
  'attestation-inline': 'switch',
  'source-date-epoch': 'integer',
  'rewrite-timestamp': 'switch',
  // Ignored: Shoal's images have no foreign layers.
  'prefer-nondist-layers': 'switch',
  // BuildKit has dropped these, and old clients still send them.
  buildinfo: 'text',
  'buildinfo-attrs': 'text',
  // The client handles these itself.
  'prefer-image-digest': 'switch',
  context: 'text',
  load: 'switch',
}
const STORE_OPTIONS: OptionTable = {
  ...FORMAT_OPTIONS,
  push: 'switch',
  'push-by-digest': 'switch',
  'registry.insecure': 'switch',
  store: 'switch',
  // The next two change nothing: the store unpacks every image, and records the digest of a pushed one.
  unpack: 'switch',
  'name-canonical': 'switch',
  'dangling-name-prefix': 'refused',
}
const ARCHIVE_OPTIONS: OptionTable = { ...FORMAT_OPTIONS, tar: 'switch', unpack: 'switch', store: 'switch' }

export const OUTPUT_OPTIONS = new Map<string, OptionTable>([
  ['image', STORE_OPTIONS],
  ['oci', ARCHIVE_OPTIONS],
  ['docker', ARCHIVE_OPTIONS],
  ['local', { ...FILES_OPTIONS, mode: ['copy', 'delete'] }],
  ['tar', FILES_OPTIONS],
])

/** Clients call the daemon's store "moby" or "image". */
export function outputType(given: string): string {
  return given === 'moby' || given === '' ? 'image' : given
}

/**
 * Reads an output that a client asks for. @throws `not-supported` (not-implemented), naming the attribute,
 * `invalid-reference`, `bad-parameter` (invalid-argument)
 */
export function readOutput({ type: given, attrs }: BuildExporter, id: number): Output {
  const type = outputType(given)
  const table = OUTPUT_OPTIONS.get(type)
  if (table === undefined) throw notSupported(`output type ${type}`)
  checkOptions(attrs, table, `an output of type ${type}`)
  const common = { id, epoch: integerOf(attrs['source-date-epoch']) }
  if (common.epoch !== undefined && !(common.epoch >= 0 && common.epoch < 8 ** 11))
    throw badOption('source-date-epoch', String(common.epoch), 'seconds since 1970')
  if (type === 'local' || type === 'tar') return readFiles(type, attrs, common)
  const format = readFormat(type, attrs, common)
  if (type === 'oci' || type === 'docker')
    return { ...format, kind: 'archive', format: type, isTar: switchOf(attrs['tar']) ?? true }
  const isPushed = switchOf(attrs['push']) ?? false
  if (isPushed && format.names.length === 0)
    throw new ShoalError('invalid-argument', 'bad-parameter', 'tag is needed when pushing to registry')
  return {
    ...format,
    kind: 'image',
    isPushed,
    isStored: switchOf(attrs['store']) ?? true,
    isByDigest: isPushed && switchOf(attrs['push-by-digest']) === true,
    isInsecure: switchOf(attrs['registry.insecure']) ?? false,
  }
}

function readFiles(type: 'local' | 'tar', attrs: BuildExporter['attrs'], common: OutputBase): FilesOutput {
  const attestationPrefix = attrs['attestation-prefix'] ?? ''
  if (/[/\0]/.test(attestationPrefix)) throw badOption('attestation-prefix', attestationPrefix, 'no folder in it')
  return {
    ...common,
    kind: type === 'tar' ? 'tar' : 'folder',
    isSplit: switchOf(attrs['platform-split']),
    deletesOtherFiles: attrs['mode'] === 'delete',
    attestationPrefix,
  }
}

function readFormat(type: string, attrs: BuildExporter['attrs'], common: OutputBase): ImageFormat {
  const names = (attrs['name'] ?? '').split(',').filter(name => name !== '')
  const pinned = names.find(name => name.includes('@'))
  if (pinned !== undefined) throw badOption('name', pinned, 'a tag, not a digest')
  const format = {
    ...common,
    names: [...new Set(names.map(name => referenceKey(parseReference(name))))],
    compression: readCompression(attrs),
    hasOciTypes: switchOf(attrs['oci-mediatypes']) ?? (type === 'oci' ? true : undefined),
    annotations: readAnnotations(attrs),
    hasInlineAttestations: switchOf(attrs['attestation-inline']) ?? type === 'image',
    hasArtifacts: switchOf(attrs['oci-artifact']) ?? false,
    rewritesTimes: switchOf(attrs['rewrite-timestamp']) ?? false,
  }
  if (format.hasOciTypes === false && (format.hasArtifacts || format.annotations.some(a => a.level !== 'manifest')))
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      `cannot export ${format.hasArtifacts ? 'OCI artifacts' : 'annotations'} with "oci-mediatypes=false"`,
    )
  return format
}
