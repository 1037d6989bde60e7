import { fileURLToPath } from 'node:url'
import type { Agent } from '../../agent/agent.ts'
import { diskStateOf, type DiskState } from '../api/swarm/node-disk.ts'
import { NODE_HOOKS } from '../features/node.ts'
import { AddressWatcher } from '../node/address-watcher.ts'
import { SwarmNode } from '../node/swarm-node.ts'
import { writeProxies } from './config/proxy-file.ts'
import { proxiesOf } from './config/proxies.ts'
import { MONITOR_PATH } from './create-engine.ts'
import type { Host } from './host.ts'
import type { DiskPressureControl } from './node-feature.ts'
import { ScheduledBackups } from './recovery/scheduled-backups.ts'

/** The daemon's components for cluster membership. */
export interface Member {
  readonly swarm: SwarmNode
  /** Undefined outside a cluster. */
  readonly agent: () => Agent | undefined
  readonly backups: ScheduledBackups
  /** Follows changes of this host's address, and looks for managers while the host is cut off. */
  readonly moves: AddressWatcher
  readonly diskPressureManager: DiskPressureControl
  /** Undefined while this host's disk has room. */
  readonly diskState: () => DiskState | undefined
}

/**
 * Creates the components, which stay idle until swarm.restore().
 * @param onAgentLoaded called before each agent is created
 */
export function createMember(host: Host, onAgentLoaded: () => void): Member {
  const { live, kernel, metrics, clock, random, logger, own } = host
  const config = live.current
  writeProxies(config.execRoot, proxiesOf(config, process.env), logger)
  let ownAgent: Agent | undefined
  const diskPressureManager = NODE_HOOKS.createDiskPressureManager(host, { swarm: () => swarm, agent: () => ownAgent })
  const swarm: SwarmNode = own(
    new SwarmNode({
      dataFolder: config.dataRoot,
      execFolder: config.execRoot,
      managerProgram: fileURLToPath(new URL('./manager/manager-main.js', import.meta.url)),
      onManagerStarted: pid => {
        kernel.processes.raisePriority(pid)
        kernel.processes.preferShortTurns(pid)
      },
      logLevel: config.logLevel,
      raftTickMs: config.swarmRaftTickMs,
      defaultAdvertiseAddress: config.swarmAdvertiseAddress,
      clock,
      random,
      logger,
      // Loaded only for members of a cluster.
      createAgent: async options => {
        const { createNodeAgent } = await import('./node-agent.ts')
        onAgentLoaded()
        return createNodeAgent(
          {
            ...host,
            monitorPath: MONITOR_PATH,
            ownManager: () => swarm.ownManager?.client,
            onAgent: agent => (ownAgent = agent),
            backupFailure: () => backups.failure,
            config: () => live.current,
            diskProblem: () => host.disks.problem,
            diskPressureManager,
          },
          options,
        )
      },
    }),
  )
  metrics?.addSwarm({
    member: () =>
      swarm.state === undefined ? undefined : { ...swarm.state, isManager: swarm.state.role === 'manager' },
    manager: async () => {
      const [status, counts] = await Promise.all([swarm.managerStatus(), swarm.objectCounts()])
      return status === undefined || counts === undefined ? undefined : { status, counts }
    },
  })
  const backups: ScheduledBackups = own(
    new ScheduledBackups({ schedule: () => live.current, manager: () => swarm.ownManager, clock, logger }),
  )
  const moves = own(new AddressWatcher({ host: swarm, names: () => live.current.swarmManagers, clock, logger }))
  const diskState = (): DiskState | undefined => {
    const state = diskStateOf({ diskProblem: host.disks.problem, diskPressure: diskPressureManager.pressure })
    return state && { ...state, usage: diskPressureManager.usage }
  }
  return { swarm, agent: () => ownAgent, backups, moves, diskPressureManager, diskState }
}
