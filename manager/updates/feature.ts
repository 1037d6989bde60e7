import { UPDATES_RPC } from '../../src/api/generated/methods.ts'
import type { FeatureWork, ManagerFeature } from '../feature/feature.ts'
import { NODE_WRITE, unaryRpc } from '../feature/rpc.ts'
import { ErrorRateAnalyzer } from './error-rate-analyzer.ts'

/** Checks the HTTP error rate of new tasks during rolling updates. The orchestrator acts on the verdicts. */
export const UPDATES: ManagerFeature<FeatureWork & { readonly analyzer: ErrorRateAnalyzer }> = {
  name: 'updates',
  rpcs: (_parts, work) => [
    unaryRpc(UPDATES_RPC.reportResponses, NODE_WRITE, ({ tasks }, { identity }) => {
      work().analyzer.recordResponses(identity?.nodeId ?? '', tasks)
      return {}
    }),
  ],
  lead: deps => {
    const analyzer = new ErrorRateAnalyzer(deps)
    return { analyzer, services: [analyzer] }
  },
}
