import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { DaemonMetrics } from './daemon-metrics.ts'
import { MetricsServer } from './metrics-server.ts'

test("the metrics have dockerd's names, and Prometheus can read them", async () => {
  let events = 3
  const metrics = new DaemonMetrics({
    states: async () => ({ running: 2, paused: 0, stopped: 1 }),
    cpuCount: 4,
    memoryBytes: 1024,
    eventCount: () => events,
    eventSubscribers: () => 1,
    info: {
      architecture: 'x86_64',
      commit: '',
      daemon_id: 'id',
      graphdriver: 'overlay2',
      kernel: 'k',
      os: 'o',
      os_type: 'linux',
      os_version: '1',
      version: '2',
    },
  })
  class Containers {
    readonly #made: string[] = []
    async create(name: string): Promise<number> {
      return this.#made.push(name)
    }
    count(): number {
      return this.#made.length
    }
  }
  const containers = metrics.timedContainers(new Containers())
  assert.equal(await containers.create('a'), 1)
  assert.equal(containers.count(), 1)
  metrics.healthCheck(true)
  metrics.healthCheck(false)
  await using server = await MetricsServer.listen('127.0.0.1:0', metrics, new MemoryLogger())
  metrics.addSwarm({
    member: () => ({ nodeId: 'n1', clusterId: 'c1', isManager: true }),
    manager: async () => ({
      status: { leader: true },
      counts: [
        { kind: 'node', state: 'ready', count: 3 },
        { kind: 'task', state: 'running', count: 7 },
        { kind: 'service', state: '', count: 2 },
        { kind: 'stack', state: '', count: 1 },
      ],
    }),
  })
  metrics.addHttp(async () => ({
    connections: 5,
    services: new Map([['web', { responses: new Map([['2xx', 9]]), receivedBytes: 10, sentBytes: 11 }]]),
  }))
  const read = async (): Promise<string> => (await fetch(`http://127.0.0.1:${server.port}/metrics`)).text()
  const text = await read()
  for (const line of [
    'engine_daemon_container_states_containers{state="running"} 2',
    'engine_daemon_engine_cpus_cpus 4',
    'shoal_http_connections 5',
    'shoal_http_responses_total{service="web",code="2xx"} 9',
    'shoal_http_sent_bytes_total{service="web"} 11',
    'engine_daemon_engine_memory_bytes 1024',
    'engine_daemon_events_total 3',
    'swarm_node_info{swarm_id="c1",node_id="n1"} 1',
    'swarm_node_manager 1',
    'swarm_manager_leader 1',
    'swarm_manager_nodes{state="ready"} 3',
    'swarm_manager_nodes{state="down"} 0',
    'swarm_manager_tasks_total{state="running"} 7',
    'swarm_manager_services_total 2',
    'swarm_manager_secrets_total 0',
    'engine_daemon_events_subscribers_total 1',
    'engine_daemon_container_actions_seconds_count{action="create"} 1',
    'engine_daemon_health_checks_total 2',
    'engine_daemon_health_checks_failed_total 1',
  ])
    assert.ok(text.includes(`${line}\n`), line)
  assert.match(text, /engine_daemon_engine_info\{.*daemon_id="id".*\} 1/)
  assert.match(text, /process_resident_memory_bytes \d+/)
  events = 5
  assert.match(await read(), /engine_daemon_events_total 5\n/)
  assert.equal((await fetch(`http://127.0.0.1:${server.port}/other`)).status, 404)
})

test('an invalid or used metrics address is an error', async () => {
  const none = { contentType: 'text/plain', text: async () => '' }
  await assert.rejects(MetricsServer.listen('nowhere', none, new MemoryLogger()), { code: 'bad-listen-address' })
  await using server = await MetricsServer.listen('127.0.0.1:0', none, new MemoryLogger())
  await assert.rejects(MetricsServer.listen(`127.0.0.1:${server.port}`, none, new MemoryLogger()), {
    code: 'address-in-use',
  })
})
