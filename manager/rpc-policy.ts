import { OWN_HOST, type RpcPolicy } from './feature/rpc.ts'

/** Of the services in register-services.ts and of Raft. A feature declares its policies with its handlers. */
const POLICIES: Readonly<Record<string, RpcPolicy>> = {
  'Ca/GetRootCa': { callers: 'anyone', answeredBy: 'here' },
  // Without a leader, answered only for the manager's own host.
  'Ca/IssueCertificate': { callers: 'anyone', answeredBy: 'leader', withoutLeader: 'stale' },
  'Ca/Withdraw': { callers: 'node', answeredBy: 'leader' },
  'Dispatcher/Heartbeats': { callers: 'node', answeredBy: 'leader', isRepeatedCall: true },
  'Dispatcher/TaskStatuses': { callers: 'node', answeredBy: 'leader', isRepeatedCall: true },
  'Dispatcher/NetworkConfirmations': { callers: 'node', answeredBy: 'leader', isRepeatedCall: true },
  'Dispatcher/*': { callers: 'node', answeredBy: 'leader' },
  'LogBroker/*': { callers: 'node', answeredBy: 'leader' },
  'ResourceAllocator/*': { callers: 'node', answeredBy: 'leader' },
  // Never stale: a node must not mount a volume again that it has given up.
  'NodeClusterVolumes/Poll': { callers: 'node', answeredBy: 'leader', isRead: true },
  'NodeClusterVolumes/Report': { callers: 'node', answeredBy: 'leader' },
  'Logs/*': { callers: 'manager', answeredBy: 'leader' },
  'Load/Read': { callers: 'manager', answeredBy: 'leader' },
  'Relay/Ask': { callers: 'local', answeredBy: 'here' },
  'Relay/Summon': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'RelayNode/ListenSummons': { callers: 'node', answeredBy: 'leader' },
  'RelayNode/Answer': { callers: 'node', answeredBy: 'here' },
  'Control/Get': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/List': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/ListServiceStatuses': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/ForecastNodes': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/ExplainPlacement': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/Watch': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'Control/*': { callers: 'manager', answeredBy: 'leader' },
  'Stacks/Plan': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'Stacks/*': { callers: 'manager', answeredBy: 'leader' },
  'Ports/Check': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'Ports/ListForJoin': { callers: 'anyone', answeredBy: 'leader', isRead: true },
  'Raft/*': { callers: 'manager', answeredBy: 'here' },
  'RaftMembership/Members': { callers: 'manager', answeredBy: 'here' },
  'RaftMembership/*': { callers: 'manager', answeredBy: 'leader' },
  'Recovery/LogEnd': { callers: 'manager', answeredBy: 'here' },
  'Recovery/Survey': { callers: 'local', answeredBy: 'here' },
  'Recovery/SaveState': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale' },
  // Each call on the stream is checked against its own policy.
  'Calls/*': { callers: 'local', answeredBy: 'here' },
  'ManagerAdmin/*': { callers: 'local', answeredBy: 'here' },
}

/** @param path "package.Service/Method". Methods that are not listed are for this host alone. */
export function policyOf(path: string): RpcPolicy {
  const name = path.slice(path.lastIndexOf('.') + 1)
  return POLICIES[name] ?? POLICIES[`${name.slice(0, name.indexOf('/'))}/*`] ?? OWN_HOST
}
