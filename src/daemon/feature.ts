import type { LocalEngine } from '../../agent/engine/local-engine.ts'
import type { NetnsSockets } from '../../agent/kernel/dns-sockets.ts'
import type { DiskState } from '../api/swarm/node-disk.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import type { Random } from '../base/random.ts'
import type { SharedServices } from '../features/node.ts'
import type { RuledRoute } from '../http/access/route-rules.ts'
import type { ControlBackend } from '../http/routes/control-backend.ts'
import type { DescribeImage } from '../http/routes/distribution.ts'
import type { TaskAccessBackend } from '../http/task-access/task-access-backend.ts'
import type { SwarmNode } from '../node/swarm-node.ts'
import type { OwnAgent } from './api/live-backend.ts'
import type { LiveConfig } from './config/live-config.ts'
import type { TaskDiskWatch } from './task-disks/task-disk-watch.ts'

export interface FeatureDeps extends SharedServices {
  /** This host's cluster membership. Pass it to managerCaller() to make RPCs. */
  readonly swarm: SwarmNode
  /** Services, nodes and the other objects of Docker's API. */
  readonly control: ControlBackend
  /** Connections to the daemons of other nodes. */
  readonly taskAccess: Pick<TaskAccessBackend, 'find' | 'self'>
  /** Undefined outside a cluster. */
  readonly agent: () => OwnAgent | undefined
  /** Undefined while this host's disk has room. */
  readonly diskState: () => DiskState | undefined
  readonly taskDisks: Pick<TaskDiskWatch, 'shortages'>
  readonly engine: LocalEngine
  readonly sockets: NetnsSockets
  /** The daemon's configuration, which a reload can change. */
  readonly live: Pick<LiveConfig, 'current'>
  /** The origin of the dashboard that this daemon's gate serves; undefined if it has no gate. */
  readonly dashboardOrigin: () => string | undefined
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export interface FeatureApi {
  readonly routes: readonly RuledRoute[]
  /** Asked before the registry, when a client pins an image to its digest. */
  readonly describeImage?: DescribeImage
}

/** Creates a feature's backend, and returns its routes. Called once, before the API listens. */
export type DaemonFeature = (deps: FeatureDeps) => FeatureApi

/** Creates all features and combines their APIs into one. */
export function createFeatures(features: readonly DaemonFeature[], deps: FeatureDeps): Required<FeatureApi> {
  const all = features.map(feature => feature(deps))
  return {
    routes: all.flatMap(({ routes }) => routes),
    describeImage: async (name, signal, scope) => {
      for (const { describeImage } of all) {
        const found = await describeImage?.(name, signal, scope)
        if (found !== undefined) return found
      }
      return undefined
    },
  }
}
