import type { BuilderParts } from '../../engine/builder-parts.ts'
import type { BuildProgress } from '../buildkit/control/build-progress.ts'
import type { BuildClient } from '../buildkit/session/client-session.ts'
import type { Descriptor } from './layer-blobs.ts'

export interface ExportDeps extends Pick<
  BuilderParts,
  'images' | 'registry' | 'store' | 'snapshotter' | 'random' | 'architecture' | 'kernel' | 'clock'
> {
  readonly progress: BuildProgress
  readonly client: BuildClient
}
/** What the client writes into its --metadata-file, and reads the image's id from. */
export type ExportAnswer = Readonly<Record<string, string>>

/** The response fields that describe an image, for every type of output. */
export function imageAnswer(id: string, names: readonly string[], descriptor: Descriptor | undefined): ExportAnswer {
  return {
    'containerimage.digest': descriptor?.digest ?? id,
    'containerimage.config.digest': id,
    ...(descriptor === undefined
      ? {}
      : { 'containerimage.descriptor': Buffer.from(JSON.stringify(descriptor)).toString('base64') }),
    ...(names.length === 0 ? {} : { 'image.name': names.join(',') }),
  }
}
