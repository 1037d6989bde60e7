/** dockerd's default data root. Third-party backup, log and metrics tools read its `volumes` and `containers`. */
export const DOCKER_ROOT = '/var/lib/docker'
/**
 * A file in Shoal's data root that contains the path of dockerd's data root. `swarm adopt` writes it before it migrates
 * the first stack.
 */
export const ADOPTED_ROOT_FILE = 'adopted-root'

/**
 * The part of a path below dockerd's data root, such as "/volumes/db"; undefined for other paths. Of a custom root only
 * `volumes` and `containers` count, because applications may keep their files beside them.
 */
export function belowDockerRoot(path: string, customRoot = DOCKER_ROOT): string | undefined {
  const isIn = (folder: string): boolean => `${path}/`.startsWith(`${folder}/`)
  if (isIn(`${customRoot}/volumes`) || isIn(`${customRoot}/containers`)) return path.slice(customRoot.length)
  return isIn(DOCKER_ROOT) ? path.slice(DOCKER_ROOT.length) : undefined
}
