/** Mistakes that must not compile. The build is the check: it fails on a marked line that has no error. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { Node } from '../../src/api/engine/swarm-json.ts'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import { hasRemoteCode, type ApiClient } from '../../src/client/api-client.ts'
import type { IngressStatus } from '../../src/features/ingress/model.ts'
import { ADMIN, ruledRoute, rulesWith } from '../../src/http/access/route-rules.ts'
import { list, map, object } from '../../src/http/json/shape.ts'
import type { ApiRequest } from '../../src/http/server/api-request.ts'
import { array, json } from '../../src/http/server/reply.ts'
import { route } from '../../src/http/server/route.ts'
import { readSources } from './tidy.ts'

interface Body {
  readonly Name?: string
  readonly Ports?: readonly { readonly Target?: number }[] | null
}

export function codesAreKnown(error: unknown): ShoalError {
  hasCode(error, 'no-such-image')
  // @ts-expect-error The code is mistyped.
  hasCode(error, 'no-such-imgae')
  // @ts-expect-error The daemon's code is mistyped.
  hasRemoteCode(error, 'no-such-imgae')
  // @ts-expect-error The code does not exist.
  return new ShoalError('not-found', 'no-such-thing', 'no such thing')
}

export async function shapesMatchTheirTypes(request: ApiRequest): Promise<void> {
  const Ports = list(object({ Target: 'integer' }))
  await request.json<Body>(object({ Name: 'string', Ports }))
  // @ts-expect-error A field is missing.
  await request.json<Body>(object({ Ports }))
  // @ts-expect-error A nested field is missing.
  await request.optionalJson<Body>(object({ Name: 'string', Ports: list(object({})) }))
  // @ts-expect-error A field of a map's values is missing.
  await request.json<Record<string, Body>>(map(object({ Ports })))
  // @ts-expect-error A field has the wrong type.
  await request.json<Body>(object({ Name: 'boolean', Ports }))
}

export function handlersMatchTheirRows(status: IngressStatus, nodes: readonly Node[]): void {
  ruledRoute('GET', '/shoal/ingress', ADMIN, () => json(status))
  // @ts-expect-error The answer has the wrong type.
  ruledRoute('GET', '/shoal/ingress', ADMIN, () => json(nodes))
  route('GET', '/nodes', () => array(nodes, node => node))
  // @ts-expect-error The items have the wrong type.
  route('GET', '/nodes', () => array(nodes, node => node.ID))
}

export async function clientsMatchTheRoutes(
  api: ApiClient,
  id: string,
  use: (status: IngressStatus) => void,
): Promise<void> {
  use(await api.get('/shoal/ingress'))
  // @ts-expect-error The answer has another type.
  use(await api.get(`/nodes/${id}`))
  // @ts-expect-error The answer of an arbitrary path is unknown.
  use(await api.get(id))
  // @ts-expect-error A caller cannot choose the answer's type.
  await api.get<Node>('/shoal/ingress')
  // @ts-expect-error The path is mistyped.
  await api.get('/shoal/ingres')
  await api.get(`/shoal/stacks/${id}/revisions`)
  // @ts-expect-error The path is mistyped after a parameter.
  await api.get(`/shoal/stacks/${id}/revision`)
  // @ts-expect-error The route has another method.
  await api.post('/shoal/ingress')
}

test('each row of the table of answers names a route', () => {
  const rows = readSources('.')
    .filter(({ path, text }) => path.startsWith('src/') && text.includes('interface Answers {'))
    .flatMap(({ text }) => text.match(/(?<=^ +')[A-Z]+ \/\S+(?=':)/gm) ?? [])
  // The reference lists the features' routes, which manual.test.ts checks. The dashboard's gate opens sessions itself.
  const documented = readFileSync('docs/reference/api.md', 'utf8').match(/(?<=^\| `)[A-Z]+ \S+(?=`)/gm) ?? []
  const routes = new Set([...Object.keys(rulesWith([])), ...documented, 'POST /shoal/session'])
  assert.ok(rows.includes('GET /shoal/ingress'))
  assert.deepEqual(
    rows.filter(row => !routes.has(row)),
    [],
  )
})
