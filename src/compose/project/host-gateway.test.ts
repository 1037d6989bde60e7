import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProjectFolder } from '../../../test/support/project-folder.ts'
import { loadStack } from '../load/load-stack.ts'
import { adaptProject } from './adapt-project.ts'
import type { HostNodes } from './host-data.ts'

const GATEWAY = { image: 'x', extra_hosts: ['host.docker.internal:host-gateway'] }
const CALLER = { ...GATEWAY, environment: { DB: 'pg://host.docker.internal:5432/shop' } }
const WITH_DATA = { ...CALLER, volumes: ['data:/data'] }
const DEPLOYED = { running: new Map([['web', ['h2']]]) }

/** The constraints of the service, and the warnings. */
async function place(web: object, nodes: Partial<HostNodes> = {}, nodeCount = 3): Promise<string> {
  using folder = new ProjectFolder({ 'compose.yaml': JSON.stringify({ services: { web }, volumes: { data: {} } }) })
  const loaded = await loadStack({ files: ['compose.yaml'], folder: folder.path, environment: {}, dialect: 'compose' })
  const hostNodes = { running: new Map(), writers: new Set<string>(), volumes: [], first: 'h1', ...nodes }
  const { model, warnings } = adaptProject(loaded, { stack: 'shop', folder: folder.path, nodeCount, hostNodes })
  return `[${model.services['web']?.deploy?.placement?.constraints?.join() ?? ''}] ${warnings.join()}`
}

test('a new service that calls its host stays on the connected node, and keeps that pin', async () => {
  for (const web of [CALLER, WITH_DATA, { ...GATEWAY, command: 'proxy --to=host.docker.internal' }])
    assert.match(
      await place(web),
      /^\[node.hostname==h1\] .*calls host.docker.internal, so the service stays on node h1/,
    )
  assert.match(await place(CALLER, { ...DEPLOYED, pins: new Map([['web', 'h2']]) }), /^\[node.hostname==h2\]/)
})

test('other services with host-gateway keep their spread, with a warning', async () => {
  const results = await Promise.all([
    place(GATEWAY),
    place({ ...GATEWAY, environment: { XDEBUG_CONFIG: 'client_host=host.docker.internal' } }),
    place({ ...CALLER, scale: 2 }),
    place(CALLER, DEPLOYED),
    place(WITH_DATA, { volumes: [{ name: 'shop_data', node: 'h3' }] }),
    place(WITH_DATA, { volumes: undefined }),
  ])
  for (const text of results) assert.match(text, /^\[\] .*leads to whichever node runs the task.*node.hostname==h1$/)
})

test('host-gateway changes nothing on the only node, or for a service that the file places', async () => {
  assert.equal(await place(CALLER, {}, 1), '[] ')
  assert.equal(await place({ ...CALLER, deploy: { mode: 'global' } }), '[] ')
  assert.equal(await place({ ...CALLER, deploy: { placement: { constraints: ['node.id==a'] } } }), '[node.id==a] ')
})
