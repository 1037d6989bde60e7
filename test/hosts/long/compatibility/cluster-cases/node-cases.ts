import { quiet, type Scenario } from '../cases/case.ts'
import { RUN, untilLines, untilRunning } from './steps.ts'

const NODES = "node ls --format '{{.Hostname}} {{.Status}} {{.Availability}} {{.ManagerStatus}}'"
const ROLE = "node inspect --format '{{.Spec.Role}} {{if .ManagerStatus}}{{.ManagerStatus.Reachability}}{{end}}'"

/** Stories about the hosts themselves, of which each may disturb others. */
export const NODE_CASES: readonly Scenario[] = [
  {
    name: 'the tasks of a drained host move, and stay where they are when it is back',
    alone: true,
    steps: [
      `service create -d --name ~web --replicas 3 ${RUN}`,
      untilRunning('~web', 3),
      'node update --availability drain h3',
      untilLines("service ps -f desired-state=running --format '{{.CurrentState}}' ~web", /Running <ago>/, 3),
      NODES,
      "node ps -f desired-state=running --format '{{.Name}}' h3",
      'node update --availability active h3',
      "service ps -f desired-state=running -f node=h3 --format '{{.Name}}' ~web",
      NODES,
    ],
  },
  {
    name: 'a paused host keeps its tasks and gets no new ones',
    alone: true,
    steps: [
      `service create -d --name ~web --mode global ${RUN}`,
      untilRunning('~web', 3),
      'node update --availability pause h3',
      `service create -d --name ~new --replicas 3 ${RUN}`,
      untilRunning('~new', 3),
      "service ps -f node=h3 --format '{{.Name}}' ~new",
      "service ps -f node=h3 --format '{{.CurrentState}}' ~web",
      quiet('node update --availability active h3'),
    ],
  },
  {
    name: 'a global service leaves a drained host and comes back with it',
    alone: true,
    steps: [
      `service create -d --name ~web --mode global ${RUN}`,
      untilRunning('~web', 3),
      quiet('node update --availability drain h3'),
      untilLines("service ps -f desired-state=running --format '{{.Node}}' ~web", /h[12]/, 2),
      { line: "service ls -f name=~web --format '{{.Replicas}}'", until: /2\/2/ },
      quiet('node update --availability active h3'),
      untilLines(
        "service ps -f desired-state=running --format '{{.Node}} {{.CurrentState}}' ~web",
        /h\d Running <ago>/,
        3,
      ),
    ],
  },
  {
    name: 'a worker becomes a manager and a worker again',
    alone: true,
    steps: [
      'node promote h3',
      'node promote h3',
      { line: `${ROLE} h3`, until: /^manager reachable/ },
      { on: 3, line: NODES, until: /h3 Ready Active Reachable/ },
      'node demote h3',
      { line: `${ROLE} h3`, until: /^worker\s*$/ },
      { on: 3, line: 'node ls', until: /^$/ },
      { on: 3, line: "info --format '{{.Swarm.ControlAvailable}}'", until: /false/ },
      'node promote nosuch',
    ],
  },
  {
    name: 'a host that leaves is down until it is removed, and may join again',
    alone: true,
    steps: [
      'node rm h3',
      'node rm h2',
      { on: 3, line: 'swarm leave' },
      { on: 3, line: "info --format '{{.Swarm.LocalNodeState}}'" },
      { line: NODES, until: /h3 Down/ },
      'node rm h3',
      NODES,
      {
        on: 3,
        line:
          'swarm join --token ' +
          'SWMTKN-1-0000000000000000000000000000000000000000000000000x-000000000000000000000000x 10.99.0.1:2377',
      },
      { on: 3, line: 'swarm join --token ^worker 10.99.0.1:2377' },
      { line: NODES, until: /h3 Ready/ },
    ],
  },
  {
    name: 'tokens, the unlock key and settings of the swarm are changed one by one',
    alone: true,
    steps: [
      'swarm join-token worker',
      'swarm join-token --rotate manager',
      'swarm join-token bogus',
      'swarm update --autolock=true',
      'swarm unlock-key',
      'swarm unlock-key --rotate',
      'swarm update --autolock=false',
      'swarm unlock-key',
      'swarm update --task-history-limit 3 --dispatcher-heartbeat 6s --cert-expiry 48h ' +
        '--max-snapshots 1 --snapshot-interval 9000',
      "info --format '{{json .Swarm.Cluster.Spec}}'",
      'swarm update --cert-expiry 1m',
      'swarm update --task-history-limit 5 --dispatcher-heartbeat 5s --cert-expiry 2160h ' +
        '--max-snapshots 0 --snapshot-interval 10000',
      'swarm unlock',
    ],
  },
  {
    name: 'names, labels and roles of hosts are shown and changed',
    alone: true,
    steps: [
      "node inspect --format '{{.Description.Hostname}} {{.Description.Platform.OS}} " +
        "{{.Status.State}} {{.Status.Addr}}' h2",
      'node update --label-add a=b --label-add c h2',
      "node inspect --format '{{json .Spec}}' h2",
      "node ls -f node.label=a=b --format '{{.Hostname}}'",
      'node update --label-rm a --label-rm c h2',
      'node update --label-rm nosuch h2',
      'node update --role bogus h2',
      {
        line: 'node inspect --pretty h2',
        only: /^(?:ID|Hostname|Joined at|Status|Platform):.*|^ (?:State|Availability|Address|Raft Status|Leader):.*/,
      },
    ],
  },
]
