import type { ImageStore } from '../../engine/image/image-store.ts'
import { withConfigFields, type BuiltImage } from './built-images.ts'
import { clampTimes } from './clamp-times.ts'

interface DateDeps {
  readonly store: ImageStore
  readonly hold: (release: () => Promise<void>) => void
}

/**
 * Clamps the times in an image's history to the epoch and, with `rewritesTimes`, those in its layers. The base image's
 * part stays unchanged, so that registries and hosts still share its layers.
 * @param epoch seconds since 1970
 */
export async function clampImageTimes(
  image: BuiltImage,
  { epoch, rewritesTimes }: { readonly epoch: number; readonly rewritesTimes: boolean },
  deps: DateDeps,
  signal: AbortSignal,
): Promise<BuiltImage> {
  const { file, base } = image
  const limit = new Date(epoch * 1000).toISOString().replace('.000', '')
  const clamp = (time: string | undefined): string => (Date.parse(time ?? '') <= epoch * 1000 ? (time ?? '') : limit)
  const diffIds: string[] = []
  for (const [at, diffId] of image.diffIds.entries())
    diffIds.push(rewritesTimes && at >= base.layers ? await rewriteLayer(diffId, epoch, deps, signal) : diffId)
  return withConfigFields(image, {
    created: clamp(file.created),
    history: file.history?.map((entry, at) =>
      at < base.history ? entry : { ...entry, created: clamp(entry.created) },
    ),
    rootfs: { ...file.rootfs, diff_ids: diffIds },
  })
}

async function rewriteLayer(
  diffId: string,
  epoch: number,
  { store, hold }: DateDeps,
  signal: AbortSignal,
): Promise<string> {
  await using unpacked = await store.layers.unpack(clampTimes(store.layers.tar(diffId), epoch), signal)
  hold(await store.pin([unpacked.diffId]))
  return (await store.layers.keep(unpacked)).diffId
}
