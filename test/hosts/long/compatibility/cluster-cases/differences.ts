import type { Difference } from '../cases/case.ts'

const CLEARER = 'refused likewise, in words that name what is wrong'
const ONE_PORT = 'dockerd names a port once for IPv4 and once for IPv6'
const RUN = `busybox sh -c 'trap "exit 0" TERM; sleep 9999 & wait'`

/** Where Shoal's answers differ from a Docker Swarm's on purpose. */
export const CLUSTER_DIFFERENCES: readonly Difference[] = [
  {
    line: "service ps --no-trunc --format '{{.Name}} {{.DesiredState}} {{.CurrentState}} {{.Error}}' ~image",
    reason: 'the error also names why the pull failed',
    ours: /Rejected <ago> "No such image: localhost:1\/nosuch:latest \(.*connection refused\)"/,
  },
  {
    line: "service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' ~calm",
    reason: 'an unhealthy task has failed, also when its program then ends with status 0, so on-failure replaces it',
    ours: /^Failed/,
  },
  {
    line: "service ps --format '{{.Node}} {{.CurrentState}} {{.Ports}}' ~web",
    reason: ONE_PORT,
    ours: /\*:18050->80\/tcp$/m,
  },
  {
    line: "inspect --type task --format '{{json .Status.PortStatus.Ports}}' %~web.1",
    reason: ONE_PORT,
    ours: /^\[\{"Protocol":"tcp","TargetPort":80,"PublishedPort":18050,"PublishMode":"host"\}\]/,
  },
  {
    line: "service inspect --format '{{len .Endpoint.VirtualIPs}}' ~host",
    reason: "a host's own network has no virtual IPs; dockerd lists an empty one",
    ours: /^0/,
  },
  {
    line: `service create -d --name ~none --network none --constraint node.hostname==h2 ${RUN}`,
    reason: 'a service may do without a network',
    ours: /^<id>/,
  },
  {
    line: "node ls -f membership=accepted --format '{{.Hostname}}'",
    reason: 'hosts that were accepted are listed; dockerd finds none in some runs',
    ours: /^h1\nh2\nh3/,
    sometimes: true,
  },
  { line: 'POST /secrets/create', reason: CLEARER, ours: /base ?64/i },
  { line: 'GET /services?filters=bogus', reason: CLEARER, ours: /invalid filter/ },
  {
    line: 'network create -d overlay ~net',
    scenario: 'a worker shows nothing of the swarm, and says so',
    reason: 'the words that every other command gets on a worker',
    ours: /This node is not a swarm manager\. Worker nodes/,
  },
  ...['--update-failure-action bogus', '--rollback-failure-action pauze', '--update-order bogus'].map(flags => ({
    line: `service create -d --name ~bad ${flags} busybox`,
    reason: CLEARER,
    ours: /unrecognized (?:update|rollback) (?:failure action|order) "/,
  })),
  ...["'A={{.Nope}}'", "'A={{'"].map(value => ({
    line: `service create -d --name ~bad --env ${value} busybox`,
    reason: CLEARER,
    ours: /expanding env "A=/,
  })),
  {
    line:
      'swarm join --token SWMTKN-1-0000000000000000000000000000000000000000000000000x-000000000000000000000000x ' +
      '10.99.0.1:2377',
    reason: CLEARER,
    ours: /remote CA does not match fingerprint\. Expected: the root of the join token/,
  },
]
