import { make } from '../../api/codec/codec.ts'
import type { ClusterSpec } from '../../api/generated/specs.ts'
import { badConfig } from './settings/setting-types.ts'

/** Default election timeout in heartbeats, as in dockerd. */
const ELECTION_HEARTBEATS = 10

/** Raft timing of a host's settings, for clusters that it initializes; 0 for the default. */
export interface RaftTickSettings {
  readonly swarmRaftHeartbeatTick: number
  readonly swarmRaftElectionTick: number
}

/** Ticks between heartbeats, and until an election. @throws ShoalError `bad-config` */
export function raftTicksOf({ swarmRaftHeartbeatTick, swarmRaftElectionTick }: RaftTickSettings): {
  readonly heartbeatTick: number
  readonly electionTick: number
} {
  const heartbeatTick = swarmRaftHeartbeatTick || 1
  const electionTick = swarmRaftElectionTick || ELECTION_HEARTBEATS * heartbeatTick
  if (electionTick <= heartbeatTick)
    throw badConfig(
      `swarm-raft-election-tick (${electionTick}) must be greater than swarm-raft-heartbeat-tick (${heartbeatTick})`,
    )
  return { heartbeatTick, electionTick }
}

/** The settings of a new cluster: raft timing that the request lacks comes from the host's settings. */
export function withRaftTicks(spec: ClusterSpec, settings: RaftTickSettings): ClusterSpec {
  const { heartbeatTick, electionTick } = raftTicksOf(settings)
  return {
    ...spec,
    raft: make('RaftConfig', {
      ...spec.raft,
      heartbeatTick: spec.raft?.heartbeatTick || heartbeatTick,
      electionTick: spec.raft?.electionTick || electionTick,
    }),
  }
}
