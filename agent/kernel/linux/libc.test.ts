import assert from 'node:assert/strict'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { until } from '../../../test/support/until.ts'
import { loadLibc } from './libc.ts'

test('libc calls beyond the limit wait, as when hundreds of containers stop together', async () => {
  const libc = loadLibc()
  const results = await Promise.all(Array.from({ length: 600 }, () => libc.umount2Async('/no/such/mount', 0)))
  assert.deepEqual([...new Set(results)], [-1])
})

test('a spawned process gets no other open files of this one', async () => {
  const libc = loadLibc()
  const folder = mkdtempSync(join(tmpdir(), 'shoal-spawn-'))
  const fd = openSync('/dev/null', 'r')
  const [F_SETFD, NO_FLAGS] = [2, 0]
  try {
    assert.equal(libc.fcntl(fd, F_SETFD, NO_FLAGS), 0)
    const stderrPath = join(folder, 'open')
    libc.spawn(['/bin/sh', '-c', `readlink /proc/self/fd/${fd} >&2; echo end >&2`], ['PATH=/bin:/usr/bin'], {
      stderrPath,
      fds: [],
    })
    await until(() => readFileSync(stderrPath, 'utf8').includes('end'))
    assert.equal(readFileSync(stderrPath, 'utf8'), 'end\n')
  } finally {
    closeSync(fd)
    rmSync(folder, { recursive: true })
  }
})
