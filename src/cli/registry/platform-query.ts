/**
 * Converts a platform such as `linux/arm64/v8` to the JSON that the Engine API's newer image routes take. An incomplete
 * platform is passed unchanged: the daemon completes it from its host.
 */
export function platformQuery(platform: string | undefined): string | undefined {
  const [os, architecture, variant, ...rest] = (platform ?? '').toLowerCase().split('/')
  if (platform === undefined || platform === '') return undefined
  if (os === '' || architecture === undefined || architecture === '' || rest.length > 0) return platform
  return JSON.stringify({ architecture, os, variant })
}
