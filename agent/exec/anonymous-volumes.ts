import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { Task } from '../../src/api/generated/objects.ts'

/**
 * Warns when a mount is above or below the image's VOLUME instead of at it. The program then writes to an anonymous
 * volume, which is deleted with the task: `postgres:17` declares /var/lib/postgresql/data, and `postgres:18` its
 * parent.
 */
export function anonymousVolumeWarning(task: Task, { Mounts }: ContainerInspectResponse): string | undefined {
  const requested = (task.spec?.container?.mounts ?? []).map(mount => ({
    ...mount,
    target: normalizePath(mount.target),
  }))
  const persistent = requested.filter(({ type, source, readOnly }) => type !== 'tmpfs' && source !== '' && !readOnly)
  if (requested.some(({ target }) => target.includes('{{'))) return undefined
  for (const { Type, Destination = '' } of Mounts ?? []) {
    const path = normalizePath(Destination)
    if (Type !== 'volume' || requested.some(({ target }) => target === path)) continue
    // A bind mount inside a volume is usually a configuration file.
    const misplacedMount = persistent.find(
      ({ type, target }) => isBelow(path, target) || (type !== 'bind' && isBelow(target, path)),
    )
    if (misplacedMount === undefined) continue
    const lost = isBelow(path, misplacedMount.target) ? 'there' : `there, outside ${misplacedMount.target},`
    return (
      `the image declares an anonymous volume at ${path}: ` +
      `what is written ${lost} does not reach ${misplacedMount.source}, ` +
      `and is deleted with the task; mount a named volume at ${path}`
    )
  }
  return undefined
}

function normalizePath(path: string): string {
  const parts = path.split('/').filter(part => part !== '' && part !== '.')
  return `/${parts.join('/')}`
}

function isBelow(path: string, folder: string): boolean {
  return path.startsWith(`${folder}/`)
}
