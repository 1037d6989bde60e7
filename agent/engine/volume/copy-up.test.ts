import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { ProjectFolder, type ProjectFiles } from '../../../test/support/project-folder.ts'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { FileTrees } from '../files/file-trees.ts'
import { copyUp, wantsCopyUp } from './copy-up.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root'
const FILLED = ['a', 'b', 'b/c']

function createShare(files: ProjectFiles = {}) {
  const folder = new ProjectFolder({ 'image/a': 'a', 'image/b/c': 'c', 'share/': '', ...files })
  const [source, target] = [join(folder.path, 'image'), join(folder.path, 'share')]
  return {
    folder,
    /** @param sync runs when the node has copied the files */
    fill: async (node: string, sync = async (): Promise<void> => {}) => {
      const parts = { mounts: { sync }, trees: new FileTrees(createLinuxKernel().mounts) }
      if (await wantsCopyUp(source, target)) await copyUp(source, target, node, parts)
    },
    list: () => readdirSync(target, { recursive: true, encoding: 'utf8' }).sort(),
    [Symbol.dispose]: () => folder[Symbol.dispose](),
  }
}

test('a failed fill removes its own files, and none that another node has written meanwhile', { skip }, async () => {
  using share = createShare()
  const fail = async (): Promise<void> => assert.fail('the disk is full')
  await assert.rejects(share.fill('one', fail), /disk is full/)
  assert.deepEqual(share.list(), [])
  const writeAndFail = async (): Promise<void> => {
    share.folder.write({ 'share/order': '1' })
    await fail()
  }
  await assert.rejects(share.fill('one', writeAndFail))
  assert.deepEqual(share.list(), ['order'])
})

test(
  'another node finishes a fill that was killed while it copied, or while it moved the files',
  { skip },
  async () => {
    using copying = createShare({ 'share/.shoal-filling-dead/a': '' })
    using moving = createShare({ 'share/a': 'changed', 'share/.shoal-filled/a': 'a', 'share/.shoal-filled/b/c': 'c' })
    for (const share of [copying, moving]) await share.fill('two')
    assert.deepEqual([copying.list(), moving.list()], [FILLED, FILLED])
    assert.equal(readFileSync(join(moving.folder.path, 'share/a'), 'utf8'), 'changed')
  },
)

test('nodes that fill a volume at the same time leave one whole copy', { skip }, async () => {
  using share = createShare()
  await Promise.all(['one', 'two', 'three'].map(async node => share.fill(node)))
  assert.deepEqual(share.list(), FILLED)
})

test("a link in place of a staged copy brings none of the host's files into the volume", { skip }, async () => {
  using share = createShare({ 'host/key': 'secret', 'share/.shoal-filled': { link: '../host' } })
  await share.fill('one')
  assert.deepEqual(readdirSync(join(share.folder.path, 'host')), ['key'])
})
