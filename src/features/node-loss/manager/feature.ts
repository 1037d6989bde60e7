import type { ManagerFeature } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, unaryRpc } from '../../../../manager/feature/rpc.ts'
import { NO_INVENTORIES } from '../../../../manager/store/volume-inventories.ts'
import { NODE_LOSS_RPC } from '../../../api/generated/methods.ts'
import { forecastLoss } from './forecast-loss.ts'

export const NODE_LOSS: ManagerFeature = {
  name: 'node-loss',
  rpcs: ({ store, clock, nodeId, inventories, failovers }) => [
    unaryRpc(NODE_LOSS_RPC.forecast, MANAGER_READ, ({ node }) => {
      const leader = { nodeId, nowMs: clock.nowMs(), inventories: inventories?.() ?? NO_INVENTORIES }
      return store.rehearse(tx => forecastLoss(tx, node, { ...leader, failovers: failovers?.() }))
    }),
  ],
}
