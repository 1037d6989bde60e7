import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { DEEP_TREES, makeDeepTree } from '../../test/support/deep-tree.ts'
import { removeTree } from './remove-tree.ts'

test('trees beyond the longest path are removed, and no link is followed', async t => {
  const root = mkdtempSync(join(tmpdir(), 'remove-tree-'))
  t.after(() => removeTree(root))
  const [kept, tree] = [join(root, 'kept'), join(root, 'tree')]
  for (const folder of [kept, tree]) mkdirSync(folder)
  writeFileSync(join(kept, 'file'), '')
  for (const shape of DEEP_TREES) makeDeepTree(tree, shape)
  for (let at = 0; at < 40; at++) writeFileSync(Buffer.from(`${tree}/\xff${at}`, 'latin1'), '')
  for (const folder of [root, tree]) symlinkSync(kept, join(folder, 'link'))
  for (const name of ['tree', 'link', 'missing']) await removeTree(join(root, name))
  assert.deepEqual([readdirSync(root), readdirSync(kept)], [['kept'], ['file']])
})
