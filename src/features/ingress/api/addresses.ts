import type { AbsentNode, ObserveAddressesResponse } from '../../../api/generated/addresses.ts'
import { STACKS_RPC } from '../../../api/generated/methods.ts'
import type { AddressReport } from '../../../api/generated/objects.ts'
import { addressFault } from '../../../api/swarm/address-report.ts'
import { checkInScope } from '../../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../../base/errors.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { FeatureDeps } from '../../../daemon/feature.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import type { AbsentNodeJson, AddressReportJson, StackAddresses, StackAddressesRequest } from '../model.ts'

const REQUEST = object({ Services: STRINGS, Revision: 'integer' })
/** A proxy's error may quote the routes of other stacks. */
const HIDDEN_PROBLEM = 'an admin sees why with shoal ingress check'

/** Asks the leader what the requests along a stack's addresses have shown. @throws ShoalError `managers-outdated` */
export async function readAddresses(request: ApiRequest, swarm: FeatureDeps['swarm']): Promise<StackAddresses> {
  const [name, scope] = [request.params.name ?? '', scopeOf(request)]
  if (scope !== undefined) checkInScope(scope, name)
  const { Services, Revision = 0 } = await request.json<Partial<StackAddressesRequest>>(REQUEST)
  if (Revision < 0) throw new ShoalError('invalid-argument', 'bad-parameter', 'Revision must not be negative')
  const outdated = (): Error => new ShoalError('not-implemented', 'managers-outdated', 'the leader checks no addresses')
  const { report, absentNodes }: ObserveAddressesResponse = await managerCaller(swarm, outdated)(
    STACKS_RPC.observeAddresses,
    { name, revision: Revision, services: Services ?? [] },
    request.signal,
  )
  return { Report: report && reportToJson(report, scope === undefined), AbsentNodes: absentNodes.map(nodeToJson) }
}

function reportToJson(report: AddressReport, showsProblems: boolean): AddressReportJson {
  const fault = addressFault(report)
  return {
    Addresses: report.addresses.map(({ service, key, seen }) => ({
      Service: service,
      Key: key,
      State: seen?.state ?? 'unchecked',
      Note: seen?.note ?? '',
      Status: seen?.status,
    })),
    Fault: fault && { Service: fault.service, Reason: fault.reason, Status: fault.status },
    IsFinal: report.isFinal,
    ProxyFaults: report.proxyFaults.map(({ hostname, problem }) => ({
      Hostname: hostname,
      Problem: showsProblems ? problem : HIDDEN_PROBLEM,
    })),
  }
}

function nodeToJson({ hostname, absence, hasOldVersion }: AbsentNode): AbsentNodeJson {
  return { Hostname: hostname, State: absence, HasOldVersion: hasOldVersion }
}
