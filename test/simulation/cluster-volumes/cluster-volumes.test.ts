import assert from 'node:assert/strict'
import test from 'node:test'
import { removeClusterVolume } from '../../../manager/control/cluster-volume-commands.ts'
import { removeNode } from '../../../manager/control/node-commands.ts'
import type { StoreTx } from '../../../manager/store/object-store.ts'
import { createTestStore } from '../../../manager/store/test-store.ts'
import { make } from '../../../src/api/codec/codec.ts'
import type { VolumeAccess } from '../../../src/api/generated/cluster-volumes.ts'
import type { Node, Task } from '../../../src/api/generated/objects.ts'
import { isTaskDesired, isTerminal, stateOf } from '../../../src/api/swarm/task-state.ts'
import { createId } from '../../../src/base/ids.ts'
import { randomInt } from '../../../src/base/random.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import { VOLUME_ID, World } from './world.ts'

/** CSI_SEEDS=200 runs more. */
const SEEDS = Number(process.env['CSI_SEEDS'] ?? 3)
const FAULTY_SECONDS = 120
const SETTLE_SECONDS_MAX = 180
const NODES = ['a', 'b', 'c']
/** tasks: whether each of the wanted tasks mounts read-only. running: how many of them can run at once. */
const CASES = [
  { scope: 'single', sharing: 'none', tasks: [false, false], running: 1 },
  { scope: 'single', sharing: 'all', tasks: [false, false], running: 2 },
  { scope: 'multi', sharing: 'onewriter', tasks: [false, false, true], running: 2 },
] as const

for (const { scope, sharing, tasks, running } of CASES)
  test(`a volume with ${scope}/${sharing} access keeps its rules under faults, recovers and is deleted`, async () => {
    for (let seed = 1; seed <= SEEDS; seed++) await run(seed, make('VolumeAccess', { scope, sharing }), tasks, running)
  })

/** The real scheduler, reconciler, controller and node logic; the orchestrator and the containers are models. */
async function run(seed: number, access: VolumeAccess, wanted: readonly boolean[], running: number): Promise<void> {
  const [clock, random] = [new FakeClock(), new SeededRandom(seed)]
  const spec = { annotations: { name: 'data' }, driver: { name: 'disks' }, access }
  const { store } = await createTestStore({
    nowMs: () => clock.nowMs(),
    objects: [
      { clustervolume: { id: VOLUME_ID, spec } },
      { node: { id: 'leader', description: { csi: { controllers: [{ name: 'disks:latest' }] } } } },
      ...NODES.map(id => ({
        node: {
          id,
          status: { state: 'ready' as const },
          description: { csi: { nodes: [{ name: 'disks', nodeId: id }] } },
        },
      })),
    ],
  })
  const world = new World({ store, clock, random, logger: new MemoryLogger() }, access)
  let leader = world.lead()
  const daemons = new Map(NODES.map(id => [id, world.runDaemon(id)]))
  const changeNode = (id: string, change: Parameters<typeof make<'Node'>>[1]): Promise<void> =>
    store.update(tx => tx.update('node', make('Node', { ...tx.get('node', id), ...change })))
  const mend = async (id: string): Promise<void> => {
    world.cut.delete(id)
    await changeNode(id, { status: { state: 'ready' }, spec: { availability: 'active' } })
  }
  const withTask = (change: (tx: StoreTx, task: Task) => void) => (id: string) =>
    store.update(tx =>
      tx
        .tasksOfNode(id)
        .filter(isTaskDesired)
        .slice(0, 1)
        .forEach(task => change(tx, task)),
    )
  const faults: readonly ((nodeId: string) => Promise<void>)[] = [
    mend,
    mend,
    mend,
    id => changeNode(id, { spec: { availability: 'drain' } }),
    async id => {
      world.cut.add(id)
      await changeNode(id, { status: { state: 'down' } })
    },
    // The managers end tasks whose containers still run.
    withTask((tx, task) => tx.update('task', { ...task, status: make('TaskStatus', { state: 'rejected' }) })),
    withTask((tx, task) => tx.remove('task', task.id)),
    async () => {
      await leader[Symbol.asyncDispose]()
      leader = world.lead()
    },
    async id => {
      await daemons.get(id)?.[Symbol.asyncDispose]()
      daemons.set(id, world.runDaemon(id))
    },
  ]
  const second = async (tasks: readonly boolean[]): Promise<void> => {
    await store.update(tx => orchestrate(tx, tasks, () => createId(random)))
    await clock.advance(1000)
    assert.deepEqual(world.violations, [], `seed ${seed}`)
  }
  const settle = async (tasks: readonly boolean[], isDone: () => boolean): Promise<void> => {
    for (let seconds = 0; seconds === 0 || !isDone(); seconds++) {
      assert.ok(seconds < SETTLE_SECONDS_MAX, `seed ${seed}: ${JSON.stringify(store.view().list('clustervolume'))}`)
      await second(tasks)
    }
  }
  const isServing = (): boolean =>
    world.containers.size === running &&
    [...world.containers.keys()].every(id => store.view().get('task', id)?.desiredState === 'running')

  await settle(wanted, isServing)
  for (let seconds = 0; seconds < FAULTY_SECONDS; seconds++) {
    if (random.next() < 0.6)
      await faults[randomInt(random, faults.length)]?.(NODES[randomInt(random, NODES.length)] ?? '')
    await second(wanted)
  }
  world.isFaulty = false
  for (const id of NODES) await mend(id)
  await settle(wanted, isServing)

  const dead = [...world.containers.values()][0]?.nodeId ?? ''
  await daemons.get(dead)?.[Symbol.asyncDispose]()
  for (const { id } of world.on(dead)) world.containers.delete(id)
  world.mounted.delete(dead)
  const membership = { isMember: () => false, canRemove: () => true }
  await store.update(tx => removeNode(tx, { ref: dead, force: true, nowMs: clock.nowMs() }, membership))
  await settle(wanted, isServing)

  await second([])
  await store.update(tx => removeClusterVolume(tx, 'data', false))
  await settle([], () => store.view().list('clustervolume').length === 0)
  assert.deepEqual([world.exists, world.mounted.size, world.containers.size], [false, 0, 0], `seed ${seed}`)
  for (const part of [leader, ...daemons.values()]) await part[Symbol.asyncDispose]()
}

/** Gives up tasks that have ended or lost their node, and keeps one desired task for each entry of `wanted`. */
function orchestrate(tx: StoreTx, wanted: readonly boolean[], newId: () => string): void {
  const isLost = (node: Node | undefined): boolean =>
    node?.status?.state !== 'ready' || node.spec?.availability === 'drain'
  for (const task of tx.list('task').filter(isTaskDesired))
    if (wanted.length === 0 || isTerminal(stateOf(task)) || (task.nodeId !== '' && isLost(tx.get('node', task.nodeId))))
      tx.update('task', { ...task, desiredState: 'shutdown' })
  for (const [at, readOnly] of wanted.entries()) {
    const serviceId = `service${at}`
    if (tx.tasksOfService(serviceId).some(isTaskDesired)) continue
    const spec = { container: { mounts: [{ type: 'cluster' as const, source: 'data', target: '/data', readOnly }] } }
    tx.create(
      'task',
      make('Task', { id: newId(), serviceId, slot: 1, spec, desiredState: 'running', status: { state: 'pending' } }),
    )
  }
}
