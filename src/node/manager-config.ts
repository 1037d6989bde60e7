import type { NodeAvailability } from '../api/generated/specs.ts'
import type { ClusterBootstrap } from './swarm-state.ts'

/** Configuration of a manager process: a JSON file, read at start. */
export interface ManagerConfig {
  readonly nodeId: string
  readonly clusterId: string
  /** host:port for mutual TLS. */
  readonly listenAddress: string
  /** host:port for other nodes. */
  readonly advertiseAddress: string
  /** Unix socket for this host's agent. */
  readonly socketPath: string
  readonly certificateFolder: string
  /** Raft log and replicated state. */
  readonly stateFolder: string
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error' | 'fatal'
  /** Duration of a Raft tick; absent: the default. */
  readonly raftTickMs?: number
  /** host:port of a manager to join through; ignored when there is a state already. */
  readonly joinAddress?: string
  /** Last known or configured addresses of other managers, tried when those in the log do not answer. */
  readonly contacts?: readonly string[]
  /** Build of the process's program (program-build.ts); absent from older daemons. */
  readonly build?: string
}

/** See manager/restored-cluster.ts; `file` is an encrypted backup. */
export interface ClusterRestore {
  readonly file: string
  readonly passphrase: string
  readonly workerGraceMs: number
  readonly isTrial?: boolean | undefined
  readonly availability: NodeAvailability
}

/**
 * Passed to a manager process on its standard input: secrets that must not be on disk, and orders for this start only.
 */
export interface ManagerOrders {
  /** Initial state, for the first manager of a new cluster. */
  readonly bootstrap?: ClusterBootstrap
  /** A backup to restore the cluster from; ignored when there is a state already. */
  readonly restore?: ClusterRestore
  /** Removes all other managers. */
  readonly forceNewCluster?: boolean
  /** Encrypts the certificate's key and keys.json; keys in base64. */
  readonly ring: {
    readonly keys: readonly { readonly id: string; readonly key: string }[]
    readonly isSealing: boolean
  }
}
