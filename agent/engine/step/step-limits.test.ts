import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { Logger } from '../../../src/base/logger.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { FakeKernel } from '../../kernel/fake-kernel.ts'
import { StepLimits, type StepResources } from './step-limits.ts'

const MIB = 1024 * 1024
const GROUP = '/shoal/builds'

/** A host with 8 GiB, of which 6 are available. */
function setUp(t: TestContext, settings: StepResources = {}) {
  const [kernel, clock] = [new FakeKernel(), new FakeClock()]
  const logger = { warn: () => undefined, error: assert.fail } as unknown as Logger
  const tasks = new TaskGroup(logger)
  t.after(() => tasks[Symbol.asyncDispose]())
  return {
    kernel,
    limits: new StepLimits({ kernel, clock, logger, tasks, cgroup: GROUP, settings: () => settings }),
    read: (file: string) => kernel.cgroups.read(GROUP, 'memory', file),
    write: (cgroup: string, file: string, text: string | number) =>
      kernel.cgroups.write(cgroup, 'memory', file, String(text)),
    pass: async (rounds: number): Promise<void> => {
      for (let round = 0; round < rounds; round++) {
        await setImmediate()
        await clock.advance(500)
        await setImmediate()
      }
    },
  }
}

test('steps share a cgroup whose memory follows what is available, and which goes after the last', async t => {
  const { kernel, limits, read, write, pass } = setUp(t, { reservedMemoryBytes: 1024 * MIB })
  {
    using step = await limits.admit({ CpuShares: 2048 })
    assert.deepEqual(step.hostConfig, { CpuShares: 2048, CgroupParent: GROUP, PidsLimit: 8192, OomScoreAdj: 1000 })
    assert.deepEqual(['memory.max', 'cpu.weight', 'pids.max'].map(read), [String(5120 * MIB), '21', '16384'])
    write(GROUP, 'memory.current', 1500 * MIB)
    write(GROUP, 'memory.stat', `active_file ${200 * MIB}\ninactive_file ${300 * MIB}\n`)
    kernel.host.availableMemoryBytes = () => 1124 * MIB
    await pass(10)
    assert.equal(read('memory.max'), String(1100 * MIB))
    assert.match(step.describeMemory(), /1\.074GiB.*builder\.resources\.memory/)
  }
  await pass(5)
  assert.equal(read('memory.max'), undefined)
})

test('a limit above the cgroup counts as the memory of the host', async t => {
  const { limits, read, write } = setUp(t)
  write('/shoal', 'memory.max', 1000 * MIB)
  write('/shoal', 'memory.current', 300 * MIB)
  using _step = await limits.admit({})
  assert.equal(read('memory.max'), String(572 * MIB))
})

test('a step outside of the cgroup has the limits for itself, and a host without controllers builds', async t => {
  const { kernel, limits, read } = setUp(t, { memoryBytes: 100 * MIB, processes: 7 })
  const alone = { Memory: 100 * MIB, CpuShares: 128, PidsLimit: 7, OomScoreAdj: 1000 }
  assert.deepEqual((await limits.admit({ CgroupParent: '/own' })).hostConfig, { CgroupParent: '/own', ...alone })
  assert.match((await limits.admit({ CgroupParent: '/own', Memory: 50 * MIB })).describeMemory(), /50MiB \(--memory/)
  kernel.cgroups.create = () => assert.fail('read-only')
  assert.deepEqual((await limits.admit({})).hostConfig, alone)
  Object.assign(kernel.cgroups, { create: () => undefined, has: () => false })
  assert.equal((await limits.admit({})).hostConfig.CgroupParent, GROUP)
  assert.equal(read('memory.max'), undefined)
})
