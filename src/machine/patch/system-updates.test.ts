import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readUpdates } from './system-updates.ts'

test('kernels and core libraries need a reboot, whether they are to come or were installed since the boot', () => {
  assert.deepEqual(readUpdates('update=curl\nupdate=curl\nupdate=kernel-headers\nchanged=libc6-dev\nchanged=vim'), {
    packages: ['curl', 'kernel-headers'],
    rebootReason: undefined,
  })
  const reason = (output: string): string | undefined => readUpdates(output).rebootReason
  assert.equal(reason('update=libc6:i386\nchanged=linux-image-6.1.0-9-amd64'), 'libc6, linux-image-6.1.0-9-amd64')
  assert.equal(reason('update=kernel-core\nchanged=glibc'), 'glibc, kernel-core')
  assert.equal(reason('flag=/run/reboot-required'), '/run/reboot-required')
})

test("Amazon Linux's kernels, whose names have a version, need a reboot", () => {
  const { rebootReason } = readUpdates('update=kernel6.12\nchanged=kernel6.18\nupdate=kernel6.12-headers')
  assert.equal(rebootReason, 'kernel6.12, kernel6.18')
})
