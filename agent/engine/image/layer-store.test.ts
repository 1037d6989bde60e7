import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { bytesOf } from '../../../test/support/collect.ts'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { tarOf } from '../../../test/support/tar-of.ts'
import { until } from '../../../test/support/until.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { FileTrees } from '../files/file-trees.ts'
import { TreePrograms } from '../files/tree-programs.ts'
import { LayerStore } from './layer-store.ts'

const OWNER = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 }
const kernel = createLinuxKernel()

async function inStore(work: (layers: LayerStore, root: string) => Promise<void>): Promise<void> {
  const root = mkdtempSync('/tmp/shoal-layers-')
  try {
    const trees = new FileTrees(kernel.mounts, new TreePrograms(MONITOR_PATH, kernel.processes))
    const layers = new LayerStore(root, kernel, new SeededRandom(1), { trees })
    await layers.open()
    await work(layers, root)
  } finally {
    await removeTree(root)
  }
}

const tarIn = (layers: LayerStore, diffId: string): Promise<Buffer> => bytesOf(Readable.from(layers.tar(diffId)))

test('a layer gives back the tar that came: from its files, or whole if it was compressed or has a name twice', () =>
  inStore(async (layers, root) => {
    const once = await tarOf([[{ name: 'a/file', ...OWNER }, 'x'.repeat(3000)]])
    const twice = await tarOf([
      [{ name: 'file', ...OWNER }, 'first'],
      [{ name: 'file', ...OWNER }, 'second'],
    ])
    const packed = await tarOf([[{ name: 'packed', ...OWNER }, 'packed']])
    for (const [tar, came, suffix] of [
      [once, once, '.parts'],
      [twice, twice, ''],
      [packed, gzipSync(packed), ''],
    ] as const) {
      const { diffId } = await layers.add(Readable.from([came]))
      assert.ok((await tarIn(layers, diffId)).equals(tar))
      assert.deepEqual(readdirSync(join(root, 'blobs')), [`${diffId.slice(7)}${suffix}`])
      await layers.remove(diffId)
      assert.deepEqual([readdirSync(join(root, 'blobs')), readdirSync(join(root, 'tmp'))], [[], []])
    }
  }))

test('a layer with a damaged file is named when its tar is read, and adding it again repairs it', () =>
  inStore(async layers => {
    const tar = await tarOf([[{ name: 'file', ...OWNER }, 'right']])
    const { diffId } = await layers.add(Readable.from([tar]))
    const path = join(layers.directory(diffId), 'file')
    for (const damage of [() => writeFileSync(path, 'wrong'), () => writeFileSync(path, 'cut'), () => rmSync(path)]) {
      damage()
      await assert.rejects(tarIn(layers, diffId), { code: 'layer-damaged', message: new RegExp(diffId) })
    }
    await layers.remove(diffId)
    await layers.add(Readable.from([tar]))
    assert.equal(readFileSync(path, 'utf8'), 'right')
    assert.ok((await tarIn(layers, diffId)).equals(tar))
  }))

test('a small temporary directory is discarded at once, large ones in the background and one at a time', () =>
  inStore(async (layers, root) => {
    const filled = async (files: number): Promise<string> => {
      const path = await layers.temporaryDirectory()
      for (let at = 0; at < files; at++) writeFileSync(join(path, `${at}`), '')
      return path
    }
    const [small, first, second] = [await filled(3), await filled(100), await filled(100)]
    await layers.discard(small)
    await layers.discard(first)
    assert.deepEqual([existsSync(small), existsSync(first)], [false, true])
    await layers.discard(second)
    assert.deepEqual([existsSync(first), existsSync(second)], [false, true])
    await until(() => readdirSync(join(root, 'tmp')).length === 0)
  }))

test('a layer gives back its tar also when a link has put a file beyond the longest path', async () => {
  const deep = Array.from({ length: 16 }, () => 'd'.repeat(250)).join('/')
  const tar = await tarOf([
    [{ name: deep, type: 'directory', ...OWNER }],
    [{ name: 'link', type: 'symlink', linkname: deep, ...OWNER }],
    [{ name: `link/${'f'.repeat(250)}`, ...OWNER }, 'far down'],
  ])
  await inStore(async layers => {
    const { diffId } = await layers.add(Readable.from([tar]))
    assert.ok((await tarIn(layers, diffId)).equals(tar))
    await layers.remove(diffId)
  })
})

test('the refusal of a layer ends with its reason, however long the name of the file is', () =>
  inStore(async layers => {
    for (const length of [300, 4000]) {
      const tar = await tarOf([[{ name: 'f'.repeat(length), ...OWNER }, 'x']])
      await assert.rejects(layers.add(Readable.from([tar])), { message: /^.{1,400}: File name too long$/ })
    }
  }))
