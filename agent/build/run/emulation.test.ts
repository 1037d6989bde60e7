import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkRunnable, emulatedArchitectures } from './emulation.ts'

test('programs of other processors run where the kernel has an open interpreter for them', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'binfmt-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const register = (name: string, state: string, flags: string): void =>
    writeFileSync(join(folder, name), `${state}\ninterpreter /usr/bin/qemu\nflags: ${flags}\noffset 0\n`)
  register('qemu-aarch64', 'enabled', 'POCF')
  register('qemu-riscv64', 'enabled', 'OC')
  register('qemu-s390x', 'disabled', 'F')
  register('python3.11', 'enabled', 'F')
  assert.deepEqual(await emulatedArchitectures(folder), ['arm64'])
  for (const runnable of ['amd64', '386', 'arm64']) await checkRunnable(runnable, 'amd64', folder)
  await assert.rejects(checkRunnable('riscv64', 'amd64', folder), { code: 'no-emulation' })
  assert.deepEqual(await emulatedArchitectures(join(folder, 'none')), [])
})
