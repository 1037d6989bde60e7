import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeKernel } from '../../../kernel/fake-kernel.ts'
import { linearWeight } from '../../runtime/cpu-weight.ts'
import { updatedHostConfig } from '../create/container-update.ts'
import { applyLimits, cgroupWrites } from './cgroup-limits.ts'

test('an update writes only changed limits, and memory limits in the order that the kernel accepts', () => {
  const texts = (before: object, after: object, version: 1 | 2): readonly string[] =>
    cgroupWrites(before, after, version).map(({ file, text }) => `${file}=${text}`)
  assert.deepEqual(texts({ Memory: 1 }, { Memory: 1 }, 1), [])
  assert.deepEqual(texts({ Memory: 64, MemorySwap: 128 }, { Memory: 200, MemorySwap: 300 }, 1), [
    'memory.memsw.limit_in_bytes=300',
    'memory.limit_in_bytes=200',
  ])
  assert.deepEqual(texts({ Memory: 200, MemorySwap: 300 }, { Memory: 64, MemorySwap: 128 }, 1), [
    'memory.limit_in_bytes=64',
    'memory.memsw.limit_in_bytes=128',
  ])
  assert.deepEqual(texts({}, { Memory: 64, MemorySwap: 128 }, 1), [
    'memory.limit_in_bytes=64',
    'memory.memsw.limit_in_bytes=128',
  ])
  assert.deepEqual(texts({}, { Memory: 64, MemorySwap: 128 }, 2), ['memory.swap.max=64', 'memory.max=64'])
  assert.deepEqual(texts({}, { NanoCpus: 1.5e9, PidsLimit: 7, CpuShares: 1024 }, 2), [
    'cpu.weight=39',
    'cpu.max=150000 100000',
    'pids.max=7',
  ])
  assert.deepEqual(texts({ PidsLimit: 7 }, { PidsLimit: null, CpuQuota: 5000 }, 1), [
    'cpu.cfs_period_us=100000',
    'cpu.cfs_quota_us=5000',
    'pids.max=max',
  ])
})

test('an update writes changed device limits and lifts removed ones', () => {
  const limits = (Rate: number) => ({ BlkioDeviceReadBps: [{ Path: '/dev/null', Rate }], BlkioWeightDevice: [] })
  const texts = (before: object, after: object, version: 1 | 2): readonly string[] =>
    cgroupWrites(before, after, version).map(({ file, text, undo }) => `${file}: ${text} (${undo})`)
  assert.deepEqual(texts(limits(5), limits(5), 1), [])
  assert.deepEqual(texts(limits(5), limits(7), 1), ['blkio.throttle.read_bps_device: 1:3 7 (1:3 5)'])
  assert.deepEqual(texts(limits(5), {}, 1), ['blkio.throttle.read_bps_device: 1:3 0 (1:3 5)'])
  assert.deepEqual(texts({}, limits(7), 2), ['io.max: 1:3 rbps=7 (1:3 rbps=max)'])
  const weight = { BlkioWeightDevice: [{ Path: '/dev/null', Weight: 1000 }] }
  assert.deepEqual(texts(weight, {}, 2), ['io.weight: 1:3 default (1:3 10000)'])
  assert.deepEqual(updatedHostConfig('c', limits(5), { BlkioDeviceReadBps: null }), limits(5))
  assert.deepEqual(updatedHostConfig('c', limits(5), { BlkioDeviceReadBps: [] }).BlkioDeviceReadBps, [])
})

test('an update that the kernel refuses restores the limits written before', () => {
  const kernel = new FakeKernel()
  kernel.cgroups.write('/c', 'cpu', 'cpu.max', 'max 100000')
  kernel.cgroups.write('/c', 'pids', 'pids.max', 'max')
  const write = kernel.cgroups.write.bind(kernel.cgroups)
  kernel.cgroups.write = (cgroup, controller, file, text) => {
    if (file === 'pids.max') throw new Error('refused')
    write(cgroup, controller, file, text)
  }
  assert.throws(
    () => applyLimits(kernel, { cgroup: '/c', cpuWeight: linearWeight }, {}, { NanoCpus: 1e9, PidsLimit: 7 }),
    /refused/,
  )
  assert.equal(kernel.cgroups.read('/c', 'cpu', 'cpu.max'), 'max 100000')
})

test('a limit that the kernel refuses as a value is an invalid update', () => {
  const kernel = new FakeKernel()
  kernel.cgroups.write('/c', 'memory', 'memory.max', 'max')
  kernel.cgroups.write = () => {
    throw new Error('cannot write', { cause: Object.assign(new Error('EBUSY'), { code: 'EBUSY' }) })
  }
  assert.throws(() => applyLimits(kernel, { cgroup: '/c', cpuWeight: linearWeight }, {}, { Memory: 6 << 20 }), {
    code: 'invalid-update',
    message: /memory\.max/,
  })
})
