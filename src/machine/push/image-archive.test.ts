import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import test from 'node:test'
import { gzipSync } from 'node:zlib'
import { pack } from 'tar-stream'
import { hasCode } from '../../base/errors.ts'
import { sendLayers } from './image-archive.ts'

const hexOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex')
const digestOf = (bytes: Uint8Array): string => `sha256:${hexOf(bytes)}`
/** Begins like the tar of a file named "{". */
const layer = (): Buffer => Buffer.concat([Buffer.from('{'), Buffer.alloc(99), randomBytes(600_000)])
const [BASE, TOP] = [layer(), layer()]
const CONFIG = Buffer.from('{"rootfs":{}}')

type Files = readonly (readonly [name: string, content: Buffer])[]
const blobs = (...contents: readonly Buffer[]): Files => contents.map(each => [`blobs/sha256/${hexOf(each)}`, each])
const LAYOUTS: Readonly<Record<string, Files>> = {
  'the OCI layout': blobs(BASE, CONFIG, TOP),
  "containerd's compressed blobs": blobs(gzipSync(BASE), CONFIG, gzipSync(TOP)),
  'the layout before Docker 25': [
    ['a/VERSION', Buffer.from('1.0')],
    ['a/layer.tar', BASE],
    ['b/layer.tar', TOP],
    ['c/layer.tar', TOP],
    [`${hexOf(CONFIG)}.json`, CONFIG],
  ],
}

async function read(files: Files, onSend: () => void = () => {}) {
  const tar = pack()
  tar.entry({ name: 'blobs/', type: 'directory' })
  for (const [name, content] of files) tar.entry({ name }, content)
  tar.finalize()
  const sent: string[][] = []
  const documents = await sendLayers(Readable.from(tar), {
    layers: [BASE, TOP].map(digestOf),
    wanted: [digestOf(TOP)],
    send: async (digest, content) => {
      onSend()
      const chunks: Uint8Array[] = []
      for await (const chunk of content) chunks.push(chunk)
      sent.push([digest, digestOf(Buffer.concat(chunks))])
    },
  })
  return { sent, documents }
}

for (const [layout, files] of Object.entries(LAYOUTS))
  test(`only the wanted layer is sent, once and uncompressed, from ${layout}`, async () => {
    assert.deepEqual(await read(files), { sent: [[digestOf(TOP), digestOf(TOP)]], documents: [CONFIG] })
    await assert.rejects(
      read(files, () => assert.fail('refused')),
      /refused/,
    )
  })

test('an archive without a wanted layer is refused', async () => {
  await assert.rejects(read(blobs(BASE, CONFIG)), error => hasCode(error, 'unusable-image-archive'))
})
