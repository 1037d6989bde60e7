/**
 * One function of the running code, replaced from outside: `by` is the text of a function that gets the real one and
 * its arguments.
 */
export interface Switch {
  /** A row of test/rules/coverage/capabilities.tsv, whose test is a story of cluster-cases. */
  readonly capability: string
  readonly module: string
  readonly member: string
  readonly by: string
}

const off = (capability: string, module: string, member: string, by: string): Switch => ({
  capability,
  module,
  member,
  by,
})
const NOTHING = '() => undefined'
const NEVER = '() => false'

/** Each takes one capability away, in few words; its test must notice. */
export const SWITCHES: readonly Switch[] = [
  off(
    'A service has as many tasks as it is told, also after it was scaled',
    'manager/orchestrator/scale',
    'scaleSlots',
    '(real, plan, occupied) => (occupied.length > 0 ? occupied : real(plan, occupied))',
  ),
  off('A failed task is replaced', 'manager/orchestrator/restart-policy', 'shouldRestart', NEVER),
  off(
    'A global service runs on each host',
    'manager/orchestrator/node-fitness',
    'isNodeOpen',
    '(real, node) => node.description?.hostname !== "h3" && real(node)',
  ),
  off('An update replaces the tasks', 'manager/orchestrator/task-dirty', 'isTaskDirty', NEVER),
  off('An update whose tasks fail stops', 'manager/orchestrator/update-status', 'failUpdate', NOTHING),
  off(
    'An update whose tasks fail is rolled back',
    'manager/orchestrator/update-status',
    'failUpdate',
    '(real, plan, action, task) => real(plan, "pause", task)',
  ),
  off('Past tasks are remembered, and not too many', 'manager/orchestrator/task-reaper', 'historyLimit', '() => 1'),
  off('A job runs until all its tasks have completed', 'manager/orchestrator/replicated-job', 'startRuns', NOTHING),
  off('A task runs when it is healthy', 'agent/engine/container/run/health', 'hasHealthCheck', NEVER),
  off(
    'Host name, variables and mounts take the names of task and host',
    'src/api/swarm/template',
    'expandTemplate',
    '(real, text) => text',
  ),
  off(
    'Limits of memory, processors and processes bind a task',
    'agent/exec/container-request',
    'hostConfig',
    '(real, ...rest) => ({ ...real(...rest), Memory: 0, NanoCpus: 0, PidsLimit: 0 })',
  ),
  off(
    'A task is stopped by its own signal',
    'agent/exec/container-request',
    'containerConfig',
    '(real, ...rest) => ({ ...real(...rest), StopSignal: "TERM" })',
  ),
  off(
    'Logs of all tasks come together, with their names',
    'agent/exec/container-logs',
    'readContainerLogs',
    'async function* () {}',
  ),
  off('Constraints choose the hosts', 'src/api/swarm/constraint', 'compileConstraints', '() => () => true'),
  off(
    'A task leaves a host that no longer suits it',
    'manager/orchestrator/constraint-enforcer',
    'meetsConstraints',
    '() => true',
  ),
  off('A host takes no more tasks of a service than it may', 'manager/scheduler/filters', 'replicasMaxFilter', NOTHING),
  off('Reservations keep hosts from being overfull', 'manager/scheduler/filters', 'resourceFilter', NOTHING),
  off('A port of a host has one task', 'manager/scheduler/filters', 'hostPortFilter', NOTHING),
  off('Tasks are spread over the values of a label', 'manager/scheduler/preferences', 'treeLevels', '() => []'),
  off('A published port answers on every host', 'manager/dispatcher/build-network-table', 'ingressPorts', '() => []'),
  off(
    "Connections to a service's name are spread over its tasks",
    'manager/dispatcher/build-network-table',
    'servicesOf',
    '(real, ...rest) => real(...rest).map(each => ({ ...each, backends: each.backends.slice(0, 1) }))',
  ),
  off(
    'Tasks find each other by the names of services',
    'manager/dispatcher/build-network-table',
    'servicesOf',
    '(real, ...rest) => real(...rest).map(each => ({ ...each, names: [] }))',
  ),
  off('Two services cannot publish one port', 'manager/control/check-service', 'doClash', NEVER),
  off(
    'A secret reaches its task',
    'agent/exec/task-files',
    'taskSecrets',
    '(real, ...rest) => ({ secretEnv: [], files: real(...rest).files.filter(f => !/^.run.secrets/.test(f.target)) })',
  ),
  off('A secret in use is not removed', 'manager/control/blob-commands', 'refuseUsed', NOTHING),
  off(
    'The tasks of a drained host move',
    'manager/orchestrator/slot-state',
    'taskState',
    '(real, plan, slot, task, roles) => plan.node(task.nodeId)?.spec?.availability === "drain" ' +
      '? { name: "serving", task, untilMs: Infinity } : real(plan, slot, task, roles)',
  ),
  off('A paused host gets no new tasks', 'manager/scheduler/filters', 'readyFilter', NOTHING),
  off('Events tell of changes', 'src/http/events/store-event', 'storeEventToJson', NOTHING),
]
