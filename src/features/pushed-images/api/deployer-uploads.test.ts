import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { make } from '../../../api/codec/codec.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import type { Clock } from '../../../base/clock.ts'
import { streamOf } from '../../../base/rpc.ts'
import { BlobFolder } from '../../../platform/files/blob-folder.ts'
import { sha256Digest } from '../../../system/sha256.ts'
import { ImageBlobs, UNFINISHED_PUSH_TTL_MS } from '../node/image-blobs.ts'
import { DeployerUploads } from './deployer-uploads.ts'
import test, { type TestContext } from 'node:test'

const FULL = { code: 'no-space-for-image' }

/** A deployer's share of this disk is 1,000 bytes. */
async function manager(t: TestContext) {
  const root = await mkdtemp(join(tmpdir(), 'deployer-blobs-'))
  t.after(() => rm(root, { recursive: true }))
  const time = { ms: 0 }
  const clock = { monotonicMs: () => time.ms } as Clock
  const blobs = new ImageBlobs(Object.assign(new BlobFolder(root), { diskBytes: async () => 4_000 }), clock)
  const uploads = new DeployerUploads(blobs, clock)
  const send = (stack: string, text: string, images: readonly PushedImage[] = [], digest = sha256Digest(text)) =>
    uploads.writer({ scope: [`${stack.slice(0, 4)}*`], stack }, images)(digest, streamOf(Buffer.from(text)))
  return { blobs, uploads, send, time }
}

test('a blob is of the stacks that have sent its content', async t => {
  const { uploads, send } = await manager(t)
  await send('bank', 'files')
  await assert.rejects(send('shop', 'a guess', [], sha256Digest('files')), { code: 'blob-mismatch' })
  assert.equal(uploads.hasUploaded('bank', sha256Digest('files')), true)
  assert.equal(uploads.hasUploaded('shop', sha256Digest('files')), false)
})

test('uploads of all stacks of a deployer count against its share, each once, until their lease ends', async t => {
  const { blobs, send, time } = await manager(t)
  const [a, b] = ['a'.repeat(400), 'b'.repeat(700)]
  for (let again = 0; again < 3; again++) await send('shop-1', a)
  await assert.rejects(send('shop-2', b), FULL)
  assert.equal(await blobs.folder.sizeOf(sha256Digest(b)), undefined)
  await send('bank', b)
  time.ms = UNFINISHED_PUSH_TTL_MS + 1
  await send('shop-2', b)
})

test('stored images count too, and a layer of several only once', async t => {
  const { blobs, uploads, send } = await manager(t)
  const layer = 'a'.repeat(500)
  await send('shop', layer)
  const images: PushedImage[] = []
  for (const author of ['a', 'b']) {
    const config = JSON.stringify({ author, rootfs: { type: 'layers', diff_ids: [sha256Digest(layer)] } })
    await blobs.folder.write(sha256Digest(config), [Buffer.from(config)])
    const content = await blobs.commit([sha256Digest(config)], async () => undefined)
    images.push(make('PushedImage', { ...content, owner: { stack: 'shop' } }))
  }
  uploads.clearPending('shop', [sha256Digest(layer)])
  await assert.rejects(send('shop', 'b'.repeat(300), images), FULL)
  await send('shop', 'b'.repeat(200), images)
})
