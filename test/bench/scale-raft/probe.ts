import { readFileSync, writeFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { getHeapStatistics } from 'node:v8'
import type { LeaderService, ManagerParts } from '../../../manager/feature/feature.ts'
import { Manager } from '../../../manager/manager.ts'
import { followStore } from '../../../manager/store/follow-store.ts'
import type { StoreCommit } from '../../../manager/store/object-store.ts'
import { make } from '../../../src/api/codec/codec.ts'
import type { Node, Task } from '../../../src/api/generated/objects.ts'
import { memoize } from '../../../src/base/memoize.ts'
import { unaryHandler, type RpcHandler, type RpcServer } from '../../../src/base/rpc.ts'
import { PROBE_RPC } from './probe-methods.ts'
import { serveTrunks, type Handlers } from './trunk.ts'

const countReady = memoize((nodes: readonly Node[]) => nodes.filter(({ status }) => status?.state === 'ready').length)

/** Makes the manager of this process serve trunks beside its Unix socket, with its handlers and PROBE_RPC. */
export function installProbe(): void {
  const start = Manager.start.bind(Manager)
  Manager.start = async options => {
    const handlers: Handlers = new Map()
    const add: RpcServer['handle'] = (method, handler) => {
      handlers.set(method.path, [method, handler as RpcHandler<unknown, unknown>])
    }
    const handle = options.server.handle.bind(options.server)
    options.server.handle = (method, handler) => {
      add(method, handler)
      handle(method, handler)
    }
    const attend = (parts: ManagerParts): LeaderService => ({
      start: () => answerProbes(parts, () => manager, add),
      [Symbol.asyncDispose]: async () => {},
    })
    const manager: Manager = await start({
      ...options,
      features: [...options.features, { name: 'probe', runOnEveryManager: attend }],
    })
    serveTrunks(`${options.localAddress.slice('unix:'.length)}.trunk`, options.clusterId, handlers)
    return manager
  }
}

function answerProbes(parts: ManagerParts, manager: () => Manager, add: RpcServer['handle']): void {
  const { store } = parts
  const counts = { tasks: 0, running: 0, downs: 0, snapshots: -1 }
  const runs = (task: Task | undefined): number =>
    Number(task?.status?.state === 'running' && task.desiredState === 'running')
  const count = ({ view, changes }: StoreCommit): void => {
    if (changes === 'all') {
      counts.snapshots++
      counts.tasks = view.list('task').length
      counts.running = view.list('task').filter(runs).length
      return
    }
    for (const { kind, action, object, old } of changes) {
      if (
        kind === 'node' &&
        object.role === 'worker' &&
        object.status?.state === 'down' &&
        old?.status?.state !== 'down'
      )
        counts.downs++
      if (kind !== 'task') continue
      counts.tasks += Number(action === 'create') - Number(action === 'remove')
      counts.running += (action === 'remove' ? 0 : runs(object)) - runs(old)
    }
  }
  void followStore(parts, count, new AbortController().signal)
  const takeStall = watchStalls(() => performance.now())
  const takeCpuStall = watchStalls(threadCpuMs)
  add(
    PROBE_RPC.look,
    unaryHandler(async () => {
      const { leader: isLeader, term } = manager().status()
      const readyNodes = countReady(store.view().list('node'))
      const stalls = { stallMs: takeStall(), stallCpuMs: takeCpuStall() }
      return { ...counts, isLeader, term, readyNodes, ...stalls, heapBytes: getHeapStatistics().used_heap_size }
    }),
  )
  add(
    PROBE_RPC.addNodes,
    unaryHandler(ids =>
      store.update(tx => {
        for (const id of ids) tx.create('node', make('Node', { id, spec: { availability: 'active' }, role: 'worker' }))
        return null
      }),
    ),
  )
  add(
    PROBE_RPC.runs,
    unaryHandler(async id => store.view().tasksOfService(id).some(runs)),
  )
  add(PROBE_RPC.profile, unaryHandler(createProfiler()))
}

function createProfiler(): (path: string | null) => Promise<null> {
  const session = new Session()
  return async path => {
    if (path === null) {
      session.connect()
      await session.post('Profiler.enable')
      await session.post('Profiler.setSamplingInterval', { interval: 5_000 })
      await session.post('Profiler.start')
    } else {
      writeFileSync(path, JSON.stringify((await session.post('Profiler.stop')).profile))
      session.disconnect()
    }
    return null
  }
}

/** Unlike the wall clock, this leaves out the wait for a core, which the other processes of the benchmark cause. */
function threadCpuMs(): number {
  return Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8')) / 1e6
}

/** @returns takes the longest time between two runs of a frequent timer since its last call */
function watchStalls(nowMs: () => number): () => number {
  const intervalMs = 20
  let [lastMs, longestMs] = [nowMs(), 0]
  setInterval(() => {
    const atMs = nowMs()
    longestMs = Math.max(longestMs, atMs - lastMs)
    lastMs = atMs
  }, intervalMs)
  return () => {
    const takenMs = longestMs
    longestMs = 0
    return takenMs
  }
}
