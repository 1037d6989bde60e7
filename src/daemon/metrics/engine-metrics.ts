import { release } from 'node:os'
import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import { readProxyStats } from '../../../agent/haproxy/proxy-stats.ts'
import type { Kernel } from '../../../agent/kernel/kernel.ts'
import { machineName, operatingSystem } from '../api/machine-facts.ts'
import { VERSION } from '../version.ts'
import { DaemonMetrics } from './daemon-metrics.ts'

/** The metrics of this host's engine and HTTP ingress. */
export function createEngineMetrics(
  engine: LocalEngine,
  kernel: Kernel,
  engineId: string,
  execRoot: string,
): DaemonMetrics {
  const metrics = new DaemonMetrics({
    states: async () => {
      const containers = await engine.containers.list({ all: true })
      const count = (...states: readonly string[]): number =>
        containers.filter(({ State }) => states.includes(State ?? '')).length
      const [running, paused] = [count('running', 'restarting'), count('paused')]
      return { running, paused, stopped: containers.length - running - paused }
    },
    cpuCount: kernel.host.cpuCount,
    memoryBytes: kernel.host.memoryBytes,
    eventCount: () => engine.eventLog.count,
    eventSubscribers: () => engine.eventLog.subscriberCount,
    info: {
      architecture: machineName(),
      commit: '',
      daemon_id: engineId,
      graphdriver: 'overlay2',
      kernel: release(),
      os: operatingSystem('PRETTY_NAME'),
      os_type: 'linux',
      os_version: operatingSystem('VERSION_ID'),
      version: VERSION,
    },
  })
  metrics.addHttp(() => readProxyStats(kernel.processes, execRoot))
  return metrics
}
