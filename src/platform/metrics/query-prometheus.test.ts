import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, test } from 'node:test'
import { queryPrometheus } from './query-prometheus.ts'

const QUERY = 'sum(rate(x{a="b&c=d#e",f=~".+ %20"}[1m]))'
const vector = (...values: readonly string[]): unknown => ({
  status: 'success',
  data: { resultType: 'vector', result: values.map(value => ({ metric: {}, value: [1_700_000_000.1, value] })) },
})
let answer: { readonly status: number; readonly body: unknown } = { status: 200, body: '' }
const seen: { path: string; query: string | null; login: string | undefined }[] = []
const server = createServer((request, response) => {
  const url = new URL(request.url ?? '', 'http://x')
  seen.push({ path: url.pathname, query: url.searchParams.get('query'), login: request.headers.authorization })
  response.writeHead(answer.status, { location: '/elsewhere' })
  response.end(typeof answer.body === 'string' ? answer.body : JSON.stringify(answer.body))
})
let url = ''
before(async () => {
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  url = `127.0.0.1:${(server.address() as AddressInfo).port}/prom/`
})
after(() => {
  server.closeAllConnections()
  server.close()
})
const ask = async (body: unknown, status = 200): Promise<number> => {
  answer = { status, body }
  return queryPrometheus(`http://me:p%40ss@${url}`, QUERY, AbortSignal.any([]))
}

test("the query is sent unchanged, with the URL's credentials, and returns one number", async () => {
  assert.equal(await ask(vector('12.5')), 12.5)
  const login = `Basic ${Buffer.from('me:p@ss').toString('base64')}`
  assert.deepEqual(seen.at(-1), { path: '/prom/api/v1/query', query: QUERY, login })
  assert.equal(await ask({ status: 'success', data: { resultType: 'scalar', result: [1, '3'] } }), 3)
})

test('any other result than one number is an error with advice', async () => {
  for (const [body, status, message] of [
    [vector(), 200, /the query finds nothing/],
    [vector('1', '2'), 200, /gives 2 numbers: join them, for example with sum\(\)/],
    [{ ...(vector('1') as object), warnings: ['store a is down'] }, 200, /may be incomplete: store a is down/],
    [{ ...(vector('1') as object), isPartial: true }, 200, /may be incomplete/],
    [vector('NaN'), 200, /gives no number/],
    [{ status: 'error', error: 'parse error' }, 400, /refuses the query: parse error/],
    ['<html>', 200, /does not answer as Prometheus does: status 200/],
    ['', 302, /status 302/],
    [{ status: 'success', data: 'x'.repeat(2_000_000) }, 200, /too large/],
  ] as const)
    await assert.rejects(ask(body, status), { code: 'metric-unavailable', message })
})
