import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { removeSmall } from './remove-tree.ts'

test('removeSmall removes a small tree but nothing behind its links, and leaves a large one whole', t => {
  const root = mkdtempSync('/tmp/shoal-')
  t.after(() => rmSync(root, { recursive: true }))
  writeFileSync(join(root, 'kept'), '')
  mkdirSync(join(root, 'small/a/b'), { recursive: true })
  writeFileSync(join(root, 'small/a/b/file'), '')
  symlinkSync(root, join(root, 'small/a/link'))
  assert.deepEqual([removeSmall(join(root, 'small')), readdirSync(root)], [true, ['kept']])
  mkdirSync(join(root, 'large'))
  for (let at = 0; at < 100; at++) writeFileSync(join(root, `large/${at}`), '')
  assert.deepEqual([removeSmall(join(root, 'large')), readdirSync(join(root, 'large')).length], [false, 100])
  assert.equal(removeSmall(join(root, 'missing')), false)
  assert.ok(existsSync(join(root, 'kept')))
})
