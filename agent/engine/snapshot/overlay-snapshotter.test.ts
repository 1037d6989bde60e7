import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { FakeKernel } from '../../kernel/fake-kernel.ts'
import { OverlaySnapshotter } from './overlay-snapshotter.ts'

test('a run with other owners than the last one waits until nobody borrows the mount of that', async () => {
  const root = mkdtempSync(join(tmpdir(), 'shoal-snapshots-'))
  try {
    const { mounts } = new FakeKernel()
    const snapshotter = new OverlaySnapshotter(root, mounts)
    await snapshotter.prepare('a')
    const target = await snapshotter.mount('a', [])
    const borrowed = await snapshotter.borrow('a', [])
    await snapshotter.unmount('a')
    let isMounted = false
    const next = snapshotter.mount('a', [], undefined, { isMappedAnew: true }).then(() => (isMounted = true))
    await new Promise(setImmediate)
    assert.equal(isMounted, false)
    assert.deepEqual(mounts.under(root), [target])
    const calls = mounts.overlay.bind(mounts)
    let overlays = 0
    mounts.overlay = mount => {
      overlays++
      calls(mount)
    }
    await borrowed[Symbol.asyncDispose]()
    await next
    assert.equal(overlays, 1)
    assert.deepEqual(mounts.under(root), [target])
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
})
