import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ShoalError } from '../../../base/errors.ts'
import { replaceFileSync } from '../../../system/replace-file.ts'
import { errnoOf } from '../../file-error.ts'

const TAG_ANNOTATION = 'org.opencontainers.image.ref.name'
const NAME_ANNOTATION = 'io.containerd.image.name'

export interface Descriptor {
  readonly digest: string
  readonly annotations?: Readonly<Record<string, string>>
}

/** An OCI image layout: blobs and an index.json. Used for local caches and `oci-layout://` contexts. */
export class OciLayout {
  readonly folder: string

  constructor(folder: string) {
    this.folder = folder
  }

  /** The path of a blob. @throws `bad-parameter` for a malformed digest, which could point at another file */
  pathOf(digest: string): string {
    if (!/^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/.test(digest))
      throw new ShoalError('invalid-argument', 'bad-parameter', `invalid digest ${JSON.stringify(digest)}`)
    return join(this.folder, 'blobs', ...digest.split(':'))
  }

  /** Undefined for a blob that is not there. */
  sizeOf(digest: string): number | undefined {
    return statSync(this.pathOf(digest), { throwIfNoEntry: false })?.size
  }

  manifests(): readonly Descriptor[] {
    const path = join(this.folder, 'index.json')
    try {
      return (JSON.parse(readFileSync(path, 'utf8')) as { readonly manifests?: readonly Descriptor[] }).manifests ?? []
    } catch (error) {
      if (errnoOf(error) === 'ENOENT') return []
      throw error instanceof SyntaxError ? new ShoalError('invalid-argument', 'bad-context', `${path}: no JSON`) : error
    }
  }

  /** The digest of the manifest with this tag or full image name. */
  find(name: string): string | undefined {
    return this.manifests().find(({ annotations = {} }) =>
      [annotations[NAME_ANNOTATION], annotations[TAG_ANNOTATION]].includes(name),
    )?.digest
  }

  /** Adds a manifest to the index, replacing any with the same tag and name. */
  put(descriptor: Descriptor, tag: string, name?: string): void {
    const others = this.manifests().filter(
      ({ annotations = {} }) => annotations[TAG_ANNOTATION] !== tag || annotations[NAME_ANNOTATION] !== name,
    )
    const annotations = { ...descriptor.annotations, [TAG_ANNOTATION]: tag, [NAME_ANNOTATION]: name }
    const index = {
      schemaVersion: 2,
      mediaType: 'application/vnd.oci.image.index.v1+json',
      manifests: [...others, { ...descriptor, annotations }],
    }
    mkdirSync(this.folder, { recursive: true })
    writeFileSync(join(this.folder, 'oci-layout'), '{"imageLayoutVersion":"1.0.0"}')
    replaceFileSync(join(this.folder, 'index.json'), JSON.stringify(index), { sync: false, mode: 0o644 })
  }
}
