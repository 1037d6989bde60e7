import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DIRECTORY, senderOf, symlinkTo } from '../../../../test/support/listed-folder.ts'
import { SmallFiles } from './small-files.ts'

test('links are followed within the folder, and one that leads to no file is no file', async () => {
  const folder = {
    d: DIRECTORY,
    'd/file': { text: 'text' },
    'd/up': symlinkTo('../../e/file'),
    e: symlinkTo('/d'),
    chain: symlinkTo('d/up'),
    hard: { text: 'text', linkName: 'd/file' },
    loop: symlinkTo('loop'),
    outside: symlinkTo('../other'),
  }
  using files = await SmallFiles.open(senderOf(folder), Object.keys(folder))
  for (const name of ['chain', 'hard']) assert.equal(Buffer.from(await files.read(name, 100)).toString(), 'text')
  for (const name of ['loop', 'outside', 'e', 'missing']) assert.equal(files.sizeOf(name), undefined)
})
