import assert from 'node:assert/strict'
import test from 'node:test'
import type { ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import type { FrontendSolveRequest } from '../../../../src/api/generated/buildkit/gateway.ts'
import { CONTROL_RPC, LLBBRIDGE_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { make, type Draft } from '../../../../src/api/codec/codec.ts'
import { streamOf, type RpcContext, type RpcHandler } from '../../../../src/base/rpc.ts'
import { collect } from '../../../../test/support/collect.ts'
import { OUTPUT_OPTIONS } from '../../export/output.ts'
import { BuildkitService, type BuildkitDeps } from '../control/buildkit-service.ts'
import { BUILD_HEADER } from '../control/llb-bridge.ts'
import { FRONTEND_OPTIONS } from '../frontend/frontend-options.ts'
import {
  checkDeployerFrontend,
  checkDeployerSolve,
  EXPORTERS,
  FRONTEND_FIELDS,
  METHODS,
  OPTIONS,
  SOLVE_FIELDS,
} from './decisions.ts'
import { confinedServer } from './confined-server.ts'

const REFUSED = { code: 'out-of-scope' }
const LLB = { def: [Buffer.from('x')] }
const keysOf = (table: object): readonly string[] => Object.keys(table).sort()
const solve = (draft: Draft<ControlSolveRequest>): void => checkDeployerSolve(make('ControlSolveRequest', draft))
const frontend = (options: object, draft: Draft<FrontendSolveRequest> = {}): void => {
  const frontendOpt = { 'shoal.image': 'shop_web', ...options }
  checkDeployerFrontend(make('FrontendSolveRequest', { frontend: 'dockerfile.v0', frontendOpt, ...draft }))
}

/** Calls a method whose handler answers with what it got. */
async function call(path: string, request: object, metadata = {}): Promise<readonly unknown[]> {
  let served: RpcHandler<unknown, unknown> | undefined
  const server = confinedServer({ handle: (_, handler) => void (served = handler as typeof served) }, 'shop')
  server.handle({ path } as never, async function* (requests, context) {
    for await (const each of requests) yield [each, context.metadata]
  })
  assert.ok(served)
  return collect(served(streamOf(request), { metadata } as RpcContext))
}

test('each method that the builder serves has a decision', () => {
  const served: string[] = []
  const service = new BuildkitService({ engine: { root: '/' } } as BuildkitDeps)
  service.register({ handle: ({ path }) => void served.push(path) })
  assert.deepEqual(keysOf(METHODS), served.sort())
})

test('each option of the frontend, each exporter and each field of a request has a decision', () => {
  assert.deepEqual(keysOf(OPTIONS), keysOf(FRONTEND_OPTIONS))
  assert.deepEqual(keysOf(EXPORTERS), [...OUTPUT_OPTIONS.keys()].sort())
  const [definition, cache, sourcePolicy] = [{}, {}, {}]
  assert.deepEqual(keysOf(SOLVE_FIELDS), keysOf(make('ControlSolveRequest', { definition, cache, sourcePolicy })))
  assert.deepEqual(keysOf(FRONTEND_FIELDS), keysOf(make('FrontendSolveRequest', { definition })))
})

test('a deployer may only build, and a new method is refused', async () => {
  const { listWorkers, solve, status } = CONTROL_RPC
  const allowed = [listWorkers, solve, status, LLBBRIDGE_RPC.solve, LLBBRIDGE_RPC.return].map(({ path }) => path)
  for (const path of allowed) assert.equal((await call(path, {})).length, 1)
  for (const path of [...Object.keys(METHODS), 'moby.buildkit.v1.Control/New'].filter(each => !allowed.includes(each)))
    await assert.rejects(call(path, {}), REFUSED, path)
})

test('the ids of builds and sessions are those of the stack', async () => {
  const answers = await call(CONTROL_RPC.solve.path, { ref: 'r', session: 's' }, { [BUILD_HEADER]: 'bank:r' })
  assert.deepEqual(answers, [[{ ref: 'shop:r', session: 'shop:s' }, { [BUILD_HEADER]: 'shop:bank:r' }]])
  assert.deepEqual(await call(CONTROL_RPC.status.path, { ref: 'r' }), [
    [{ ref: 'shop:r' }, { [BUILD_HEADER]: 'shop:' }],
  ])
})

test('a result stays without a name, or goes to a registry', () => {
  const pushed = { name: 'a.io/web', push: 'true', store: 'false' }
  solve({
    ref: 'r',
    cache: { exports: [{ type: 'inline' }] },
    exporters: [{ type: 'moby' }, { type: 'moby', attrs: pushed }],
  })
  const changes = [{ push: 'false' }, { store: 'true' }, { store: '' }, { 'registry.insecure': 'true' }]
  for (const attrs of [{ name: 'nginx' }, ...changes.map(change => ({ ...pushed, ...change }))])
    for (const type of ['', 'moby', 'image']) assert.throws(() => solve({ exporters: [{ type, attrs }] }), REFUSED)
  for (const type of ['oci', 'docker', 'local', 'tar', 'new', 'constructor'])
    assert.throws(() => solve({ exporters: [{ type }] }), REFUSED, type)
})

test('entitlements, graphs, caches, policies and new fields are refused', () => {
  const place = { type: 'registry', attrs: { ref: 'a.io/cache' } }
  for (const draft of [
    ...[{ entitlements: ['network.host'] }, { definition: LLB }, { frontendInputs: { context: LLB } }],
    ...[{ imports: [place] }, { exports: [place] }, { oldExport: 'a' }, { oldImports: ['a'] }].map(cache => ({
      cache,
    })),
    ...[{ oldExporter: 'moby' }, { frontend: 'dockerfile.v0' }, { sourcePolicySession: 's' }, { internal: true }],
  ])
    assert.throws(() => solve(draft), REFUSED, JSON.stringify(draft))
  for (const draft of [
    { definition: LLB },
    { frontendInputs: { a: LLB } },
    { cacheImports: [place] },
    { frontend: 'x' },
  ])
    assert.throws(() => frontend({}, draft), REFUSED, JSON.stringify(draft))
  const newer = { ...make('ControlSolveRequest', {}), later: 1 }
  assert.throws(() => checkDeployerSolve(newer), /may not use the field later/)
})

test('options are allowed by their names and values', () => {
  frontend({ 'force-network-mode': 'none', 'context:a': 'local:a', 'context:b': 'docker-image://b', 'no-cache': '' })
  frontend({ ulimit: 'nofile=1:2,nproc=3:4', 'build-arg:A': 'b' })
  for (const options of [
    ...['https://a.io/a.git', 'oci-layout://a@b', 'input:a', ''].map(value => ({ 'context:a': value })),
    ...[{ 'force-network-mode': 'host' }, { context: 'https://a.io/a.tar' }, { ulimit: 'nofile=1:1,rtprio=9:9' }],
    ...[{ 'cgroup-parent': '/' }, { 'local-sessionid:context': 's' }, { 'cache-from': 'a' }, { later: 'false' }],
    { 'shoal.image': '' },
  ])
    assert.throws(() => frontend(options), REFUSED, JSON.stringify(options))
})
