import assert from 'node:assert/strict'
import test from 'node:test'
import type { ContainerUsage } from '../../../agent/engine/container/cgroup-usage.ts'
import type { ContainerKill } from '../../../agent/engine/container/run/memory-kills.ts'
import type { ResourceStep } from '../../api/swarm/load/resource-step.ts'
import { ShortageWatch } from './shortage-watch.ts'
import { SERVICE_ID_LABEL, StepMeter, TASK_ID_LABEL } from './step-meter.ts'

const STEP_US = 10_000_000

function usage(id: string, more: Partial<ContainerUsage> = {}): ContainerUsage {
  const cpu = { cpuUs: 0, periods: 0, throttledPeriods: 0, throttledUs: 0, waitingUs: 0 }
  const memory = { memoryBytes: 0, heldBytes: 100, cacheBytes: 0, highWaterBytes: 100, refaults: 0 }
  return { id, name: id, labels: { [TASK_ID_LABEL]: id, [SERVICE_ID_LABEL]: id }, ...cpu, ...memory, ...more }
}

function kill(id: string, cause: ContainerKill['cause']): ContainerKill {
  return { containerId: id, labels: usage(id).labels, atMs: 0, cause, limitBytes: 800, peakBytes: 300 }
}

function watching(usages: readonly ContainerUsage[] = []) {
  const send = { kill: (_: ContainerKill): void => undefined, step: (_: ResourceStep): void => undefined }
  const keep = (listeners: Partial<typeof send>): Disposable => {
    Object.assign(send, listeners)
    return { [Symbol.dispose]: () => undefined }
  }
  const watch = new ShortageWatch({
    engine: { usages: () => usages, memoryKills: { run: async () => undefined, subscribe: kill => keep({ kill }) } },
    resources: { subscribe: step => keep({ step }) },
    clock: { nowMs: () => 0 },
  })
  /** Steps of a host with one CPU, in each of which the containers use as much. */
  const steps = (count: number, hostCpuUs: number, ...used: readonly ContainerUsage[]): void => {
    const { tasks, largestUsers } = new StepMeter().measure(used, STEP_US)
    const host = { cpuCount: 1, cpuUs: hostCpuUs, memoryBytes: 0, memoryTotalBytes: 0, largestUsers }
    for (let at = 0; at < count; at++) send.step({ atMs: 0, durationMs: STEP_US / 1000, host, tasks })
  }
  return { watch, send, steps }
}

test('a peak between two samples counts, but not one of the page cache', () => {
  const meter = new StepMeter()
  const peak = (more: Partial<ContainerUsage>) => meter.measure([usage('a', more)], STEP_US).tasks[0]?.memoryPeakBytes
  meter.begin([usage('a')])
  assert.equal(peak({ highWaterBytes: 500 }), 500)
  assert.equal(peak({ highWaterBytes: 500 }), 100)
  assert.equal(peak({ highWaterBytes: 900, cacheBytes: 800 }), 100)
})

test('a step has the kills of running and ended tasks once, and no waiting time that was not measured', () => {
  const meter = new StepMeter()
  meter.begin([usage('a', { waitingUs: undefined })])
  for (const each of [kill('a', 'limit'), kill('a', 'limit'), kill('gone', 'host')]) meter.addKill(each)
  const next = (waitingUs: number) =>
    meter
      .measure([usage('a', { waitingUs })], STEP_US)
      .tasks.map(task => [task.taskId, task.limitKills, task.hostKills, task.memoryPeakBytes, task.waitingUs])
  assert.deepEqual(next(70), [
    ['a', 2, 0, 800, undefined],
    ['gone', 0, 1, 300, 0],
  ])
  assert.deepEqual(next(90), [['a', 0, 0, 100, 20]])
})

test('a node reports the last kills of each service, and on a full host the largest other user', () => {
  const { watch, send } = watching([usage('web', { heldBytes: 900 }), usage('db', { heldBytes: 500 }), usage('cache')])
  send.kill(kill('db', 'limit'))
  for (let count = 0; count < 5; count++) send.kill(kill('web', 'host'))
  assert.deepEqual(
    watch.report?.kills.map(({ serviceId, largestUser }) => `${serviceId}:${largestUser}`),
    ['web:db', 'web:db', 'web:db', 'db:'],
  )
})

test('throttling is reported only while it lasts and costs time', () => {
  const { watch, steps } = watching()
  const throttled = (id: string, throttledUs: number) => usage(id, { periods: 100, throttledPeriods: 99, throttledUs })
  const idsAfter = (count: number, ...used: readonly ContainerUsage[]) => {
    steps(count, 0, ...used)
    return watch.report?.throttledServiceIds
  }
  assert.equal(idsAfter(3, throttled('tight', 0.9 * STEP_US)), undefined)
  assert.deepEqual(idsAfter(6, throttled('tight', 0.9 * STEP_US), throttled('near', 1_000)), ['tight'])
  assert.equal(idsAfter(3), undefined)
})

test('busy CPUs are reported only if containers use them or wait for them', () => {
  const { watch, steps } = watching()
  const reportAfter = (...used: readonly ContainerUsage[]) => {
    steps(12, STEP_US, ...used)
    return [watch.report?.isSaturated, watch.report?.busiest]
  }
  assert.deepEqual(reportAfter(usage('idle')), [undefined, undefined])
  assert.deepEqual(reportAfter(usage('web', { waitingUs: STEP_US / 2 })), [true, ''])
  assert.deepEqual(reportAfter(usage('miner', { cpuUs: STEP_US })), [true, 'miner'])
})
