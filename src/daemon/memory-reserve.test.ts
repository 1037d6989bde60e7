import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeKernel } from '../../agent/kernel/fake-kernel.ts'
import { parseDaemonConfig } from './config/daemon-config.ts'
import { MemoryReserve, reservedMemoryBytes } from './memory-reserve.ts'

const MIB = 2 ** 20
const GIB = 2 ** 30

test('the default reserve grows with the host, and leaves a custom parent cgroup alone', () => {
  const config = parseDaemonConfig([])
  const sizes = [0.5, 1, 8, 64].map(gib => Math.floor((reservedMemoryBytes(config, gib * GIB) ?? 0) / MIB))
  assert.deepEqual(sizes, [256, 371, 729, 2048])
  assert.equal(reservedMemoryBytes(parseDaemonConfig(['--cgroup-parent', '/own']), GIB), undefined)
  assert.throws(() => parseDaemonConfig(['--reserved-memory', '512']), /add a unit/)
  assert.throws(() => parseDaemonConfig(['--reserved-memory', '900t']), /less than this host's memory/)
})

test('a lower limit waits until the containers fit, and a higher one applies at once', async () => {
  const kernel = new FakeKernel()
  const config = { cgroupParent: '/p', reservedMemoryBytes: 0 }
  const reserve = new MemoryReserve(kernel, () => config)
  const apply = async (reservedGib: number, usedGib: number): Promise<unknown> => {
    config.reservedMemoryBytes = reservedGib * GIB
    kernel.cgroups.write('/p', 'memory', 'memory.current', String(usedGib * GIB))
    await reserve.apply()
    return [kernel.cgroups.read('/p', 'memory', 'memory.max'), reserve.warnings().length]
  }
  assert.deepEqual(await apply(2, 7), [undefined, 1])
  assert.deepEqual(await apply(2, 5), [String(6 * GIB), 0])
  assert.deepEqual(await apply(2, 6), [String(6 * GIB), 0])
  assert.deepEqual(await apply(1.5, 6), [String(6.5 * GIB), 0])
  assert.deepEqual(await apply(0, 6), ['max', 0])
})
