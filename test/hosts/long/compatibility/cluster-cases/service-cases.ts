import type { Scenario } from '../cases/case.ts'
import { labelled, RUN, untilLines, untilRunning } from './steps.ts'

export const SERVICE_CASES: readonly Scenario[] = [
  {
    name: 'a service is created, scaled up and down, and removed',
    steps: [
      `service create -d --name ~web --replicas 3 ${RUN}`,
      untilRunning('~web', 3),
      { line: "service ps --format '{{.Node}}' ~web", sorted: true },
      "service ls -f name=~web --format '{{.Name}} {{.Mode}} {{.Replicas}} {{.Image}} {{.Ports}}'",
      'service scale -d ~web=5',
      untilRunning('~web', 5),
      'service scale -d ~web=2',
      untilLines("service ps --format '{{.CurrentState}}' ~web", /Running <ago>/, 2),
      'service rm ~web',
      'service ps ~web',
      { line: 'ps -q -f name=~web', until: /^$/ },
    ],
  },
  {
    name: 'an update replaces every task, and a rollback brings the old version back',
    steps: [
      `service create -d --name ~web --replicas 2 --env V=1 --update-monitor 1s --rollback-monitor 1s ${RUN}`,
      untilRunning('~web', 2),
      'service update -q --env-add V=2 --update-parallelism 2 ~web',
      untilLines("service ps --format '{{.Name}} {{.DesiredState}}' ~web", /\S+ (?:Running|Shutdown)/, 4),
      "service inspect --format '{{.UpdateStatus.State}} {{.UpdateStatus.Message}}' ~web",
      'service rollback -q ~web',
      {
        line: "service inspect --format '{{.UpdateStatus.State}} {{json .Spec.TaskTemplate.ContainerSpec.Env}}' ~web",
        until: /rollback_completed/,
      },
      'service rollback -d ~web',
      "service inspect --format '{{json .Spec.TaskTemplate.ContainerSpec.Env}}' ~web",
    ],
  },
  {
    name: 'a global service has one task on each host that meets its constraint',
    steps: [
      `service create -d --name ~all --mode global ${RUN}`,
      untilLines("service ps --format '{{.Node}} {{.CurrentState}}' ~all", /h\d Running <ago>/, 3),
      'service update -d --constraint-add node.hostname!=h2 ~all',
      untilLines(
        "service ps -f desired-state=running --format '{{.Node}} {{.CurrentState}}' ~all",
        /h\d Running <ago>/,
        2,
      ),
      { line: "service ls -f name=~all --format '{{.Mode}} {{.Replicas}}'", until: /2\/2/ },
    ],
  },
  {
    name: 'a task that no host can take waits and says why, until a host can',
    steps: [
      `service create -d --name ~far --constraint node.labels.~zone==far ${RUN}`,
      {
        line: "service ps --no-trunc --format '{{.Name}} {{.Node}} {{.CurrentState}} {{.Error}}' ~far",
        until: /no suitable node/,
      },
      labelled('h3', '--label-add ~zone=far'),
      untilLines("service ps --format '{{.Node}} {{.CurrentState}}' ~far", /h3 Running <ago>/, 1),
      labelled('h3', '--label-rm ~zone'),
    ],
  },
  {
    name: 'a task that fails is replaced, as often as its policy says',
    steps: [
      `service create -d --name ~bad --restart-max-attempts 2 --restart-delay 100ms busybox sh -c 'exit 3'`,
      untilLines(
        "service ps --no-trunc --format '{{.Name}} {{.DesiredState}} {{.CurrentState}} {{.Error}}' ~bad",
        /\S+ Shutdown Failed <ago> "task: non-zero exit \(3\)"/,
        3,
      ),
      "service ls -f name=~bad --format '{{.Replicas}}'",
    ],
  },
]
