import { hasRemoteCode, isUnknownRoute, type ApiClient } from '../../client/api-client.ts'
import { ShoalError } from '../../base/errors.ts'
import { NO_COSTS, type NodeLossJson } from './model.ts'

/** Undefined if there is no forecast: from Docker or an older manager, without a leader, or for a deployer. */
export async function readLoss(api: ApiClient, nodeId: string): Promise<NodeLossJson | undefined> {
  try {
    return await api.get(`/shoal/nodes/${nodeId}/loss`)
  } catch (error) {
    const isRefused = error instanceof ShoalError && ['permission-denied', 'unavailable'].includes(error.kind)
    if (isRefused || isUnknownRoute(error) || hasRemoteCode(error, 'managers-outdated')) return undefined
    throw error
  }
}

/** The last section of `node inspect --pretty`. */
export function lossLines({ Costs: costs }: NodeLossJson): readonly string[] {
  const lines = costs.flatMap(({ Text, Remedy }) => [` - ${Text}`, `   Remedy: ${Remedy}`])
  return ['If this node is lost:', ...(lines.length === 0 ? [` ${NO_COSTS}`] : lines)]
}
