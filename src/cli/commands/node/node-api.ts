import type { Node, NodeSpec } from '../../../api/engine/swarm-json.ts'
import type { CliContext } from '../../cli-context.ts'
import { readSelf } from '../../swarm/swarm-api.ts'

/** @param ref name, ID, or `self` for the node of this daemon */
export async function readNode(context: CliContext, ref: string): Promise<Node> {
  const id = ref === 'self' ? (await readSelf(context)).nodeId : ref
  return context.api().get(`/nodes/${encodeURIComponent(id)}`)
}

/** Updates a node; fails if it was changed since it was read. */
export async function updateNode(context: CliContext, { ID = '', Version }: Node, spec: NodeSpec): Promise<void> {
  await context.api().post(`/nodes/${ID}/update`, spec, { version: Version?.Index ?? 0 })
}
