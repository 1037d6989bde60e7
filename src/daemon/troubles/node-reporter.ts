import { readProxyErrors, readProxyStats } from '../../../agent/haproxy/proxy-stats.ts'
import type { KernelProcesses } from '../../../agent/kernel/kernel.ts'
import type { Networks } from '../../../agent/network/networks.ts'
import type { NodeReporter } from '../../../agent/session.ts'
import type { NodeReport } from '../../api/generated/troubles.ts'
import { abortable } from '../../base/async/abort.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { ResponseWindow, SAMPLE_MS } from './response-window.ts'

export interface NodeReporterDeps {
  readonly processes: Pick<KernelProcesses, 'connect'>
  readonly networks: Pick<Networks, 'hiddenPrograms' | 'portConflicts'>
  readonly execRoot: string
  readonly hasIngress: () => boolean
  readonly probeAddresses: NodeReporter['probeAddresses']
  readonly siteReport: () => NodeReport['sites']
  /** Why the last scheduled backup of the cluster failed; empty if it did not. */
  readonly backupFailure: () => string
  readonly diskPressureManager: { readonly usage: NodeReport['disk']; readonly deleted: NodeReport['deleted'] }
  readonly shortages: { readonly report: NodeReport['shortages'] }
  readonly clock: Clock
  readonly logger: Logger
}

/** Collects this node's heartbeat report, from which the leader detects troubles. Runs until it is disposed. */
export function startNodeReporter(deps: NodeReporterDeps): NodeReporter & AsyncDisposable {
  const { processes, networks, execRoot, clock } = deps
  const window = new ResponseWindow({
    errors: async () => (deps.hasIngress() ? readProxyErrors(processes, execRoot) : undefined),
    figures: () => readProxyStats(processes, execRoot),
  })
  const group = new TaskGroup(deps.logger)
  group.run('count the responses of the HTTP ingress', async signal => {
    for (; ; await clock.sleep(SAMPLE_MS, signal)) await abortable(window.sample(), signal)
  })
  const unknown = (err: unknown): undefined => void deps.logger.debug("cannot list the host's sockets", { err })
  let hidden: NodeReport['hidden']
  group.run('look for programs that published ports hide', async signal => {
    for (; ; await clock.sleep(SAMPLE_MS, signal)) {
      const conflicts = await networks.hiddenPrograms?.().catch(unknown)
      if (conflicts !== undefined) hidden = conflicts.length === 0 ? undefined : { conflicts }
    }
  })
  return {
    report: () => {
      const [responses, backupFailure] = [window.counts, deps.backupFailure()]
      const { usage: disk, deleted } = deps.diskPressureManager
      const sites = deps.siteReport()
      const shortages = deps.shortages.report
      const isCalm = (disk ?? deleted ?? sites ?? hidden ?? shortages) === undefined
      if (responses.length === 0 && backupFailure === '' && isCalm) return undefined
      return {
        responses,
        backupFailure,
        ...(disk && { disk }),
        ...(deleted && { deleted }),
        ...(sites && { sites }),
        ...(hidden && { hidden }),
        ...(shortages && { shortages }),
      }
    },
    watch: services => window.watch(services),
    probeAddresses: deps.probeAddresses,
    portConflicts: async ports => networks.portConflicts?.(ports).catch(unknown),
    [Symbol.asyncDispose]: () => group[Symbol.asyncDispose](),
  }
}
