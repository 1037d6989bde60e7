/** `npm run bench -- troubles [nodes] [services] [tasks of each]`: the time of the leader's look for troubles. */
import type { Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import type { StoreCommit } from '../../manager/store/object-store.ts'
import { createTestStore } from '../../manager/store/test-store.ts'
import { NO_INVENTORIES } from '../../manager/store/volume-inventories.ts'
import { NodeReportCache } from '../../manager/troubles/node-report-cache.ts'
import { TroubleDetector } from '../../manager/troubles/trouble-detector.ts'
import { TroubleTracker } from '../../manager/troubles/trouble-tracker.ts'

const [nodes = 1_000, services = 1_000, replicas = 100] = process.argv.slice(2).map(Number)
const ROUNDS = 21
const times = <T>(length: number, item: (at: number) => T): T[] => Array.from({ length }, (_, at) => item(at))

const objects: Draft<StoreObject>[] = [
  { cluster: { id: 'c', spec: { annotations: { name: 'default', labels: { 'shoal.http.ingress': 'true' } } } } },
  ...times(nodes, at => ({ node: { id: `n${at}`, status: { state: at % 100 === 0 ? 'down' : 'ready' } } }) as const),
  ...times(services, at => {
    const annotations = { name: `s${at}`, labels: { 'shoal.http': `s${at}.test`, 'shoal.http.port': '80' } }
    return { service: { id: `s${at}`, spec: { annotations, replicated: { replicas } } } }
  }),
  ...times(services * replicas, at => {
    const place = { serviceId: `s${Math.floor(at / replicas)}`, slot: 1 + (at % replicas), nodeId: `n${at % nodes}` }
    return { task: { id: `t${at}`, ...place, desiredState: 'running', status: { state: 'running' } } } as const
  }),
]
const view = (await createTestStore({ objects })).store.view()
const clock = new FakeClock()
const [finder, reports, tracker] = [
  new TroubleDetector(managerFeatures()),
  new NodeReportCache(clock),
  new TroubleTracker([], 0),
]

function measure(what: string, changes: StoreCommit['changes']): void {
  const all = times(ROUNDS, round => {
    const [beganMs, nowMs] = [performance.now(), clock.nowMs() + round * 5_000]
    finder.follow({ view, changes })
    while (!finder.catchUp(view, nowMs)) continue
    tracker.update(finder.find({ view, nowMs, open: tracker.open }, [], reports, NO_INVENTORIES), nowMs)
    finder.count(view, [], '')
    return performance.now() - beganMs
  })
  console.log(`${what}: ${all.sort((a, b) => a - b)[ROUNDS >> 1]?.toFixed(1)} ms`)
}

console.log(`${nodes} nodes, a hundredth of them down; ${services * replicas} tasks of ${services} services`)
measure('the first look of a leader', 'all')
const changed = view.list('service').slice(0, 10)
measure(
  'a look after changes of ten services',
  changed.map(object => ({ kind: 'service', action: 'update', object })),
)
