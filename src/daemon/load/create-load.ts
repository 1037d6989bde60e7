import { readFileSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { join } from 'node:path'
import type { CgroupUsage } from '../../../agent/engine/container/cgroup-usage.ts'
import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import type { Kernel } from '../../../agent/kernel/kernel.ts'
import { LOAD_RPC } from '../../api/generated/methods.ts'
import type { NodeLoadAnswer } from '../../api/swarm/load/select-load.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { LoadBackend } from '../../http/live/live-backend.ts'
import { forwardRequest } from '../../http/server/forward-request.ts'
import { readText } from '../../http/server/json-body.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'
import { ClusterLoad, type ClusterLoadDeps } from './cluster-load.ts'
import { KeptLoad } from './kept-load.ts'
import { LoadSampler } from './load-sampler.ts'
import type { LoadQuery } from './node-survey.ts'

const READ_TIMEOUT_MS = 5_000

export interface CreateSamplerDeps {
  readonly kernel: Kernel
  readonly clock: Clock
  readonly logger: Logger
  /** Hands a part to the daemon, which disposes it at its end. */
  readonly own: <T extends AsyncDisposable>(part: T) => T
}

export function createLoadSampler(
  engine: Pick<LocalEngine, 'usages' | 'memoryKills'>,
  dataRoot: string,
  { kernel, clock, logger, own }: CreateSamplerDeps,
): LoadSampler {
  const sampler = new LoadSampler({
    host: () => hostUsage(kernel.host.clockTicksPerSecond),
    capacity: { cpuCount: kernel.host.cpuCount, memoryTotalBytes: kernel.host.memoryBytes },
    containers: engine.usages,
    disk: () => diskShare(dataRoot),
    kept: own(new KeptLoad({ folder: join(dataRoot, 'load'), clock, logger })),
    clock,
    logger,
  })
  engine.memoryKills.subscribe(kill => sampler.addKill(kill))
  return sampler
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

/** Reads another node's load through task access. Undefined if the node is of an older build. */
async function queryNodeLoad(
  taskAccess: Pick<TaskAccessBackend, 'find'>,
  nodeId: string,
  { keys, range }: LoadQuery,
  signal: AbortSignal,
): Promise<NodeLoadAnswer | undefined> {
  const connection = (await taskAccess.find({ nodeId }, signal))?.connection
  if (connection === undefined) return undefined
  try {
    const query = new URLSearchParams([...keys.map((key): [string, string] => ['history', key]), ['range', range]])
    const path = `/shoal/load?${query.toString()}`
    const answer = await forwardRequest(connection, { method: 'GET', path, headers: {}, body: undefined })
    if (answer.kind !== 'answer' || answer.status !== 200) return void answer.stream.destroy()
    return JSON.parse(await readText(answer.stream)) as NodeLoadAnswer
  } finally {
    connection.destroy()
  }
}

/** CPU time of the whole host without idle, I/O wait and steal, and memory that is not available (proc(5)). */
function hostUsage(ticksPerSecond: number): CgroupUsage {
  const stat = readFileSync('/proc/stat', 'utf8')
  const [, user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0] = stat.split(/\s+/, 8).map(Number)
  const memory = readFileSync('/proc/meminfo', 'utf8')
  const kibibytes = (pattern: RegExp): number => Number(pattern.exec(memory)?.[1] ?? 0)
  return {
    cpuUs: ((user + nice + system + irq + softIrq) * 1e6) / ticksPerSecond,
    memoryBytes: 1024 * Math.max(0, kibibytes(/^MemTotal:\s+(\d+)/m) - kibibytes(/^MemAvailable:\s+(\d+)/m)),
  }
}

/** Used share of a folder's file system, as df counts it. */
async function diskShare(folder: string): Promise<number> {
  const { blocks, bfree, bavail } = await statfs(folder)
  const used = blocks - bfree
  return used === 0 ? 0 : used / (used + bavail)
}
