/** One command line of the stock CLI, asked of both daemons. */
export interface SwarmCase {
  readonly args: readonly string[]
  readonly input?: string
  /** Ask again, on each daemon, until its normalised output matches. */
  readonly until?: RegExp
}

const STACK = `
version: "3.8"
services:
  a:
    image: busybox
    command: ["sh", "-c", "trap 'exit 0' TERM; while true; do sleep 0.2; done"]
    deploy: { replicas: 2, labels: { l: "1" } }
    configs: [{ source: c, target: /c }]
configs:
  c: { external: true, name: conf }
`
const SLEEP = ['busybox', 'sh', '-c', "trap 'exit 0' TERM; while true; do sleep 0.2; done"]

function say(line: string): readonly string[] {
  return line.split(' ')
}

/** The life of a swarm of one node. These run in order and build on each other, unlike the scenarios beside them. */
export const SWARM_CASES: readonly SwarmCase[] = [
  // Before there is a swarm.
  { args: say('swarm leave') },
  { args: say('node ls') },
  { args: say('service ls') },
  { args: say('swarm join-token worker') },
  { args: say('info --format {{.Swarm.LocalNodeState}}') },
  // The swarm and its node.
  { args: say('swarm init --advertise-addr 10.99.0.1') },
  { args: say('swarm init') },
  { args: say('swarm join --token SWMTKN-1-x 10.99.0.1:2377') },
  { args: say('swarm join-token worker') },
  { args: ['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.Availability}} {{.ManagerStatus}}'] },
  {
    args: [
      'node',
      'inspect',
      'self',
      '--format',
      '{{json .Spec}} {{.ManagerStatus.Reachability}} {{.ManagerStatus.Addr}} {{.Status.State}}',
    ],
  },
  { args: say('node inspect nosuch') },
  { args: say('node demote h1') },
  { args: say('node rm h1') },
  { args: say('node rm --force h1') },
  { args: say('node update --availability bogus h1') },
  { args: say('node update --label-add disk=ssd h1') },
  { args: say('node ps h1') },
  {
    args: [
      'info',
      '--format',
      '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}} {{.Swarm.Managers}}/{{.Swarm.Nodes}} {{json ' +
        '.Swarm.Cluster.Spec}}',
    ],
  },
  // Services.
  {
    args: [
      'service',
      'create',
      '-q',
      '--name',
      'web',
      '--replicas',
      '2',
      '-p',
      '8080:80',
      '--stop-grace-period',
      '1s',
      '--update-monitor',
      '1s',
      '--env',
      'A=1',
      '--label',
      'l=1',
      ...SLEEP,
    ],
  },
  { args: ['service', 'ls', '--format', '{{.Name}} {{.Mode}} {{.Replicas}} {{.Image}} {{.Ports}}'] },
  { args: say('service ls --filter bogus=1') },
  { args: say('service ls --filter mode=global --format {{.Name}}') },
  { args: say('service create -d --name web busybox') },
  { args: say('service create -d --name Web busybox') },
  { args: say('service create -d --name bad! busybox') },
  { args: say('service create -d --name port -p 8080:80 busybox') },
  { args: say('service create -d --name both --endpoint-mode dnsrr -p 8081:80 busybox') },
  { args: say('service create -d --name small --limit-memory 1m busybox') },
  { args: say('service create -d --name slow --limit-cpu 0.0001 busybox') },
  { args: say('service create -d --name where --constraint bad busybox') },
  { args: say('service create -d --name tmpl --hostname {{.Bad}} busybox') },
  { args: say('service create -d --name image --no-resolve-image BAD:: busybox') },
  { args: say('service create -d --name net --network nosuch busybox') },
  { args: say('service create -d --name secret --secret nosuch busybox') },
  { args: say('service create -d --name ratio --update-max-failure-ratio 2 busybox') },
  { args: say('service create -d --name cond --restart-condition never busybox') },
  { args: ['service', 'inspect', 'web', '--format', '{{json .Spec}}'] },
  {
    args: [
      'service',
      'inspect',
      'web',
      '--format',
      '{{json .Endpoint.Ports}} {{len .Endpoint.VirtualIPs}} {{json .UpdateStatus}} {{json .PreviousSpec}}',
    ],
  },
  { args: say('service inspect --pretty web') },
  { args: say('service inspect nosuch') },
  {
    args: [
      'service',
      'ps',
      '--format',
      '{{.Name}} {{.Image}} {{.Node}} {{.DesiredState}} {{.Error}} {{.Ports}}',
      'web',
    ],
  },
  { args: say('service ps nosuch') },
  { args: say('service logs nosuch') },
  { args: say('service scale -d web=3') },
  { args: say('service scale -d web=-1') },
  { args: say('service scale -d nosuch=1') },
  { args: say('service update -d --publish-add 8080:81 web') },
  { args: say('service update -q --env-add A=2 web') },
  {
    args: [
      'service',
      'inspect',
      'web',
      '--format',
      '{{.UpdateStatus.State}} {{.UpdateStatus.Message}} {{json .Spec.TaskTemplate.ContainerSpec.Env}} {{json ' +
        '.PreviousSpec.TaskTemplate.ContainerSpec.Env}}',
    ],
  },
  { args: say('service rollback -q web') },
  {
    args: [
      'service',
      'inspect',
      'web',
      '--format',
      '{{.UpdateStatus.State}} {{.UpdateStatus.Message}} {{json .Spec.TaskTemplate.ContainerSpec.Env}}',
    ],
    until: /rollback_completed/,
  },
  { args: ['service', 'create', '-q', '--name', 'every', '--mode', 'global', '--stop-grace-period', '1s', ...SLEEP] },
  { args: say('service scale every=2') },
  { args: say('service update -d --replicas 2 every') },
  { args: say('service rollback -d every') },
  {
    args: [
      'service',
      'create',
      '-d',
      '--name',
      'job',
      '--mode',
      'replicated-job',
      '--replicas',
      '2',
      'busybox',
      'true',
    ],
  },
  {
    args: ['service', 'ls', '--filter', 'name=job', '--format', '{{.Name}} {{.Mode}} {{.Replicas}}'],
    until: /2\/2 completed/,
  },
  {
    args: ['service', 'create', '-d', '--name', 'nowhere', '--constraint', 'node.labels.disk==hdd', 'busybox', 'true'],
  },
  {
    args: ['service', 'ps', '--no-trunc', '--format', '{{.Name}} {{.DesiredState}} {{.Error}}', 'nowhere'],
    until: /no suitable node/,
  },
  {
    args: [
      'service',
      'create',
      '-d',
      '--name',
      'fails',
      '--restart-condition',
      'none',
      'busybox',
      'sh',
      '-c',
      'echo out; echo err >&2; exit 3',
    ],
  },
  {
    args: ['service', 'ps', '--no-trunc', '--format', '{{.DesiredState}} {{.Error}}', 'fails'],
    until: /^Shutdown .*task: non-zero exit/,
  },
  { args: say('service logs --raw fails') },
  { args: ['service', 'create', '-d', '--name', 'nocommand', '--restart-condition', 'none', 'busybox', '/nosuch'] },
  {
    args: ['service', 'ps', '--no-trunc', '--format', '{{.DesiredState}} {{.Error}}', 'nocommand'],
    until: /^Shutdown .*(starting container failed|no such file)/,
  },
  // Secrets, configs, networks.
  { args: say('secret create token -'), input: 'hush' },
  { args: say('secret create token -'), input: 'other' },
  { args: say('secret create empty -'), input: '' },
  { args: say('secret create -l a=b bad/name -'), input: 'x' },
  { args: ['secret', 'inspect', 'token', '--format', '{{json .Spec}}'] },
  { args: say('secret inspect nosuch') },
  { args: say('service update -d --secret-add token every') },
  { args: say('secret rm token') },
  { args: say('secret rm nosuch') },
  { args: say('config create conf -'), input: 'hello' },
  { args: ['config', 'inspect', '--format', '{{json .Spec}}', 'conf'] },
  { args: say('config rm nosuch') },
  { args: say('network create -d overlay ov') },
  { args: say('network create -d overlay ov') },
  { args: say('network create -d nosuch x') },
  {
    args: [
      'network',
      'inspect',
      'ov',
      '--format',
      '{{.Name}} {{.Scope}} {{.Driver}} {{.Attachable}} {{.Internal}} {{.IPAM.Driver}} {{json .IPAM.Config}}',
    ],
  },
  { args: ['network', 'ls', '--format', '{{.Name}} {{.Driver}} {{.Scope}}'] },
  { args: say('network inspect nosuch') },
  { args: say('network rm nosuch') },
  { args: say('network rm bridge') },
  { args: say('run --rm --network ov busybox true') },
  { args: ['service', 'create', '-q', '--name', 'user', '--network', 'ov', '--stop-grace-period', '1s', ...SLEEP] },
  { args: say('network rm ov') },
  // Containers.
  { args: say('run --rm busybox echo hello') },
  { args: ['run', '--rm', 'busybox', 'sh', '-c', 'exit 3'] },
  { args: say('run --rm busybox /nosuch') },
  { args: say('run --rm busybox nosuch') },
  { args: say('run --rm --name bad! busybox true') },
  { args: say('run --rm --memory 1m busybox true') },
  { args: say('run --rm --network nosuch busybox true') },
  { args: say('run --rm -v rel/path:/x busybox true') },
  { args: say('run --rm -w relative busybox true') },
  { args: say('run --rm -u nosuch busybox true') },
  { args: ['run', '-d', '--name', 'c1', '--hostname', 'hh', '-e', 'X=y', '--label', 'k=v', ...SLEEP] },
  { args: say('run -d --name c1 busybox') },
  {
    args: [
      'inspect',
      'c1',
      '--format',
      '{{.Name}} {{.State.Status}} {{.State.Running}} {{.Config.Hostname}} {{json .Config.Env}} {{json ' +
        '.Config.Labels}} {{json .HostConfig.RestartPolicy}} {{.HostConfig.NetworkMode}} {{json .Config.Cmd}} ' +
        '{{.Driver}} {{.Platform}}',
    ],
  },
  { args: ['inspect', 'c1', '--format', '{{.NoSuch}}'] },
  { args: say('inspect nosuch') },
  { args: ['ps', '--filter', 'name=^c1$', '--format', '{{.Names}} {{.Image}} {{.State}} {{.Ports}} {{.Command}}'] },
  { args: say('ps --filter bogus=1') },
  { args: say('exec c1 hostname') },
  { args: ['exec', 'c1', 'sh', '-c', 'exit 7'] },
  { args: say('exec c1 /nosuch') },
  { args: say('exec nosuch true') },
  { args: say('rm c1') },
  { args: say('kill -s BOGUS c1') },
  { args: say('pause c1') },
  { args: say('exec c1 true') },
  { args: say('container pause c1') },
  { args: say('unpause c1') },
  { args: say('container unpause c1') },
  { args: say('rename c1 c2') },
  { args: say('stop -t 2 c2') },
  { args: say('kill c2') },
  { args: say('exec c2 true') },
  { args: ['inspect', 'c2', '--format', '{{.State.Status}} {{.State.ExitCode}}'] },
  { args: say('start c2') },
  { args: say('rm -f c2') },
  { args: say('rm nosuch') },
  { args: say('logs nosuch') },
  { args: say('stop nosuch') },
  { args: say('wait nosuch') },
  { args: say('rmi nosuch') },
  { args: say('tag nosuch x') },
  { args: say('volume create v1') },
  { args: ['volume', 'inspect', 'v1', '--format', '{{.Name}} {{.Driver}} {{.Scope}} {{json .Options}}'] },
  { args: say('volume inspect nosuch') },
  { args: say('volume rm nosuch') },
  { args: say('volume create bad/name') },
  { args: say('volume rm v1') },
  // Stacks.
  { args: say('stack deploy -c - st'), input: STACK },
  { args: ['stack', 'services', 'st', '--format', '{{.Name}} {{.Mode}} {{.Replicas}} {{.Image}}'], until: /2\/2/ },
  { args: ['stack', 'ls', '--format', '{{.Name}} {{.Services}}'] },
  {
    args: [
      'service',
      'inspect',
      'st_a',
      '--format',
      '{{json .Spec.Labels}} {{json .Spec.TaskTemplate.ContainerSpec.Labels}} {{json .Spec.TaskTemplate.Networks}}',
    ],
  },
  { args: say('config rm conf') },
  { args: say('stack ps nosuch') },
  { args: say('stack rm nosuch') },
  { args: say('stack rm st') },
  // Another routing mesh.
  { args: say('service rm web every job nowhere fails nocommand user') },
  { args: say('network rm ingress'), input: 'y\n', until: /ingress\s*$/ },
  { args: say('network create -d overlay --ingress --subnet 10.11.0.0/16 mesh') },
  { args: say('network create -d overlay --ingress more') },
  {
    args: [
      'network',
      'inspect',
      '--format',
      '{{.Name}} {{.Ingress}} {{.Scope}} {{(index .IPAM.Config 0).Subnet}}',
      'mesh',
    ],
  },
  // The end.
  { args: say('swarm update --task-history-limit 3') },
  { args: ['info', '--format', '{{.Swarm.Cluster.Spec.Orchestration.TaskHistoryRetentionLimit}}'] },
  { args: say('swarm update --dispatcher-heartbeat -1s') },
  { args: say('swarm unlock-key') },
  { args: say('service rm nosuch') },
  { args: say('secret rm token') },
  { args: say('swarm leave') },
  { args: say('swarm leave --force') },
  { args: say('info --format {{.Swarm.LocalNodeState}}') },
]
