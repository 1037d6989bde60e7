import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadZstd } from './zstd.ts'

const FRAMES = 2000
const TEXT = Buffer.from('a line of a log\n'.repeat(1000))

// Matters with the packages' Node.js, which has a Zstandard of its own; long/installation/package-deb runs it there.
test('frames decompress to their bytes, and leave no native memory behind', async () => {
  const zstd = loadZstd()
  const into = Buffer.alloc(TEXT.length)
  const nativeBytes = (): number => {
    const { rss, heapTotal, external } = process.memoryUsage()
    return rss - heapTotal - external
  }
  const before = nativeBytes()
  for (let count = 0; count < FRAMES; count++) assert.ok(await zstd.decompress(await zstd.compress(TEXT), into))
  assert.deepEqual(into, TEXT)
  const grownMib = (nativeBytes() - before) / 2 ** 20
  assert.ok(grownMib < 50, `it has grown by ${grownMib} MiB`)
})
