import { UPDATES_RPC } from '../../src/api/generated/methods.ts'
import type { FeatureWork, ManagerFeature } from '../feature/feature.ts'
import { NODE_WRITE, unaryRpc } from '../feature/rpc.ts'
import { ResponseJudge } from './response-judge.ts'

/** Judges the new tasks of rolling updates by their responses. The orchestrator acts on the verdicts. */
export const UPDATES: ManagerFeature<FeatureWork & { readonly judge: ResponseJudge }> = {
  name: 'updates',
  rpcs: (_parts, work) => [
    unaryRpc(UPDATES_RPC.reportResponses, NODE_WRITE, ({ tasks }, { identity }) => {
      work().judge.take(identity?.nodeId ?? '', tasks)
      return {}
    }),
  ],
  lead: parts => {
    const judge = new ResponseJudge(parts)
    return { judge, services: [judge] }
  },
}
