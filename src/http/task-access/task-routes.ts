import type { Route } from '../server/route.ts'

/** Routes that are never forwarded. Task containers cannot be renamed, because the managers choose their names. */
const LOCAL_ONLY = ['/containers/{id}/rename']

const ID_LENGTH = 64

/** Whether a route can be forwarded to the node of a task's container: all routes for a single container. */
export function isForwardable({ path }: Route): boolean {
  return /^\/(containers|exec)\/\{id\}/.test(path) && !LOCAL_ONLY.includes(path)
}

/**
 * Appends the node's id to that of an exec, so that later requests reach it through any manager. Hexadecimal, because
 * some clients check for that (D-861).
 */
export function execIdWithNode(id: string, nodeId: string): string {
  return id + Buffer.from(nodeId).toString('hex')
}

/** Reverses execIdWithNode(). Undefined for an exec id without a node id. */
export function splitExecId(id: string): { readonly id: string; readonly nodeId: string } | undefined {
  if (id.length <= ID_LENGTH || !/^([0-9a-f]{2})+$/.test(id)) return undefined
  return { id: id.slice(0, ID_LENGTH), nodeId: Buffer.from(id.slice(ID_LENGTH), 'hex').toString() }
}
