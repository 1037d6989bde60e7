import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { PublishState, ReportVolumeRequest } from '../../src/api/generated/cluster-volumes.ts'
import { createLatch } from '../../src/base/async/latch.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { NodeVolumes } from './node-volumes.ts'

const SIGNAL = new AbortController().signal
const TASK = make('Task', { id: 't', clusterVolumes: { mounts: [{ volumeId: 'v' }] } })

/** A node with the shared volume v. `state` is the leader's; undefined: it has no publication for this node. */
class Fixture {
  state: PublishState | undefined = 'published'
  taskIds = ['t']
  running: readonly string[] = []
  isMounted = false
  readonly reports: Draft<ReportVolumeRequest>[] = []
  readonly clock = new FakeClock()
  readonly volumes = new NodeVolumes({
    clock: this.clock,
    random: new SeededRandom(1),
    logger: new MemoryLogger(),
    runningTasks: async () => this.running,
    leader: {
      poll: async (_known, signal) => {
        await this.clock.sleep(100, signal)
        const { state, taskIds } = this
        const own = { id: 'v', access: { sharing: 'all' as const }, publication: { number: 1, state }, taskIds }
        return make('PollAssignmentsResponse', { assignments: state === undefined ? [] : [own] })
      },
      report: async report => void this.reports.push(report),
    },
    mounter: {
      load: async () => {},
      ids: () => (this.isMounted ? ['v'] : []),
      mount: async () => {
        this.isMounted = true
        return '/v'
      },
      unmount: async () => void (this.isMounted = false),
    },
  })
}

test('a volume is given up only when no container with it is starting or running', async () => {
  const node = new Fixture()
  await using volumes = node.volumes
  const started = createLatch()
  const use = volumes.use(TASK, () => started.opened, SIGNAL)
  await node.clock.advance(1000)
  node.state = 'pending-node-unpublish'
  await node.clock.advance(1000)
  assert.deepEqual([node.isMounted, node.reports.length], [true, 0])
  node.running = ['t']
  started.open()
  await use
  await node.clock.advance(1000)
  assert.deepEqual([node.isMounted, node.reports.length], [true, 0])
  node.running = []
  await node.clock.advance(1000)
  assert.deepEqual([node.isMounted, node.reports[0]], [false, { id: 'v', publication: 1, isUnmounted: true }])
})

test('a task waits for an answer of the leader that names it', async () => {
  const node = new Fixture()
  await using volumes = node.volumes
  node.taskIds = []
  const use = volumes.use(TASK, async () => {}, SIGNAL)
  await node.clock.advance(1000)
  assert.equal(node.isMounted, false)
  node.taskIds = ['t']
  await node.clock.advance(1000)
  await use
  assert.equal(node.isMounted, true)
})

test('a volume that the last daemon mounted is unmounted when the leader no longer knows it', async () => {
  const node = new Fixture()
  await using volumes = node.volumes
  Object.assign(node, { isMounted: true, state: undefined })
  volumes.startPolling()
  await node.clock.advance(1000)
  assert.deepEqual([node.isMounted, node.reports], [false, []])
})
