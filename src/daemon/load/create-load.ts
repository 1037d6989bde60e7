import { join } from 'node:path'
import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import type { Kernel } from '../../../agent/kernel/kernel.ts'
import { LOAD_RPC } from '../../api/generated/methods.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { LoadBackend } from '../../http/live/load-backend.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'
import { queryNodeLoad } from './ask-node.ts'
import { ClusterLoad, type ClusterLoadDeps } from './cluster-load.ts'
import { diskShare, hostUsage } from './host-usage.ts'
import { KeptLoad } from './kept-load.ts'
import { LoadSampler } from './load-sampler.ts'

const READ_TIMEOUT_MS = 5_000

export interface CreateSamplerDeps {
  readonly kernel: Kernel
  readonly clock: Clock
  readonly logger: Logger
  /** Hands a part to the daemon, which disposes it at its end. */
  readonly own: <T extends AsyncDisposable>(part: T) => T
}

export function createLoadSampler(
  engine: Pick<LocalEngine, 'taskUsages'>,
  dataRoot: string,
  { kernel, clock, logger, own }: CreateSamplerDeps,
): LoadSampler {
  return new LoadSampler({
    host: () => hostUsage(kernel.host.clockTicksPerSecond),
    tasks: engine.taskUsages,
    disk: () => diskShare(dataRoot),
    kept: own(new KeptLoad({ folder: join(dataRoot, 'load'), clock, logger })),
    clock,
    logger,
  })
}

export function createLoadBackend(
  swarm: Pick<SwarmNode, 'state' | 'ownManager' | 'manager'>,
  taskAccess: TaskAccessBackend,
  deps: Pick<ClusterLoadDeps, 'sampler' | 'control' | 'clock'>,
): LoadBackend {
  return new ClusterLoad({
    ...deps,
    self: () => ({ nodeId: swarm.state?.nodeId ?? '', isManager: swarm.ownManager !== undefined }),
    readLeader: async (keys, signal) =>
      swarm.manager().unary(LOAD_RPC.read, { keys }, { signal, timeoutMs: READ_TIMEOUT_MS }),
    askNode: (nodeId, question, signal) => queryNodeLoad(taskAccess, nodeId, question, signal),
  })
}
