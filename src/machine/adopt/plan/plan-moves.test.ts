import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Mount, Volume } from '../../../api/engine/engine-json.ts'
import type { Service, ServiceSpec, Task, TaskSpec } from '../../../api/engine/swarm-json.ts'
import type { MoveRecord } from '../move-record.ts'
import type { ClusterState, EngineState, Survey } from '../survey.ts'
import { pinsInShoal } from './data-placement.ts'
import { pins } from './placement.ts'
import { planCluster } from './plan-cluster.ts'
import { planFinish } from './plan-finish.ts'
import { checkDisks, planMoves, type Move } from './plan-moves.ts'
import { planReturn } from './plan-return.ts'
import { constraintsOf, forShoal, parked, publishedPorts, unparked } from './service-specs.ts'

const HOSTS = ['a', 'b', 'c']
const NODES = HOSTS.map(name => ({
  ID: `id-${name}`,
  Description: { Hostname: name },
  Spec: { Role: name === 'a' ? ('worker' as const) : ('manager' as const), Labels: { ssd: name === 'c' ? '1' : '0' } },
  ...(name === 'a' ? {} : { ManagerStatus: { Leader: name === 'c', Addr: '192.0.2.1:2377' } }),
}))
const EMPTY: ClusterState = { nodes: NODES, services: [], tasks: [], networks: [], secrets: [], configs: [] }

function service(name: string, template: TaskSpec = {}, more: ServiceSpec = {}): Service & { Spec: ServiceSpec } {
  const Labels: Record<string, string> = name.includes('_')
    ? { 'com.docker.stack.namespace': name.replace(/_.*/, '') }
    : {}
  return {
    ID: name,
    Spec: { Name: name, Labels, Mode: { Replicated: { Replicas: 1 } }, TaskTemplate: template, ...more },
  }
}
const mounting = (...Mounts: readonly Mount[]): TaskSpec => ({ ContainerSpec: { Mounts } })
const volume = (Source: string): TaskSpec => mounting({ Type: 'volume', Source, Target: '/data' })
const local = (Name: string, Options: Volume['Options'] = null): Volume => ({ Name, Driver: 'local', Options })
const task = (ServiceID: string, host: string): Task => ({
  ...{ ServiceID, NodeID: `id-${host}` },
  ...{ DesiredState: 'running', Status: { State: 'running' } },
})

/** @param engine the state of every dockerd */
function swarm(docker: Partial<ClusterState>, engine: Partial<EngineState> = {}, more: Partial<Survey> = {}): Survey {
  const hosts = HOSTS.map((hostname, at) => {
    const info = { DockerRootDir: '/var/lib/docker', Swarm: { NodeID: `id-${hostname}`, NodeAddr: `10.200.0.${at}` } }
    return { hostname, docker: { info, containers: [], volumes: [], ...engine } }
  })
  return { docker: { ...EMPTY, ...docker }, hosts, records: [], ...more }
}
function only(survey: Survey, ...stacks: readonly string[]): Move {
  const [move, ...others] = planMoves(survey, stacks)
  assert(move !== undefined && others.length === 0)
  return move
}
const RECORD: MoveRecord = {
  ...{ stacks: ['db'], volumes: ['data'], phase: 'adopted', nodes: { db: ['b'] }, config: {} },
  services: [{ id: 'db', name: 'db', replicas: 1, ports: [], running: 1 }],
}
const PARKED_DB = { ID: 'db', Spec: parked(service('db', volume('data')).Spec) }

test('stacks that share a network, a volume or a writable path are one move, also through a third', () => {
  const path = (ReadOnly: boolean): TaskSpec => mounting({ Type: 'bind', Source: '/srv/', ReadOnly })
  const socket = mounting({ Type: 'bind', Source: '/var/run/docker.sock' })
  const on = (Target: string): TaskSpec => ({ Networks: [{ Target }] })
  const survey = swarm({
    networks: [
      { Id: 'n1', Name: 'proxy', Driver: 'overlay' },
      { Id: 'n2', Name: 'host', Driver: 'host' },
    ],
    services: [
      ...[service('a_1', on('n1')), service('z_1', on('n1')), service('z_2', volume('v')), service('b_1', volume('v'))],
      ...[service('c', path(false)), service('d', path(false)), service('e', path(true))],
      ...[service('f', { ...on('n2'), ...socket }), service('g', { ...on('n2'), ...socket })],
    ],
  })
  assert.deepEqual(
    planMoves(survey, []).map(({ stacks }) => stacks.join()),
    ['a,b,z', 'c,d', 'e', 'f', 'g'],
  )
  assert.deepEqual(only(survey, 'a').ties, ['a and z share the network proxy', 'b and z share the volume v'])
  assert.deepEqual(only(survey, 'a').obstacles, ['these stacks move together: add --stack b --stack z'])
  assert.deepEqual(only(survey, 'a', 'b', 'z').obstacles, [])
})

test('a service is pinned to the nodes where it runs, not to those with a stale copy of its volume', () => {
  const pinsOf = (template: TaskSpec, hosts: readonly string[], options: Volume['Options'] = null): unknown => {
    const docker = { services: [service('db', template)], tasks: hosts.map(host => task('db', host)) }
    const [db] = only(swarm(docker, { volumes: [local('data', options)] })).services
    return pins(db?.spec ?? {}, NODES, db?.nodes)
  }
  assert.deepEqual(pinsOf(volume('data'), ['b']), ['node.hostname==b'])
  assert.deepEqual(pinsOf(volume('data'), ['a', 'c']), ['node.hostname!=b'])
  assert.deepEqual(pinsOf({ ...volume('data'), Placement: { Constraints: ['node.labels.ssd == 1'] } }, ['c']), [])
  assert.deepEqual(pinsOf(volume('data'), ['b'], { type: 'nfs', device: ':/export' }), [])
  assert.deepEqual(pinsOf({}, ['b']), [])
})

test('a service gets no constraint in Shoal where sticky volumes keep it with its data', () => {
  const pinsOf = (db: Service, options: Volume['Options'] = null): readonly string[] => {
    const { services } = only(
      swarm({ services: [db], tasks: [task('db', 'b')] }, { volumes: [local('data', options)] }),
    )
    return services.flatMap(each => pinsInShoal(each, services, NODES))
  }
  assert.deepEqual(pinsOf(service('db', volume('data'))), [])
  for (const pinned of [
    pinsOf(service('db', volume('data'), { Mode: { Replicated: { Replicas: 2 } } })),
    pinsOf(service('db', volume('data'), { Labels: { 'shoal.volume.follow': 'never' } })),
    pinsOf(service('db', volume('data')), { type: 'ext4', device: '/dev/sdb' }),
    pinsOf(service('db', mounting({ Type: 'volume', Source: 'data' }, { Type: 'bind', Source: '/srv' }))),
  ])
    assert.deepEqual(pinned, ['node.hostname==b'])
})

test('a service that has ended for good gets no replicas; a global one stays in Docker like a job', () => {
  const plan = (Condition: 'none' | 'on-failure' | 'any', State: 'complete' | 'failed', more: ServiceSpec = {}) => {
    const services = [service('seed', { RestartPolicy: { Condition } }, more)]
    const tasks = [{ ...task('seed', 'a'), Status: { State } }]
    return planMoves(swarm({ services, tasks }), []).flatMap(move => move.services.map(({ replicas }) => replicas))
  }
  assert.deepEqual([plan('none', 'complete'), plan('none', 'failed'), plan('on-failure', 'complete')], [[0], [0], [0]])
  assert.deepEqual([plan('any', 'complete'), plan('on-failure', 'failed')], [[1], [1]])
  assert.deepEqual(plan('none', 'complete', { Mode: { Global: {} } }), [])
})

test('templates in the names of volumes are resolved, unless the name could differ in Shoal', () => {
  const plan = (name: string, ...hosts: readonly string[]): Move =>
    only(
      swarm(
        { services: [service('db', volume(name))], tasks: hosts.map(host => task('db', host)) },
        { volumes: ['db.1', 'db.2', 'dbx1'].map(each => local(each)) },
      ),
    )
  const slots = '{{.Service.Name}}.{{ .Task.Slot }}'
  assert.deepEqual([plan(slots, 'a').volumes, plan(slots, 'a').obstacles], [['db.1', 'db.2'], []])
  assert.match(plan(slots, 'a', 'b').obstacles.join(), /slots cannot be pinned/)
  assert.match(plan('{{.Task.ID}}', 'a').obstacles.join(), /names a volume by \{\{.Task.ID\}\}/)
})

test('each thing that cannot move is an obstacle with a remedy', () => {
  const db = service('db', volume('data'))
  const cases: readonly (readonly [Survey, RegExp])[] = [
    [swarm({ services: [service('db', { LogDriver: { Name: 'awslogs' } })] }), /use fluentd/],
    [swarm({ services: [service('db', mounting({ Type: 'cluster', Source: 'csi' }))] }), /use a local or NFS/],
    [swarm({ services: [{ ...db, UpdateStatus: { State: 'updating' } }] }), /wait for the update/],
    [swarm({ services: [db] }, { volumes: [{ Name: 'data', Driver: 'rexray' }] }), /plugin rexray/],
    [swarm({ services: [db] }, { containers: [{ Names: ['/cron'], Mounts: [{ Name: 'data' }] }] }), /cron on a uses/],
    [swarm({ services: [db] }, {}, { shoal: { ...EMPTY, services: [db] } }), /exists in Shoal too/],
    [
      swarm({
        services: [service('db', { Networks: [{ Target: 'n' }] })],
        networks: [{ Id: 'n', Name: 'lan', Driver: 'macvlan' }],
      }),
      /create it in Shoal first/,
    ],
    [
      swarm({
        services: [service('db', { Placement: { Constraints: ['engine.labels.zone==1'] } })],
        nodes: [{ Description: { Hostname: 'a', Engine: { Labels: { zone: '1' } } } }],
      }),
      /engine label zone/,
    ],
    [swarm({ services: [PARKED_DB, service('late', volume('data'))] }, {}, { records: [RECORD] }), /moved with db/],
  ]
  for (const [survey, obstacle] of cases) assert.match(planMoves(survey, []).at(-1)?.obstacles.join() ?? '', obstacle)
})

test('the copies of all moves together must fit on the disk', () => {
  const moves = planMoves(swarm({ services: ['x', 'y', 'z'].map(name => service(name, volume(name))) }), [])
  const volumes = new Map(Object.entries({ x: 600, y: 600, z: 'elsewhere' as const }))
  assert.deepEqual(
    checkDisks(moves, new Map([['a', { freeBytes: 1000, volumes }]])).map(({ obstacles }) => obstacles.join()),
    [
      '',
      'copies of the volumes need 600B on a, which has 400B: make room',
      'volume z on a is a link or a mount point: use a bind mount of its data',
    ],
  )
})

test('parking is undone exactly, and ports that the swarm chose keep their numbers', () => {
  const wanted = [
    { Protocol: 'tcp', TargetPort: 80 },
    { Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080 },
  ]
  const { Spec } = service('web', { Placement: { Constraints: ['node.role==worker'] } })
  const Ports = [8080, 30000].map(PublishedPort => ({ Protocol: 'tcp', TargetPort: 80, PublishedPort }))
  const ports = publishedPorts({ Spec: { ...Spec, EndpointSpec: { Ports: wanted } }, Endpoint: { Ports } })
  assert.deepEqual(ports, [...Ports].reverse())
  const spec = { ...Spec, EndpointSpec: { Mode: 'vip', Ports: ports } }
  assert.deepEqual([parked(spec).Mode, parked(spec).EndpointSpec?.Ports], [{ Replicated: { Replicas: 0 } }, []])
  assert.deepEqual(unparked(parked(spec), { id: '', name: '', replicas: 1, ports, running: 1 }), spec)
})

test("a spec for Shoal has none of Docker's ids, and not its socket", () => {
  const template = {
    Placement: { Constraints: ['node.id != id-b'] },
    ContainerSpec: {
      Mounts: [{ Type: 'bind' as const, Source: '/var/run/docker.sock' }],
      Secrets: [{ SecretID: 'old', SecretName: 'key' }],
    },
  }
  const spec = forShoal(service('web', template, { Networks: [{ Target: 'n1', Aliases: ['www'] }] }).Spec, {
    docker: { ...EMPTY, networks: [{ Id: 'n1', Name: 'front' }] },
    shoal: { ...EMPTY, secrets: [{ ID: 'new', Spec: { Name: 'key' } }] },
    ...{ image: 'app:1', shoalSocket: '/run/shoal.sock' },
  })
  assert.deepEqual(constraintsOf(spec), ['node.hostname!=b'])
  assert.deepEqual(spec.TaskTemplate?.Networks, [{ Target: 'front', Aliases: ['www'] }])
  assert.equal(spec.TaskTemplate.ContainerSpec?.Secrets?.[0]?.SecretID, 'new')
  assert.equal(spec.TaskTemplate.ContainerSpec.Mounts?.[0]?.Source, '/run/shoal.sock')
})

test("Shoal's cluster begins at Docker's leader, and avoids Docker's ports and addresses", () => {
  const survey = swarm({ networks: [{ IPAM: { Config: [{ Subnet: '10.201.3.0/24' }, { Subnet: 'fd00::/64' }] } }] })
  const { nodes, ...settings } = planCluster(survey, {})
  assert.equal(nodes.map(({ hostname, role }) => `${hostname} ${role}`).join(), 'c manager,b manager,a worker')
  assert.deepEqual(settings, { swarmPort: 2378, dataPathPort: 4790, addressPools: ['10.202.0.0/16'] })
  assert.throws(() => planCluster(survey, { swarmPort: 2377 }), /give --swarm-port another one/)
  assert.throws(() => planCluster(survey, { dataPathPort: 4789 }), /give --data-path-port another one/)
})

test('a stack does not return without its Docker services, or while a new service uses its volume', () => {
  const obstacles = (services: readonly Service[], inShoal: readonly Service[]): string => {
    const survey = swarm({ services }, {}, { records: [RECORD], shoal: { ...EMPTY, services: inShoal } })
    return planReturn(only(survey), { ...survey, hosts: [] }).obstacles.join()
  }
  assert.equal(obstacles([PARKED_DB], [service('db', volume('data'))]), '')
  assert.match(obstacles([], []), /db was removed from Docker/)
  assert.match(obstacles([PARKED_DB], [service('backup', volume('data'))]), /backup was added in Shoal/)
})

test('finishing lists jobs as lost and unused volumes as kept, and needs the services to run in Shoal', () => {
  const job = service('migrate', {}, { Mode: { ReplicatedJob: {} } })
  const plan = (tasks: readonly Task[]): ReturnType<typeof planFinish> =>
    planFinish(
      swarm(
        { services: [PARKED_DB, job] },
        { volumes: [local('data'), local('old')] },
        { records: [RECORD], shoal: { ...EMPTY, services: [service('db')], tasks } },
      ),
    )
  const { obstacles, lost, kept } = plan([task('db', 'b')])
  assert.deepEqual([obstacles, lost], [[], ['job migrate']])
  assert.equal(kept[0], '/var/lib/docker on a, with the only copy of the volumes old')
  assert.match(plan([]).obstacles.join(), /db has no running task in Shoal/)
})

test("a service that binds a volume's folder moves with the volume", () => {
  const reader = mounting({ Type: 'bind', Source: '/var/lib/docker/volumes/data/_data/dumps', ReadOnly: true })
  const move = only(swarm({ services: [service('backup', reader), service('db', volume('data'))] }))
  assert.deepEqual(move.stacks, ['backup', 'db'])
})
