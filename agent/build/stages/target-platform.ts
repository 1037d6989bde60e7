import { parsePlatform, platformText } from '../../engine/image/platform.ts'

/**
 * The value of TARGETPLATFORM for a `--platform` in any spelling; '' for none.
 * @param architecture of this machine
 * @throws `invalid-platform`
 */
export function targetPlatform(wanted: string, architecture: string): string {
  if (wanted === '') return ''
  const platform = parsePlatform(wanted, { os: 'linux', architecture })
  // 32-bit ARM always has its version.
  const variant = platform.architecture === 'arm' ? (platform.variant ?? '7').replace(/^\d$/, 'v$&') : platform.variant
  return platformText({ ...platform, ...(variant === undefined ? {} : { variant }) })
}
