/** The callers that an RPC admits, and the manager that answers it. */
export interface RpcPolicy {
  /**
   * 'anyone': no certificate needed; 'node': workers and managers; 'manager': managers and this host's own daemon;
   * 'local': only this host's daemon.
   */
  readonly callers: 'anyone' | 'node' | 'manager' | 'local'
  /** 'leader': forwarded to the leader; 'here': answered by each manager itself. */
  readonly answeredBy: 'leader' | 'here'
  /**
   * Behaviour of leader calls without a leader: by default they fail; 'stale' answers from this manager's own state,
   * and marks the answer (see stale-answer.ts).
   */
  readonly withoutLeader?: 'stale'
  /** Reads cluster state: the leader confirms its leadership before it answers (D-600), or before a stream begins. */
  readonly isRead?: true
}

const POLICIES: Readonly<Record<string, RpcPolicy>> = {
  'Ca/GetRootCa': { callers: 'anyone', answeredBy: 'here' },
  // Without a leader, answered only for the manager's own host.
  'Ca/IssueCertificate': { callers: 'anyone', answeredBy: 'leader', withoutLeader: 'stale' },
  'Ca/Withdraw': { callers: 'node', answeredBy: 'leader' },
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
  'PushedImages/Resolve': { callers: 'node', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'PushedImages/ReadBlob': { callers: 'node', answeredBy: 'here' },
  'PushedImages/Watch': { callers: 'local', answeredBy: 'here' },
  // Never stale: managers delete the blobs of images that the list lacks.
  'PushedImages/List': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'PushedImages/*': { callers: 'manager', answeredBy: 'leader' },
  // A deposed leader must neither let a task start nor renew a lease, and nodes delete trees that it does not name.
  'VolumeNode/Report': { callers: 'node', answeredBy: 'leader' },
  'VolumeNode/*': { callers: 'node', answeredBy: 'leader', isRead: true },
  'StickyVolumes/List': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'StickyVolumes/*': { callers: 'manager', answeredBy: 'leader' },
  'BackupNode/Claim': { callers: 'node', answeredBy: 'leader', isRead: true },
  'BackupNode/*': { callers: 'node', answeredBy: 'leader' },
  'Backups/Status': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'Backups/*': { callers: 'manager', answeredBy: 'leader' },
  'DashboardKey/Get': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'DashboardKey/Watch': { callers: 'local', answeredBy: 'here' },
  'Control/Get': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/List': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/ListServiceStatuses': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/ExplainPlacement': { callers: 'manager', answeredBy: 'leader', withoutLeader: 'stale', isRead: true },
  'Control/Watch': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'Control/*': { callers: 'manager', answeredBy: 'leader' },
  'Stacks/Plan': { callers: 'manager', answeredBy: 'leader', isRead: true },
  'Stacks/*': { callers: 'manager', answeredBy: 'leader' },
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
const NOBODY: RpcPolicy = { callers: 'local', answeredBy: 'here' }

/** @param path "package.Service/Method". Methods that are not listed are for this host alone. */
export function policyOf(path: string): RpcPolicy {
  const name = path.slice(path.lastIndexOf('.') + 1)
  return POLICIES[name] ?? POLICIES[`${name.slice(0, name.indexOf('/'))}/*`] ?? NOBODY
}
