import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { PassThrough } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { KeyedMutex } from '../../../../base/async/keyed-mutex.ts'
import { FakeClock } from '../../../../platform/clock/fake-clock.ts'
import type { VolumeHost } from '../volume-host.ts'
import { freezeWriters } from './freeze-writers.ts'
import test from 'node:test'

test('a copy and a backup of one container take turns, so that neither thaws it under the other', async () => {
  let state = 'THAWED'
  const cgroups = {
    version: 1,
    filePath: () => '',
    read: () => state,
    write: (...args: string[]) => (state = args.at(-1) ?? ''),
  }
  const processes = { spawnMonitor: () => ({ control: new PassThrough() }) }
  const checks: string[] = []
  const suspendHealthChecks = (): Disposable => {
    checks.push(`suspended while ${state}`)
    return { [Symbol.dispose]: () => void checks.push(`resumed while ${state}`) }
  }
  const parts = { kernel: { cgroups, processes }, engine: { cgroupOf: () => 'db', suspendHealthChecks } }
  const host = {
    ...parts,
    runFolder: tmpdir(),
    clock: new FakeClock(),
    freezeLocks: new KeyedMutex(),
  } as unknown as VolumeHost
  const copy = await freezeWriters(host, ['db'], 5_000)
  const backup = freezeWriters(host, ['db'], 5_000)
  await setImmediate()
  assert.deepEqual([copy.end(), (await backup).end(), state], [true, true, 'THAWED'])
  const turn = ['suspended while THAWED', 'resumed while THAWED']
  assert.deepEqual(checks, [...turn, ...turn])
})
