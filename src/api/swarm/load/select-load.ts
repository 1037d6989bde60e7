import { LOAD_RANGES, type KeptRange } from '../../dashboard/load-ranges.ts'
import type { KeyLoad, NodeLoad } from '../../generated/load.ts'

/** Sampling interval of every node. */
export const LOAD_INTERVAL_MS = LOAD_RANGES['1h'].stepMs
/** The number of samples in one hour. */
export const LOAD_SAMPLES = LOAD_RANGES['1h'].steps

/** This prefix plus a node id requests the leader's recent samples of that node. */
export const RECENT_KEY_PREFIX = 'recent:node:'

/** A value for each step, newest first; null: not measured. Has no times, because the nodes' clocks may differ. */
export interface LoadSeries {
  readonly cpus: readonly (number | null)[]
  readonly memoryBytes: readonly (number | null)[]
  readonly disk?: readonly (number | null)[]
}

/** Answer of a node's `GET /shoal/load?history=KEY&range=RANGE`. */
export interface NodeLoadAnswer {
  readonly latest?: NodeLoad | undefined
  /** By key: the node's own usage, such as that of its tasks of a service. Keys without samples are left out. */
  readonly history: Readonly<Record<string, LoadSeries>>
  /** Absent: one hour, the only range that nodes of 0.1.0 support. */
  readonly range?: KeptRange
}

/** Whether a key's load is a sum over several nodes. */
export function isSumKey(key: string): boolean {
  return key === 'cluster' || key.startsWith('service:')
}

/**
 * CPU and memory usage for each key: `cluster`, `node:ID`, `service:ID` or `task:ID`. Keys without a sample are left
 * out.
 */
export function selectLoad(
  samples: Iterable<readonly [nodeId: string, load: NodeLoad]>,
  keys: readonly string[],
): readonly KeyLoad[] {
  const wanted = new Set(keys)
  const [hasAllNodes, hasAllServices] = [wanted.has('node:*'), wanted.has('service:*')]
  const hasTasks = keys.some(key => key.startsWith('task:'))
  const singles: KeyLoad[] = []
  const sums = new Map<string, { readonly key: string; microCpus: number; memoryBytes: number }>()
  const add = (key: string, microCpus: number, memoryBytes: number): void => {
    const sum = sums.get(key)
    if (sum === undefined) return void sums.set(key, { key, microCpus, memoryBytes })
    sum.microCpus += microCpus
    sum.memoryBytes += memoryBytes
  }
  for (const [nodeId, { microCpus, memoryBytes, diskPermille, tasks }] of samples) {
    const key = `node:${nodeId}`
    if (wanted.has('cluster')) add('cluster', microCpus, memoryBytes)
    if (nodeId !== '' && (hasAllNodes || wanted.has(key))) singles.push({ key, microCpus, memoryBytes, diskPermille })
    for (const task of tasks) {
      const service = `service:${task.serviceId}`
      if (hasAllServices || wanted.has(service)) add(service, task.microCpus, task.memoryBytes)
      if (hasTasks && wanted.has(`task:${task.taskId}`)) add(`task:${task.taskId}`, task.microCpus, task.memoryBytes)
    }
  }
  return [...singles, ...sums.values()]
}
