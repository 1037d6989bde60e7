import { quiet, type ApiStep, type Scenario } from '../cases/case.ts'
import { RUN, untilRunning } from './steps.ts'

const SPEC = {
  Name: '~api',
  TaskTemplate: { ContainerSpec: { Image: 'busybox' } },
  Mode: { Replicated: { Replicas: 0 } },
}
const whole = (api: string, body?: unknown): ApiStep => ({
  api,
  compare: 'whole',
  ...(body === undefined ? {} : { body }),
})

export const VIEW_CASES: readonly Scenario[] = [
  {
    name: 'lists of services and tasks are tables',
    steps: [
      `service create -d --name ~web --constraint node.hostname==h2 -p 18060-18062:80-82 ` +
        `--restart-delay 100ms ${RUN}`,
      `service create -d --name ~all --mode global ${RUN}`,
      untilRunning('~web', 1),
      untilRunning('~all', 3),
      { ...quiet('rm -f @~web.1'), on: 2 },
      { line: 'service ps ~web', until: /Running <ago>[^]*Failed <ago>/ },
      { line: 'service ls -f name=~', until: /3\/3[^]*1\/1/ },
      { line: 'node ps -f name=~web h2', until: /Running <ago>[^]*Failed <ago>/ },
      'service ps -q ~nosuch',
    ],
  },
  {
    name: 'filters choose services and tasks',
    steps: [
      `service create -d --name ~one --label tier=front --label x --mode global ${RUN}`,
      `service create -d --name ~two --label tier=back --replicas 2 --constraint node.hostname==h2 ${RUN}`,
      untilRunning('~one', 3),
      untilRunning('~two', 2),
      ...['-f label=tier=front', '-f label=tier', '-f mode=global', '-f mode=replicated', '-f mode=bogus'].map(
        filter => ({
          line: `service ls -f name=~ ${filter} --format '{{.Name}}'`,
          sorted: true as const,
        }),
      ),
      ...[
        '-f node=h2',
        '-f node=h1',
        '-f name=~two.2',
        '-f desired-state=shutdown',
        '-f desired-state=running',
        '-f bogus=1',
      ].map(filter => ({ line: `service ps ${filter} --format '{{.Name}}' ~two`, sorted: true as const })),
      ...['-f role=worker', '-f role=manager', '-f name=h3', '-f bogus=1'].map(filter => ({
        line: `node ls ${filter} --format '{{.Hostname}}'`,
        sorted: true as const,
      })),
      { line: "node ls -f membership=accepted --format '{{.Hostname}}'", says: /^h1\nh2\nh3/ },
    ],
  },
  {
    name: 'service create reports that the service has converged',
    steps: [
      { line: `service create --name ~web --update-monitor 1s ${RUN}`, only: /^(?:verify: Service).*/ },
      { line: 'service scale ~web=2', only: /^(?:~web scaled|verify: Service).*/ },
      { line: 'service update --force --update-parallelism 0 ~web', only: /^(?:verify: Service).*/ },
      { line: 'service rollback ~web', only: /^(?:verify: Service|rollback: manually).*/ },
      'service scale -d ~web=1 ~nosuch=2',
      'service rm ~web ~nosuch',
    ],
  },
  {
    name: 'events show changes of a service, a secret and a network',
    // dockerd keeps only its last 256 events.
    alone: true,
    steps: [
      quiet('network create -d overlay --label a=b ~net'),
      quiet(`service create -d --name ~web --replicas 1 ${RUN}`),
      quiet('service scale -d ~web=2'),
      quiet('service update -d --label-add a=b ~web'),
      quiet('service rm ~web'),
      quiet('network rm ~net'),
      {
        line:
          "events --since 1h --until 0s -f type=service -f scope=swarm --format '{{.Type}} {{.Action}} " +
          '{{index .Actor.Attributes "name"}} {{index .Actor.Attributes "replicas.old"}} {{index ' +
          '.Actor.Attributes "replicas.new"}}\'',
        only: /^service \w+ ~web.*/,
        until: /^service remove/m,
      },
      {
        line:
          "events --since 1h --until 0s -f type=network -f scope=swarm --format '{{.Type}} " +
          "{{.Action}} {{.Actor.Attributes.name}}'",
        only: /^network \w+ ~net.*/,
        until: /^network remove/m,
      },
    ],
  },
  {
    name: 'a worker shows nothing of the swarm, and says so',
    steps: [
      ...[
        'node ls',
        'service ls',
        'service create busybox',
        'secret ls',
        'stack ls',
        'swarm join-token worker',
        'node ps',
      ].map(line => ({ on: 3, line })),
      {
        on: 3,
        line:
          "info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}} {{len " +
          ".Swarm.RemoteManagers}} {{.Swarm.NodeAddr}}'",
      },
      {
        on: 2,
        line:
          "info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}} " +
          "{{.Swarm.Managers}}/{{.Swarm.Nodes}}'",
      },
      { on: 3, line: 'network create -d overlay ~net' },
      { on: 3, line: 'swarm leave --force --bogus' },
    ],
  },
  {
    name: 'the API answers with the statuses and words that programs know',
    steps: [
      { api: 'POST /services/create', body: SPEC },
      whole('POST /services/create', SPEC),
      whole('POST /services/~api/update', SPEC),
      whole('POST /services/~api/update?version=bogus', SPEC),
      whole('POST /services/~api/update?version=1', SPEC),
      whole('GET /services/~nosuch'),
      whole('DELETE /services/~nosuch'),
      whole('GET /tasks/~nosuch'),
      whole('GET /nodes/~nosuch'),
      whole('DELETE /secrets/~nosuch'),
      whole('POST /secrets/create', { Name: '~s', Data: '%%' }),
      whole('POST /services/create', { ...SPEC, Name: '~b', Mode: { Replicated: { Replicas: 1 }, Global: {} } }),
      whole('GET /services?filters=bogus'),
      { api: 'GET /services/~api' },
      { api: 'GET /services/~api?insertDefaults=true' },
      { api: 'GET /nodes' },
      { api: 'GET /swarm' },
      whole('DELETE /services/~api'),
    ],
  },
  {
    name: 'values that make no sense are refused with the reason',
    steps: [
      '--restart-delay -1s',
      '--restart-window -1s',
      '--update-delay -1s',
      '--update-monitor -1s',
      '--update-failure-action bogus',
      '--rollback-failure-action pauze',
      '--update-order bogus',
      '--update-max-failure-ratio 1.5',
      '--replicas -1',
      '--replicas-max-per-node -1',
      '--health-interval 1us',
      '--health-retries -1',
      '--stop-grace-period -1s',
      '--mount type=bogus,source=a,target=/a',
      '--mount type=volume,source=a,target=/a --mount type=volume,source=b,target=/a',
      '--mount type=bind,source=rel,target=/a',
      '--mount type=volume,source=a',
      '--publish 99999:80',
      '--publish mode=bogus,target=80',
      '--reserve-memory 1m',
      '--limit-cpu -1',
      '--placement-pref bogus=x',
      '--endpoint-mode bogus',
      '--env =x',
      '--network ingress',
      '--ulimit bogus',
      '--generic-resource bogus',
      '--stop-signal BOGUS',
    ].map(flags => `service create -d --name ~bad ${flags} busybox`),
  },
]
