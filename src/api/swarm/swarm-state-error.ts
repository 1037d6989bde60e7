import { ShoalError } from '../../base/errors.ts'

/** Why this node cannot serve a request that needs a manager or a swarm. */
export type SwarmStateProblem = 'inactive' | 'worker' | 'starting' | 'locked' | 'member' | 'not-member' | 'pending'

const TEXTS: Readonly<Record<SwarmStateProblem, string>> = {
  inactive:
    'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to ' +
    'swarm and try again.',
  worker:
    "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run " +
    'this command on a manager node or promote the current node to a manager.',
  starting: 'This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.',
  locked:
    'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.',
  member: 'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
  'not-member': 'This node is not part of a swarm',
  pending:
    'Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use ' +
    'the "docker info" command to see the current swarm status of your node.',
}

const CODE_PREFIX = 'swarm-'

/**
 * The error of a request that needs a manager or a swarm: 503 with Docker's text, code `swarm-<problem>`.
 * @param reason additional information for the operator
 */
export function swarmStateError(hindrance: SwarmStateProblem, reason = ''): ShoalError {
  return new ShoalError(
    'unavailable',
    `${CODE_PREFIX}${hindrance}`,
    TEXTS[hindrance] + (reason === '' ? '' : ` ${reason}`),
  )
}

/** The remedy for a cluster that is on a node's disk but not loaded. It changes nothing that is stored. */
export const RESTART_TO_LOAD = 'To load it, restart the daemon: "systemctl restart shoal".'

/** The error of swarm requests on such a node. Unlike `inactive`, it must not suggest an init or a join. */
export function notLoadedError(reason: string): ShoalError {
  return new ShoalError(
    'unavailable',
    'swarm-not-loaded',
    `This node has a cluster on its disk that is not loaded: ${reason}. ${RESTART_TO_LOAD}`,
  )
}

/** True for errors of this node, false for those of a manager's control service. */
export function isSwarmStateError(error: ShoalError): boolean {
  return error.code.startsWith(CODE_PREFIX)
}
