import { quiet, type Scenario } from '../cases/case.ts'
import { RUN, untilLines, untilRunning, untilTasks } from './steps.ts'

export const TASK_CASES: readonly Scenario[] = [
  {
    name: 'a task that fails its health checks never runs',
    steps: [
      'service create -d --name ~sick --health-cmd false --health-interval 500ms --health-retries 2 ' +
        `--restart-condition none --stop-grace-period 1s busybox sleep 9999`,
      { line: "service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' ~sick", until: /Failed/ },
      'service create -d --name ~calm --health-cmd false --health-interval 500ms --health-retries 2 ' +
        `--restart-condition none ${RUN}`,
      { line: "service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' ~calm", until: /Failed|Complete/ },
    ],
  },
  {
    name: 'a task is starting until it is healthy',
    steps: [
      'service create -d --name ~web --health-cmd "test -e /tmp/ok" --health-interval 500ms ' +
        '--health-retries 99 ' +
        RUN,
      { line: "service ps --format '{{.CurrentState}}' ~web", until: /Starting/ },
      "service ls -f name=~web --format '{{.Replicas}}'",
      ...[1, 2, 3].map(on => ({ ...quiet('ps -q -f name=~web -f health=starting'), on })),
    ],
  },
  {
    name: 'hostname, variables and mounts take names from templates',
    steps: [
      'service create -d --name ~web --label tier=front --constraint node.hostname==h2 --hostname ' +
        "'{{.Service.Name}}-{{.Task.Slot}}' " +
        "--env 'NODE={{.Node.Hostname}} {{.Node.Platform.OS}}' --env 'TIER={{index .Service.Labels \"tier\"}}' " +
        `--env 'NAME={{.Task.Name}}' --mount 'type=volume,source=~v-{{.Task.Slot}},target=/data' ${RUN}`,
      { on: 2, line: 'exec @~web.1 sh -c \'hostname; env | grep -E "^(NODE|TIER|NAME)" | sort\'' },
      { on: 2, line: "volume ls --format '{{.Name}}' -f name=~v" },
      "service create -d --name ~bad --env 'A={{.Nope}}' busybox",
      "service create -d --name ~bad --env 'A={{' busybox",
    ],
  },
  {
    name: 'user, folder, rights and limits of a task are those of its service',
    steps: [
      'service create -d --name ~web --constraint node.hostname==h2 --user 1000:1000 --group 7 ' +
        '--workdir /tmp --read-only ' +
        '--cap-drop ALL --ulimit nofile=99:99 --limit-memory 64m --limit-cpu 0.5 --limit-pids 50 ' +
        '--host db:10.1.2.3 ' +
        `--mount type=tmpfs,target=/scratch --sysctl net.ipv4.ip_unprivileged_port_start=80 --init ${RUN}`,
      {
        on: 2,
        line: "exec @~web.1 sh -c 'id; pwd; touch /x; ulimit -n; grep -w db /etc/hosts; grep -c scratch /proc/mounts'",
      },
      {
        on: 2,
        line:
          "inspect --format '{{.HostConfig.Memory}} {{.HostConfig.NanoCpus}} " +
          '{{.HostConfig.PidsLimit}} {{.HostConfig.Init}} ' +
          '{{.HostConfig.ReadonlyRootfs}} {{json .HostConfig.CapDrop}} {{json .HostConfig.Sysctls}} ' +
          "' @~web.1",
      },
    ],
  },
  {
    name: "a task's container has its name and labels, and is replaced when it is removed by hand",
    steps: [
      `service create -d --name ~web --container-label mine=1 --constraint node.hostname==h2 ` +
        `--restart-delay 500ms ${RUN}`,
      untilRunning('~web', 1),
      { on: 2, line: "ps -f name=~web --format '{{.Names}} {{.Image}} {{.Command}}'" },
      { on: 2, line: "inspect --format '{{json .Config.Labels}} {{json .Config.Cmd}} {{.Config.Image}}' @~web.1" },
      { ...quiet('rm -f @~web.1'), on: 2 },
      untilLines(
        "service ps --format '{{.DesiredState}} {{.CurrentState}}' ~web",
        /(?:Running Running|Shutdown Failed) <ago>/,
        2,
      ),
    ],
  },
  {
    name: 'a task whose mount or image is missing is rejected with the reason',
    steps: [
      `service create -d --name ~bind --restart-condition none --mount type=bind,source=/nosuch,target=/x ${RUN}`,
      untilTasks('~bind', /Rejected|Failed/),
      'service create -d --name ~image --restart-condition none --no-resolve-image localhost:1/nosuch true',
      untilTasks('~image', /Rejected|Failed/),
      'service create -d --name ~user --restart-condition none --user nosuch busybox true',
      untilTasks('~user', /Rejected|Failed/),
    ],
  },
  {
    name: 'a named volume stays when its service goes',
    steps: [
      `service create -d --name ~db --constraint node.hostname==h3 --mount ` +
        `type=volume,source=~data,target=/data ${RUN}`,
      { ...quiet('exec @~db.1 touch /data/kept'), on: 3 },
      quiet('service rm ~db'),
      { on: 3, line: 'ps -aq -f name=~db', until: /^$/ },
      { on: 3, line: 'run --rm -v ~data:/data busybox ls /data' },
      { on: 2, line: 'volume ls -q -f name=~data' },
    ],
  },
  {
    name: 'a task stops by the signal and within the time that its service says',
    steps: [
      'service create -d --name ~web --stop-signal USR1 --stop-grace-period 20s --update-monitor 1s ' +
        'busybox sh -c \'trap "echo usr1; exit 0" USR1; sleep 9999 & wait\'',
      untilRunning('~web', 1),
      quiet('service update -q --force ~web'),
      { line: 'service logs --raw ~web', until: /usr1/ },
      untilLines("service ps -f desired-state=shutdown --format '{{.CurrentState}}' ~web", /Shutdown <ago>/, 1),
    ],
  },
  {
    name: 'a task shows its states, with their messages',
    steps: [
      `service create -d --name ~web ${RUN}`,
      untilRunning('~web', 1),
      "inspect --type task --format '{{.Status.State}} {{.Status.Message}} {{.DesiredState}} {{.Slot}}' %~web.1",
      "inspect --type task --format '{{len .Status.ContainerStatus.ContainerID}} " +
        "{{.Status.ContainerStatus.ExitCode}}' %~web.1",
      'service create -d --name ~end --restart-condition none busybox true',
      untilTasks('~end', /Shutdown Complete/),
      "inspect --type task --format '{{.Status.State}} {{.Status.Message}} {{.Status.Err}} " +
        "{{.DesiredState}}' %~end.1",
      'service create -d --name ~bad --restart-condition none busybox false',
      untilTasks('~bad', /Shutdown Failed/),
      "inspect --type task --format '{{.Status.State}} {{.Status.Message}} {{.Status.Err}} " +
        "{{.DesiredState}}' %~bad.1",
      'service create -d --name ~far --constraint node.hostname==nosuch busybox false',
      untilTasks('~far', /no suitable/),
      "inspect --type task --format '{{.Status.State}} {{.Status.Message}} {{.Status.Err}} " +
        "{{.DesiredState}}' %~far.1",
    ],
  },
  {
    name: 'logs of a service name the task and the host of each line',
    steps: [
      'service create -d --name ~web --replicas 2 --constraint node.hostname==h2 --restart-condition none ' +
        "busybox sh -c 'echo one; echo two'",
      { line: 'service logs ~web', until: /(?:\S+ +\| \w+\s*){4}/, sorted: true, only: /@h2 +\| \w+$/ },
      { line: 'service logs --no-task-ids ~web', sorted: true },
      { line: 'service logs --no-trunc ~web', sorted: true },
      { line: 'service logs --no-resolve --raw ~web', sorted: true },
      { line: 'service logs --raw --tail 1 %~web.1' },
      { line: 'service logs --raw --tail 0 ~web' },
      { line: 'service logs --raw --since 1h ~web', sorted: true },
      { line: 'service logs --timestamps --raw %~web.2' },
      "service create -d --name ~bad --restart-condition none busybox sh -c 'echo wrong >&2'",
      untilTasks('~bad', /Complete/),
      'service logs --raw ~bad',
    ],
  },
]
