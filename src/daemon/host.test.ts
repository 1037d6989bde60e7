import assert from 'node:assert/strict'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { hasCode } from '../base/errors.ts'
import { claimDataRoot } from './host.ts'

test('data in a newer format is refused and left untouched', async () => {
  const dataRoot = await mkdtemp(join(tmpdir(), 'shoal-format-'))
  try {
    await writeFile(join(dataRoot, 'format.json'), '{"format": 2}')
    await assert.rejects(claimDataRoot(dataRoot, dataRoot), (error: unknown) => hasCode(error, 'data-root-newer'))
    assert.deepEqual(await readdir(dataRoot), ['format.json'])
    await writeFile(join(dataRoot, 'format.json'), '{"format": 1}')
    await (await claimDataRoot(dataRoot, dataRoot))[Symbol.asyncDispose]()
  } finally {
    await rm(dataRoot, { recursive: true })
  }
})
