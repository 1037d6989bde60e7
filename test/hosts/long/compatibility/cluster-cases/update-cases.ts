import type { Scenario } from '../cases/case.ts'
import { RUN, untilLines, untilRunning, untilTasks } from './steps.ts'

const STATUS = "service inspect --format '{{.UpdateStatus.State}} {{.UpdateStatus.Message}}'"
const HISTORY = "service ps --format '{{.Name}} {{.DesiredState}}'"

export const UPDATE_CASES: readonly Scenario[] = [
  {
    name: 'labels, replicas and settings of updates restart nothing, force does',
    steps: [
      `service create -d --name ~web --update-monitor 1s ${RUN}`,
      untilRunning('~web', 1),
      'service update -d --label-add a=b --replicas 2 --update-delay 1s ~web',
      untilRunning('~web', 2),
      untilLines(`${HISTORY} ~web`, /\S+ Running/, 2),
      "service inspect --format '{{json .UpdateStatus}}' ~web",
      'service update -q --force --update-parallelism 2 ~web',
      untilLines(`${HISTORY} ~web`, /\S+ (?:Running|Shutdown)/, 4),
    ],
  },
  {
    name: 'an update whose tasks fail is paused, and the others go on with the old version',
    steps: [
      `service create -d --name ~web --replicas 2 --restart-condition none --update-monitor 2s ` +
        `--update-delay 5s ${RUN}`,
      untilRunning('~web', 2),
      { line: 'service update -q --args "sh -c \'exit 3\'" ~web' },
      { line: `${STATUS} ~web`, until: /paused/ },
      {
        line: "service ps --no-trunc --format '{{.DesiredState}} {{.CurrentState}} {{.Error}}' ~web",
        until: /Failed/,
        sorted: true,
      },
      { line: "service ls -f name=~web --format '{{.Replicas}}'", until: /1\/2/ },
    ],
  },
  {
    name: 'an update whose tasks fail is rolled back when that is asked for',
    steps: [
      'service create -d --name ~web --replicas 2 --env V=1 --update-failure-action rollback --update-monitor 2s ' +
        `--rollback-monitor 1s ${RUN}`,
      untilRunning('~web', 2),
      'service update -q --env-add V=2 --args "sh -c \'exit 3\'" ~web',
      { line: `${STATUS} ~web`, until: /rollback_completed/ },
      "service inspect --format '{{json .Spec.TaskTemplate.ContainerSpec.Env}} {{json .PreviousSpec}}' ~web",
      untilRunning('~web', 2),
    ],
  },
  {
    name: 'start-first runs the new task before the old one stops',
    steps: [
      `service create -d --name ~web --update-order start-first --update-monitor 1s ${RUN}`,
      untilRunning('~web', 1),
      'service update -q --env-add V=2 ~web',
      untilLines(
        "service ps --format '{{.Name}} {{.DesiredState}} {{.CurrentState}}' ~web",
        /\S+ (?:Running Running|Shutdown Shutdown) <ago>/,
        2,
      ),
      `${STATUS} ~web`,
    ],
  },
  {
    name: 'a task that ends is replaced or not, as its policy says',
    steps: [
      'service create -d --name ~none --restart-condition none busybox true',
      'service create -d --name ~fail --restart-condition on-failure busybox true',
      'service create -d --name ~any --restart-max-attempts 1 --restart-delay 100ms busybox true',
      untilTasks('~none', /Shutdown Complete <ago>/),
      untilTasks('~fail', /Shutdown Complete <ago>/),
      untilTasks('~any', /(?:Shutdown Complete <ago>[^]*){2}/),
      { line: "service ls -f name=~ --format '{{.Name}} {{.Replicas}}'", sorted: true },
    ],
  },
  {
    name: 'five tasks of a slot are remembered',
    steps: [
      'service create -d --name ~bad --restart-delay 50ms busybox false',
      untilLines(
        "service ps -f desired-state=shutdown --no-trunc --format '{{.CurrentState}} {{.Error}}' ~bad",
        /Failed <ago> "task: non-zero exit \(1\)"/,
        4,
      ),
    ],
  },
  {
    name: 'a change of every flag shows in the spec',
    steps: [
      'service create -d --name ~s --replicas 0 --env A=1 --env B=2 --label l=1 --container-label ' +
        'c=1 --host h:1.2.3.4 ' +
        '--dns 1.1.1.1 --dns-search example.org --dns-option use-vc --group 7 --user 1:1 --workdir ' +
        '/tmp --read-only ' +
        '--stop-signal INT --stop-grace-period 3s --tty --hostname hh --init --cap-add NET_ADMIN --cap-drop CHOWN ' +
        '--sysctl net.core.somaxconn=99 --ulimit nofile=99:100 --limit-cpu 0.5 --limit-memory 64m --limit-pids 50 ' +
        '--reserve-cpu 0.1 --reserve-memory 32m --restart-condition on-failure --restart-delay 2s ' +
        '--restart-max-attempts 3 --restart-window 9s --mount type=volume,source=v,target=/v ' +
        '--log-driver json-file ' +
        '--log-opt max-size=1m --placement-pref spread=node.labels.zone --constraint node.role==manager ' +
        '--replicas-max-per-node 2 --health-cmd true --health-interval 5s --no-resolve-image busybox sh',
      "service inspect --format '{{json .Spec}}' ~s",
      'service inspect --pretty ~s',
      'service update -d --env-rm A --label-rm l --container-label-rm c --host-rm h:1.2.3.4 --dns-rm 1.1.1.1 ' +
        '--dns-search-rm example.org --dns-option-rm use-vc --group-rm 7 --mount-rm /v --constraint-rm ' +
        'node.role==manager --placement-pref-rm spread=node.labels.zone --ulimit-rm nofile --sysctl-rm ' +
        'net.core.somaxconn --no-healthcheck --args ls ~s',
      "service inspect --format '{{json .Spec}}' ~s",
    ],
  },
]
