import type { Route } from '../server/route.ts'

/** Routes that are never forwarded. Task containers cannot be renamed, because the managers choose their names. */
const LOCAL_ONLY = ['/containers/{id}/rename']

/** Whether a route can be forwarded to the node of a task's container: all routes for a single container. */
export function isForTasks({ path }: Route): boolean {
  return /^\/(containers|exec)\/\{id\}/.test(path) && !LOCAL_ONLY.includes(path)
}
