import { ShoalError } from '../../../src/base/errors.ts'
import { parseBinarySize } from '../../../src/base/human-size.ts'
import type { VolumeOptions } from './volume-driver.ts'

const KNOWN: readonly string[] = ['type', 'device', 'o', 'size']
/** Options that require others. */
const NEEDS: readonly (readonly [option: string, needed: readonly string[]])[] = [
  ['device', ['type']],
  ['type', ['device']],
  ['o', ['device', 'type']],
]

/** @throws `invalid-volume-option` (invalid-argument) in Docker's words */
export function checkLocalOptions(name: string, options: VolumeOptions): void {
  const unknown = Object.keys(options).find(key => !KNOWN.includes(key))
  if (unknown !== undefined) throw invalid(name, `invalid option: "${unknown}"`)
  const { size } = options
  if (size !== undefined)
    throw invalid(
      name,
      parseBinarySize(size) !== undefined ? 'quota size requested but no quota support' : `invalid size: '${size}'`,
    )
  for (const [option, needed] of NEEDS) {
    const missing = given(options, option) ? needed.find(key => !given(options, key)) : undefined
    if (missing !== undefined) throw invalid(name, `missing required option: "${missing}"`)
  }
}

/** Whether the volume is a separate file system, mounted only while in use. */
export function isMountedVolume(options: VolumeOptions): boolean {
  return given(options, 'device')
}

/** Whether the volume shows a folder of the host. */
export function isBindVolume({ o = '' }: VolumeOptions): boolean {
  return /(^|,)r?bind(,|$)/.test(o)
}

function given(options: VolumeOptions, key: string): boolean {
  return (options[key] ?? '') !== ''
}

function invalid(name: string, reason: string): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-volume-option', `create ${name}: ${reason}`)
}
