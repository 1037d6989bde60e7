/** Lists of tags from a stand-in for Docker Hub, to which a proxy on loopback leads. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { afterEach, test } from 'node:test'
import { NameLookup } from '../../../../agent/engine/registry/name-lookup.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { ForwardProxy } from '../../../support/forward-proxy.ts'
import { MemoryRegistry } from '../../../support/memory-registry.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'
import { closeAll, layerOf, open, owned } from '../../../support/registry-world.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { queryRegistry } from '../../../../src/features/image-updates/node/query-registry.ts'

const HUB = 'registry-1.docker.io'
const pem = certificatePair(HUB)
afterEach(closeAll)

async function tagsOf(listTags: RequestListener, mirrors: readonly string[] = []): Promise<readonly string[]> {
  const server = createServer({ cert: pem, key: pem }, (request, response) =>
    request.url === '/v2/' ? response.end() : listTags(request, response),
  )
  owned.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  await using proxy = await ForwardProxy.listen(`${HUB}:443`, (server.address() as AddressInfo).port)
  using trusted = new ProjectFolder({ [`${HUB}/ca.crt`]: pem })
  const config = { mirrors, certificateFolders: [trusted.path], proxies: { https: proxy.url } }
  const { engine } = await open(config, undefined, new NameLookup(() => Promise.reject(new Error('no name server'))))
  const question = make('RegistryQuestion', { topic: 'tags', reference: 'docker.io/library/app' })
  return await queryRegistry(engine.buildParts.registry, question, new AbortController().signal)
}

/** Pages as GHCR does: 100 tags, or up to 1,000 with `n` (https://github.com/getarcaneapp/arcane/issues/3968). */
function paged(count: number, sizeMax = 1000): RequestListener {
  return (request, response) => {
    const query = new URLSearchParams(request.url?.split('?')[1])
    const [start, asked] = [Number(query.get('last')), Number(query.get('n'))]
    const end = Math.min(count, start + Math.min(asked || 100, sizeMax))
    const tags = Array.from({ length: end - start }, (_, at) => `commit-${start + at}`)
    if (end < count) response.setHeader('link', `<list?last=${end}&n=${asked}>; rel="next"`)
    response.end(JSON.stringify({ tags: end < count ? tags : [...tags, '3.2.1'] }))
  }
}

test('a version after 200,000 other tags is found', async () => {
  assert.deepEqual(await tagsOf(paged(200_000)), ['3.2.1'])
})

test('a list with too many pages is an error, and not cut short', async () => {
  await assert.rejects(tagsOf(paged(Infinity, 1)), { code: 'too-many-tags' })
})

// As zot does: https://github.com/project-zot/zot/issues/4081
test('a mirror that lists only its cached tags is asked only when the registry fails', async () => {
  await using mirror = await MemoryRegistry.listen()
  mirror.addImage('library/app', '3.1.0', [layerOf('cached')])
  const mirrors = [`http://${mirror.domain}`]
  assert.deepEqual(await tagsOf(paged(1), mirrors), ['3.2.1'])
  assert.deepEqual(await tagsOf((_, response) => response.writeHead(403).end(), mirrors), ['3.1.0'])
  assert.deepEqual(await tagsOf(request => request.socket.destroy(), mirrors), ['3.1.0'])
})
