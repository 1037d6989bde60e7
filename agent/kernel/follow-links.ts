import { dirname, join } from 'node:path'
import type { HostMount } from './kernel.ts'

/** As in the kernel's path lookup. */
const LINKS_MAX = 40

/**
 * Follows the symbolic links of a path, as realpath(3) does. It stops at a mount with a server, which may hang.
 * @param readLink the target of a link; undefined for anything else
 */
export function followLinks(
  path: string,
  mounts: readonly HostMount[],
  readLink: (path: string) => string | undefined,
): string {
  const names = path.split('/')
  let [real, links] = ['/', 0]
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    real = join(real, name)
    if (mounts.some(({ hasServer, mountPoint }) => hasServer && mountPoint === real)) return join(real, ...names)
    const target = links < LINKS_MAX ? readLink(real) : undefined
    if (target === undefined) continue
    links++
    real = target.startsWith('/') ? '/' : dirname(real)
    names.unshift(...target.split('/'))
  }
  return real
}
