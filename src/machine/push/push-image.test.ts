import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import test, { type TestContext } from 'node:test'
import { pack } from 'tar-stream'
import { hasCode } from '../../base/errors.ts'
import { ApiClient } from '../../client/api-client.ts'
import { pushImage } from './push-image.ts'

const digestOf = (text: string): string => `sha256:${createHash('sha256').update(text).digest('hex')}`
const LAYER = 'layer'
const configFor = (architecture: string): string =>
  JSON.stringify({ architecture, rootfs: { diff_ids: [digestOf(LAYER)] } })

async function serve(t: TestContext, listener: RequestListener): Promise<ApiClient> {
  const server = createServer(listener)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.after(() => server.close().closeAllConnections())
  return new ApiClient({ kind: 'tcp', host: '127.0.0.1', port: (server.address() as AddressInfo).port })
}

/** An older dockerd with containerd's store: the image's id is not its configuration's digest. */
const dockerd: RequestListener = ({ url = '' }, response) => {
  if (url.startsWith('/v1.')) return void response.writeHead(400).end('{"message":"client version is too new"}')
  if (url.startsWith('/swarm/')) return void response.writeHead(404).end('{"message":"page not found"}')
  const image = { Id: digestOf('index'), Architecture: 'arm64', RootFS: { Layers: [digestOf(LAYER)] } }
  if (url.endsWith('/json')) return void response.end(JSON.stringify(image))
  const tar = pack()
  for (const blob of [configFor('amd64'), configFor('arm64'), LAYER])
    tar.entry({ name: `blobs/${digestOf(blob).replace(':', '/')}` }, blob)
  tar.finalize()
  tar.pipe(response)
}

test("a push reads from an older dockerd, and finds the configuration of the image's platform", async t => {
  const requests: string[] = []
  const target = await serve(t, (request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const [url, body] = [decodeURIComponent(request.url ?? ''), Buffer.concat(chunks).toString()]
      if (url.endsWith('/missing')) return void response.end(body)
      requests.push(request.method === 'PUT' ? url.slice(url.lastIndexOf('/') + 1) : body)
      response.end('{}')
    })
  })
  await pushImage('app', { source: await serve(t, dockerd), target, signal: t.signal, onLayer: () => {} })
  const Config = digestOf(configFor('arm64'))
  assert.deepEqual(requests, [digestOf(LAYER), Config, JSON.stringify({ Name: 'app:latest', Config })])
})

test('a push to a daemon without pushed images names the remedy', async t => {
  const daemon = await serve(t, dockerd)
  const pushing = pushImage('app', { source: daemon, target: daemon, signal: t.signal, onLayer: () => {} })
  await assert.rejects(pushing, error => hasCode(error, 'managers-outdated'))
})
