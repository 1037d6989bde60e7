import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { createSha256 } from '../../../system/sha256.ts'
import type { Program, Programs } from './programs.ts'
import { TEXT as SCRIPT } from '../../scripts/debian-image.sh.js'

export const DEBIAN_IMAGE = 'debian-12'
export const IMAGE_PROGRAMS: readonly Program[] = ['flock', 'mmdebstrap', 'mke2fs']

/**
 * The path of Debian's disk image in `folder`, which is made at the first call.
 * @param mirror empty: the default of mmdebstrap
 */
export async function ensureDebianImage(
  programs: Programs,
  folder: string,
  mirror: string,
  signal: AbortSignal,
): Promise<string> {
  // A changed script gets a new file name, because the disks of existing machines are overlays on the old image.
  const version = createSha256().update(SCRIPT).update(mirror).digest('hex').slice(0, 12)
  const image = join(folder, `${DEBIAN_IMAGE}-${version}.raw`)
  if (existsSync(image)) return image
  programs.require(IMAGE_PROGRAMS)
  await mkdir(folder, { recursive: true })
  const script = ['bash', '-c', SCRIPT, 'debian-image', image, ...(mirror === '' ? [] : [mirror])]
  await programs.run('flock', [join(folder, 'lock'), ...script], signal)
  return image
}
