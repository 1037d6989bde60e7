/** Recovery steps for a manager with a damaged log or state, to end an error message with. */
export const MANAGER_RECOVERY_HINT =
  'This manager does not start, so that it cannot vote or answer without knowing what it has promised. If most ' +
  'of the other managers are up: ' +
  ('run "docker swarm leave --force" here, "docker node demote" and "docker node rm --force" for this node on ' +
    "another manager, then join again here with a manager's token. ") +
  'If it is the only manager: restore the folder from a backup'

/** Recovery steps for a node whose membership or certificates are damaged, to end an error message with. */
export const MEMBER_RECOVERY_HINT =
  'restore the folder from a backup. Only if the cluster has a manager on another host, you can instead run ' +
  '"docker swarm leave --force" here and join again'
