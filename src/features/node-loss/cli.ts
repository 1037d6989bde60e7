import { messageOf, ShoalError } from '../../base/errors.ts'
import { hasRemoteCode, isUnknownRoute, type ApiClient } from '../../client/api-client.ts'
import { NO_COSTS, type NodeLossJson } from './model.ts'

/** A line for each node of a larger cluster would be too long. */
const REPORTED_NODES_MAX = 10

/** The last section of `node inspect --pretty`. The command is useful without it, so it never fails. */
export async function lossLines(api: ApiClient, nodeId: string): Promise<readonly string[]> {
  const title = 'If this node is lost:'
  try {
    const costs = (await readLoss(api, nodeId))?.Costs
    if (costs === undefined) return []
    const lines = costs.flatMap(({ Text, Remedy }) => [` - ${Text}`, `   Remedy: ${Remedy}`])
    return [title, ...(lines.length === 0 ? [` ${NO_COSTS}`] : lines)]
  } catch (error) {
    return [title, ` No forecast: ${messageOf(error)}`]
  }
}

/**
 * Says in brief what the loss of each node would cost, at the end of `machine add`. It never fails either.
 * @param report gets no node for a line about the cluster
 */
export async function reportLosses(
  api: ApiClient,
  report: (node: string | undefined, text: string) => void,
): Promise<void> {
  try {
    const nodes = (await api.get('/nodes')).filter(({ Status }) => Status?.State !== 'down')
    if (nodes.length > REPORTED_NODES_MAX) return
    const summaries = await Promise.all(nodes.map(async ({ ID = '' }) => (await readLoss(api, ID))?.Summary))
    for (const [at, summary] of summaries.entries()) if (summary) report(nodes[at]?.Description?.Hostname, summary)
    if (summaries.some(Boolean)) report(undefined, 'for remedies, run "shoal node inspect --pretty NODE"')
    else if (!summaries.includes(undefined)) report(undefined, 'the loss of any one node would stop no service')
  } catch (error) {
    report(undefined, `no forecast: ${messageOf(error)}`)
  }
}

/** Undefined for a deployer, and from Docker or an older manager. */
async function readLoss(api: ApiClient, nodeId: string): Promise<NodeLossJson | undefined> {
  try {
    return await api.get(`/shoal/nodes/${nodeId}/loss`)
  } catch (error) {
    const isRefused = error instanceof ShoalError && error.kind === 'permission-denied'
    if (isRefused || isUnknownRoute(error) || hasRemoteCode(error, 'managers-outdated')) return undefined
    throw error
  }
}
