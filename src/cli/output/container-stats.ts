import type { ContainerStatsResponse } from '../../api/engine/engine-json.ts'
import { binarySize, humanSize } from '../../base/human-size.ts'
import { shortId } from './human.ts'
import type { Listing } from './list.ts'

/** Resource usage of a container as a row of `shoal stats`. */
export type StatsRow = Readonly<
  Record<'Container' | 'Name' | 'ID' | 'CPUPerc' | 'MemUsage' | 'MemPerc' | 'NetIO' | 'BlockIO' | 'PIDs', string>
>
const UNKNOWN = '--'

export function listStats(rows: readonly StatsRow[]): Listing<StatsRow> {
  return {
    columns: [
      ['CONTAINER ID', 'ID'],
      ['NAME', 'Name'],
      ['CPU %', 'CPUPerc'],
      ['MEM USAGE / LIMIT', 'MemUsage'],
      ['MEM %', 'MemPerc'],
      ['NET I/O', 'NetIO'],
      ['BLOCK I/O', 'BlockIO'],
      ['PIDS', 'PIDs'],
    ],
    rows,
  }
}

/** @param ref the name or ID that the user gave @param stats undefined if the container could not be measured */
export function statsRow(ref: string, stats: ContainerStatsResponse | undefined, noTrunc: boolean): StatsRow {
  const id = stats?.id ?? ''
  const named = {
    Container: ref,
    ID: id === '' ? UNKNOWN : noTrunc ? id : shortId(id),
    Name: (stats?.name ?? '').replace(/^\//, '') || UNKNOWN,
  }
  const [used, limit] = [memoryUsed(stats), stats?.memory_stats?.limit ?? 0]
  if (stats === undefined)
    return {
      ...named,
      CPUPerc: UNKNOWN,
      MemUsage: `${UNKNOWN} / ${UNKNOWN}`,
      MemPerc: UNKNOWN,
      NetIO: UNKNOWN,
      BlockIO: UNKNOWN,
      PIDs: UNKNOWN,
    }
  const networks = Object.values(stats.networks ?? {})
  const sum = (values: readonly (number | undefined)[]): number =>
    values.reduce<number>((all, one) => all + (one ?? 0), 0)
  const received = sum(networks.map(({ rx_bytes }) => rx_bytes))
  const sent = sum(networks.map(({ tx_bytes }) => tx_bytes))
  const disk = (kind: string): number =>
    sum(
      (stats.blkio_stats?.io_service_bytes_recursive ?? [])
        .filter(({ op = '' }) => op.toLowerCase() === kind)
        .map(({ value }) => value),
    )
  return {
    ...named,
    CPUPerc: percent(cpuPercent(stats)),
    MemUsage: `${binarySize(used, 4)} / ${binarySize(limit, 4)}`,
    MemPerc: percent(limit === 0 ? 0 : (100 * used) / limit),
    NetIO: `${humanSize(received, 3)} / ${humanSize(sent, 3)}`,
    BlockIO: `${humanSize(disk('read'), 3)} / ${humanSize(disk('write'), 3)}`,
    PIDs: String(stats.pids_stats?.current ?? 0),
  }
}

/** A note if the container used up its CPU limit in most periods, which its small CPU % does not show. */
export function throttlingNote(stats: ContainerStatsResponse | undefined): string | undefined {
  const since = (counter: 'periods' | 'throttled_periods'): number =>
    (stats?.cpu_stats?.throttling_data?.[counter] ?? 0) - (stats?.precpu_stats?.throttling_data?.[counter] ?? 0)
  if (2 * since('throttled_periods') <= Math.max(0, since('periods'))) return undefined
  const share = `${since('throttled_periods')} of ${since('periods')} periods`
  return `Note: ${stats?.name?.replace(/^\//, '')} is throttled: it used up its CPU limit in ${share}.`
}

/** CPU usage in percent of one CPU: two busy CPUs are 200. */
function cpuPercent({ cpu_stats: now, precpu_stats: before }: ContainerStatsResponse): number {
  const used = (now?.cpu_usage?.total_usage ?? 0) - (before?.cpu_usage?.total_usage ?? 0)
  const systemCpuDelta = (now?.system_cpu_usage ?? 0) - (before?.system_cpu_usage ?? 0)
  const processors = now?.online_cpus ?? now?.cpu_usage?.percpu_usage?.length ?? 1
  return used <= 0 || systemCpuDelta <= 0 ? 0 : (used / systemCpuDelta) * processors * 100
}

/** Memory usage without the inactive page cache, whose name depends on the cgroup version. */
function memoryUsed(stats: ContainerStatsResponse | undefined): number {
  const { usage, stats: details } = stats?.memory_stats ?? {}
  const inactiveCacheBytes = details?.['total_inactive_file'] ?? details?.['inactive_file'] ?? 0
  return Math.max(0, (usage ?? 0) - (inactiveCacheBytes < (usage ?? 0) ? inactiveCacheBytes : 0))
}

function percent(value: number): string {
  return `${value.toFixed(2)}%`
}
