import { parsePlatform, platformText } from '../../engine/image/platform.ts'

/**
 * Normalizes a `--platform` to the value of TARGETPLATFORM; '' for none.
 * @param architecture the host's architecture
 * @throws `invalid-platform`
 */
export function targetPlatform(wanted: string, architecture: string): string {
  if (wanted === '') return ''
  const platform = parsePlatform(wanted, { os: 'linux', architecture })
  // 32-bit ARM always has a variant.
  const variant = platform.architecture === 'arm' ? (platform.variant ?? '7').replace(/^\d$/, 'v$&') : platform.variant
  return platformText({ ...platform, ...(variant === undefined ? {} : { variant }) })
}
