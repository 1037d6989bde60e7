import type { ImageStore } from '../../engine/image/image-store.ts'
import { withConfigFields, type BuiltImage } from './built-images.ts'

const BLOCK = 512
/** Fields of a tar header: first byte, and the one after the last. */
const SIZE = [124, 136] as const
const MTIME = [136, 148] as const
const CHECKSUM = [148, 156] as const
const TYPE_AT = 156
const EXTENDED = 'x'.charCodeAt(0)

/**
 * Lowers a tar's timestamps to at most `epoch`, leaving everything else as it is. Only for layers that builds have
 * written: numeric fields must be octal or in pax records, not base-256.
 * @param epoch SOURCE_DATE_EPOCH, in seconds since 1970
 */
export async function* clampTimes(tar: AsyncIterable<Uint8Array>, epoch: number): AsyncIterable<Uint8Array> {
  let rest: Buffer = Buffer.alloc(0)
  /** How many more bytes to pass through unchanged. */
  let passing = 0
  /** The next entry's size, from its pax header. */
  let paxSize: number | undefined
  for await (const chunk of tar) {
    const bytes = Buffer.concat([rest, chunk])
    let at = 0
    for (;;) {
      const passed = Math.min(passing, bytes.length - at)
      passing -= passed
      at += passed
      if (passing > 0 || bytes.length - at < BLOCK) break
      const header = bytes.subarray(at, at + BLOCK)
      let size = octalAt(header, SIZE)
      if (header[TYPE_AT] === EXTENDED) {
        if (bytes.length - at < BLOCK + size) break
        paxSize = clampRecords(bytes.subarray(at + BLOCK, at + BLOCK + size), epoch)
      } else [size, paxSize] = [paxSize ?? size, undefined]
      clampHeader(header, epoch)
      passing = BLOCK + Math.ceil(size / BLOCK) * BLOCK
    }
    if (at > 0) yield bytes.subarray(0, at)
    rest = bytes.subarray(at)
  }
  if (rest.length > 0) yield rest
}

function octalAt(header: Buffer, [from, to]: readonly [number, number]): number {
  return Number.parseInt(header.toString('latin1', from, to), 8) || 0
}

function clampHeader(header: Buffer, epoch: number): void {
  if (octalAt(header, MTIME) <= epoch) return
  header.write(`${epoch.toString(8).padStart(11, '0')}\0`, MTIME[0], 'latin1')
  header.fill(' ', ...CHECKSUM)
  const sum = header.reduce((all, byte) => all + byte, 0)
  header.write(`${sum.toString(8).padStart(6, '0')}\0`, CHECKSUM[0], 'latin1')
}

/** Clamps the times in pax records in place, padded with zeros. @returns the entry's size, if a record has it */
function clampRecords(records: Buffer, epoch: number): number | undefined {
  const text = records.toString('latin1')
  let size: number | undefined
  for (let at = 0, length; (length = Number.parseInt(text.slice(at, at + 12), 10)) > 0; at += length) {
    const [, head = '', key, value = ''] = /^(\d+ (size|[acm]time)=)(.*)\n$/.exec(text.slice(at, at + length)) ?? []
    if (key === 'size') size = Number(value)
    else if (Number(value) > epoch) records.write(String(epoch).padStart(value.length, '0'), at + head.length, 'latin1')
  }
  return size
}

interface ClampTimesDeps {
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
  deps: ClampTimesDeps,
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
  { store, hold }: ClampTimesDeps,
  signal: AbortSignal,
): Promise<string> {
  await using unpacked = await store.layers.unpack(clampTimes(store.layers.tar(diffId), epoch), signal)
  hold(await store.pin([unpacked.diffId]))
  return (await store.layers.keep(unpacked)).diffId
}
