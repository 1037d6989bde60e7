import type { BuildExporter } from '../../../../src/api/buildkit/control.ts'
import type { UsedStep } from '../../../../src/api/engine/build-request.ts'
import { familiarKey, parseReference, referenceKey } from '../../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { StoredImage } from '../../../engine/image/image-store.ts'
import { ClientStore } from '../../buildkit/session/client-store.ts'
import type { ExportAnswer, ExportParts } from '../export-parts.ts'
import { openImageBlobs } from '../image-blobs.ts'
import { pushTagged } from '../push-tagged.ts'
import { dropCarrier, withBorrowedName } from './borrowed-name.ts'
import { addCacheImage } from './cache-image.ts'

/** Writes the steps of a build to where `--cache-to` says. @param image layers of the build's result */
export async function exportCache(
  { type, attrs }: BuildExporter,
  steps: readonly UsedStep[],
  image: Pick<StoredImage, 'diffIds'>,
  parts: ExportParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { store, progress, client } = parts
  const isAll = attrs['mode'] === 'max'
  const wanted = steps.filter(({ layer }) => isAll || layer === null || image.diffIds.includes(layer))
  const step = progress.begin(type === 'local' ? 'exporting cache to client directory' : 'exporting cache to registry')
  const carrier = await addCacheImage(wanted, store, parts.architecture)
  try {
    if (type === 'registry') {
      const name = referenceKey(parseReference(attrs['ref'] ?? ''))
      await withBorrowedName(name, store, async () => {
        await store.name(name, carrier.id)
        await pushTagged(name, parts, signal)
      })
      step.did(`pushing ${familiarKey(name)}`)
      step.end()
      return {}
    }
    const target = new ClientStore(client, `local:${attrs['dest'] ?? ''}`, signal)
    await using blobs = await openImageBlobs(carrier, store, { compression: 'gzip', hasOciTypes: true }, signal)
    for (const blob of [...blobs.layers, blobs.config, blobs.manifest]) await target.write(blob)
    step.end()
    return { 'cache.manifest': JSON.stringify(blobs.manifest.descriptor) }
  } catch (error) {
    step.end((error as Error).message)
    // As in BuildKit: a cache that cannot be written is no reason to lose the build's result.
    if (/^(1|t|true)$/i.test(attrs['ignore-error'] ?? '')) return {}
    throw error
  } finally {
    await dropCarrier(carrier.id, store)
  }
}

/** @throws `not-supported` (not-implemented) */
export function checkCache({ type }: BuildExporter, flag: '--cache-to' | '--cache-from'): void {
  if (['local', 'registry'].includes(type) || (type === 'inline' && flag === '--cache-to')) return
  throw new ShoalError('not-implemented', 'not-supported', `${flag} type=${type} is not supported by shoal`)
}
