import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Registry } from 'prom-client'
import { make } from '../../api/codec/codec.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { ClusterMetrics, type ClusterSources } from './cluster-metrics.ts'
import { NodeMetrics } from './node-metrics.ts'

async function seriesOf(registry: Registry): Promise<readonly string[]> {
  return (await registry.metrics()).split('\n').filter(line => line.startsWith('shoal_'))
}

test('the leader reports services, nodes, networks and volumes, and nothing once it has stepped down', async () => {
  const task = (state: 'running' | 'failed', address: string) =>
    make('Task', {
      serviceId: 's',
      nodeId: 'n',
      status: { state, appliedAtMs: 3_000 },
      spec: { resources: { reservations: { memoryBytes: 100 } } },
      networks: [{ networkId: 'w', addresses: [address] }],
    })
  const ipam = { configs: [{ subnet: '10.0.0.0/29', gateway: '10.0.0.1' }] }
  const objects = {
    task: [task('running', '10.0.0.2/29'), task('failed', '10.0.0.3/29'), task('failed', '10.0.0.4/29')],
    node: [make('Node', { id: 'n', description: { hostname: 'a' }, status: { state: 'down' } })],
    network: [make('Network', { id: 'w', spec: { annotations: { name: 'back' } }, state: { ipam } })],
    secret: [
      make('Secret', { spec: { annotations: { name: 'tls' } }, certificate: { notAfterMs: 9_000, failures: 2 } }),
    ],
    volume: [
      make('Volume', {
        nodeId: 'n',
        hostname: 'a',
        spec: { annotations: { name: 'db', labels: { 'shoal.volume.copies': '2', 'shoal.volume.backup': 's3' } } },
        copies: [{ atMs: 5_000 }, { atMs: 7_000 }],
      }),
    ],
  }
  const [registry, clock] = [new Registry(), new FakeClock()]
  let [isLeader, reads] = [true, 0]
  const control = {
    list: async (kind: keyof typeof objects) => objects[kind],
    listWithStatuses: async () => ({
      services: [make('Service', { id: 's', spec: { annotations: { name: 'web' } } })],
      statuses: [make('ServiceStatus', { serviceId: 's', runningTasks: ++reads, desiredTasks: 2 })],
    }),
  } as ClusterSources['control']
  const metrics = new ClusterMetrics(registry, { control, clock, isLeader: async () => isLeader })
  await Promise.all([metrics.refresh(), metrics.refresh()])
  const series = await seriesOf(registry)
  for (const line of [
    'shoal_service_tasks_desired{service="web",stack=""} 2',
    'shoal_service_tasks_running{service="web",stack=""} 1',
    'shoal_service_tasks{service="web",stack="",state="failed"} 2',
    'shoal_service_failure_timestamp_seconds{service="web",stack=""} 3',
    'shoal_node_disk_state{node="a",node_id="n",state="ok"} 1',
    'shoal_volume_backup_failures{volume="db",node="a"} 0',
    'shoal_certificate_expiry_timestamp_seconds{secret="tls"} 9',
    'shoal_certificate_order_failures{secret="tls"} 2',
    'shoal_node_ready{node="a",node_id="n"} 0',
    'shoal_node_reserved_memory_bytes{node="a",node_id="n"} 100',
    'shoal_network_addresses_used{network="back",subnet="10.0.0.0/29"} 4',
    'shoal_network_addresses_free{network="back",subnet="10.0.0.0/29"} 4',
    'shoal_volume_state{volume="db",node="a",state="away"} 1',
    'shoal_volume_copy_timestamp_seconds{volume="db",node="a"} 7',
    'shoal_volume_backup_timestamp_seconds{volume="db",node="a"} 0',
  ])
    assert.ok(series.includes(line), `${line} in\n${series.join('\n')}`)
  isLeader = false
  await clock.advance(2_000)
  await metrics.refresh()
  assert.deepEqual(await seriesOf(registry), [])
})

test('a worker reports its tasks by slot and not by id, and nothing of consensus', async () => {
  const registry = new Registry()
  const ids = ['old', 'new']
  await new NodeMetrics(registry, {
    managerStatus: async () => undefined,
    load: () => make('NodeLoad', { tasks: ids.map(taskId => ({ taskId, microCpus: 250_000, memoryBytes: 5 })) }),
    taskDisks: () => [
      { mountPoint: '/ext4', bytes: { total: 1000, free: 10 }, inodes: { total: 50, free: 5 } },
      { mountPoint: '/btrfs', bytes: { total: 2000, free: 20 }, inodes: { total: 0, free: 0 } },
    ],
    taskLabels: () =>
      ids.map(id => ({
        'com.docker.swarm.task.id': id,
        'com.docker.swarm.task.name': `web.3.${id}`,
        'com.docker.swarm.service.name': 'web',
      })),
  }).refresh()
  assert.deepEqual(
    (await seriesOf(registry)).filter(line => !line.startsWith('shoal_host_')),
    [
      'shoal_task_disk_size_bytes{mountpoint="/ext4"} 1000',
      'shoal_task_disk_size_bytes{mountpoint="/btrfs"} 2000',
      'shoal_task_disk_free_bytes{mountpoint="/ext4"} 10',
      'shoal_task_disk_free_bytes{mountpoint="/btrfs"} 20',
      'shoal_task_disk_inodes{mountpoint="/ext4"} 50',
      'shoal_task_disk_free_inodes{mountpoint="/ext4"} 5',
      'shoal_task_cpu_cores{service="web",slot="3"} 0.5',
      'shoal_task_memory_bytes{service="web",slot="3"} 10',
    ],
  )
})
