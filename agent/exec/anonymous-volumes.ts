import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { Task } from '../../src/api/generated/objects.ts'

/**
 * Warns when a mount is above or below the image's VOLUME instead of at it. The program then writes to an anonymous
 * volume, which is deleted with the task: `postgres:17` declares /var/lib/postgresql/data, and `postgres:18` its
 * parent.
 */
export function anonymousVolumeWarning(task: Task, { Mounts }: ContainerInspectResponse): string | undefined {
  const requested = (task.spec?.container?.mounts ?? []).map(mount => ({ ...mount, target: clean(mount.target) }))
  const persistent = requested.filter(({ type, source, readOnly }) => type !== 'tmpfs' && source !== '' && !readOnly)
  if (requested.some(({ target }) => target.includes('{{'))) return undefined
  for (const { Type, Destination = '' } of Mounts ?? []) {
    const path = clean(Destination)
    if (Type !== 'volume' || requested.some(({ target }) => target === path)) continue
    // A bind mount inside a volume is usually a configuration file.
    const near = persistent.find(
      ({ type, target }) => isBelow(path, target) || (type !== 'bind' && isBelow(target, path)),
    )
    if (near === undefined) continue
    const lost = isBelow(path, near.target) ? 'there' : `there, outside ${near.target},`
    return (
      `the image declares an anonymous volume at ${path}: what is written ${lost} does not reach ${near.source}, ` +
      `and is deleted with the task; mount a named volume at ${path}`
    )
  }
  return undefined
}

function clean(path: string): string {
  const parts = path.split('/').filter(part => part !== '' && part !== '.')
  return `/${parts.join('/')}`
}

function isBelow(path: string, folder: string): boolean {
  return path.startsWith(`${folder}/`)
}
