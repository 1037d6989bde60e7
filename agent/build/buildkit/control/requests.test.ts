import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import { decodeStored, encode, make, type Draft } from '../../../../src/api/codec/codec.ts'
import type { BuildCacheRecord } from '../../../../src/api/engine/build-request.ts'
import { chooseRecordsToPrune } from '../../build-caches.ts'
import { readCacheSource } from '../../export/cache/cache-options.ts'
import { readProvenance } from '../../export/provenance.ts'
import { checkFrontendOptions } from '../frontend/frontend-options.ts'
import { readHistoryFilter } from '../history/history-calls.ts'
import { CACHE_FIELDS } from './cache-calls.ts'
import { readFilter } from './record-filter.ts'
import { cacheImportsOf, readSolveRequest } from './solve-request.ts'

const read = (request: Draft<ControlSolveRequest>) => readSolveRequest(make('ControlSolveRequest', request), [])
const output = (type: string, attrs: Record<string, string>) => ({ exporters: [{ type, attrs }] })
const cacheTo = (type: string, attrs: Record<string, string>) => ({ cache: { exports: [{ type, attrs }] } })

test('each field of a request that has no effect here is refused by name', () => {
  for (const [request, message] of [
    [{ definition: { def: [Buffer.alloc(1)] } }, /graph of operations/],
    [{ enableSessionExporter: true }, /EnableSessionExporter/],
    [{ proxyNetwork: true }, /ProxyNetwork/],
    [{ compatibilityVersion: 10 }, /compatibility-version 10/],
    [output('sbom', {}), /output type sbom/],
    [output('moby', { colour: 'red' }), /option colour of an output of type image/],
    [output('moby', { constructor: 'x' }), /option constructor/],
    [output('moby', { compression: 'estargz' }), /compression=estargz/],
    [output('moby', { push: 'yes', name: 'a' }), /push="yes": expected true or false/],
    [output('moby', { 'annotation-layer.a': 'b' }), /invalid annotation/],
    [output('oci', { 'compression-level': '10' }), /0 to 9 for gzip/],
    [output('oci', { push: 'true' }), /option push of an output of type oci/],
    [output('oci', { 'oci-mediatypes': 'false', 'annotation-index.a': 'b' }), /cannot export annotations/],
    [output('tar', { compression: 'gzip' }), /option compression of an output of type tar/],
    [output('local', { 'attestation-prefix': '../' }), /attestation-prefix/],
    [cacheTo('gha', { token: 'secret' }), /--cache-to type=gha is not supported by shoal; use/],
    [cacheTo('registry', { ref: 'a', mode: 'all' }), /mode=all of --cache-to/],
  ] as const)
    assert.throws(() => read(request), message)
  // Field 99 with the value 1.
  const newer = Buffer.concat([encode('ControlSolveRequest', { ref: 'a' }), Buffer.from([0x98, 0x06, 1])])
  assert.throws(() => readSolveRequest(decodeStored('ControlSolveRequest', newer), []), /field 99 of BuildKit's Solve/)
})

test('what clients send by themselves is taken', () => {
  const attrs = { name: 'a', load: 'true', push: 'false', unpack: 'true', 'prefer-image-digest': 'true' }
  assert.equal(read({ ...output('moby', attrs), compatibilityVersion: 30 }).outputs[0]?.kind, 'image')
  assert.equal(read(output('docker', attrs)).outputs[0]?.kind, 'archive')
  checkFrontendOptions({
    'vcs:localdir:context': '.',
    'sharedkey:localdir:base': 'base:1',
    'input-metadata:base': '{}',
    'image-resolve-mode': 'local',
    'frontend.caps': 'moby.buildkit.frontend.contexts+forward,moby.buildkit.frontend.subrequests+forward',
  })
})

test('options of the frontend and attestations that are unknown are refused by name', () => {
  assert.throws(() => checkFrontendOptions({ colour: 'red' }), /option colour of a build/)
  assert.throws(() => checkFrontendOptions({ contextsubdir: 'web' }), /option contextsubdir/)
  assert.throws(() => checkFrontendOptions({ 'force-network-mode': 'office' }), /force-network-mode=office/)
  assert.throws(() => checkFrontendOptions({ 'shm-size': '1g' }), /expected an integer/)
  assert.throws(() => checkFrontendOptions({ 'frontend.caps': 'time.travel' }), /capability time.travel/)
  assert.throws(() => readProvenance({ 'attest:sbom': '' }), /--sbom/)
  assert.throws(() => readProvenance({ 'build-arg:BUILDKIT_ATTEST_SBOM': '1' }), /--sbom/)
  assert.throws(() => readProvenance({ 'attest:provenance': 'capture-usage=true' }), /capture-usage/)
  assert.equal(readProvenance({ 'attest:sbom': 'type=sbom,disabled=true' }), undefined)
  const request = readProvenance({ 'attest:provenance': 'type=provenance,mode=max,builder-id=https://ci/?run=1' })
  assert.deepEqual([request?.isDetailed, request?.builderId], [true, 'https://ci/?run=1'])
})

test('a cache that is not supported is left out where it may be, and each place counts once', () => {
  const skipped = (flag: string) => ({ type: 'skipped', reason: `${flag} type=s3 is not supported by shoal` })
  assert.deepEqual(read(cacheTo('s3', { 'ignore-error': 'true' })).cacheTo, [skipped('--cache-to')])
  assert.deepEqual(readCacheSource({ type: 's3', attrs: {} }), skipped('--cache-from'))
  const a = { type: 'registry', attrs: { ref: 'a' } }
  const options = { 'cache-from': 'a,b', 'cache-imports': '[{"Type":"registry","Attrs":{"ref":"a"}}]' }
  assert.deepEqual(cacheImportsOf([a], options), [a, { type: 'registry', attrs: { ref: 'b' } }])
})

const RECORDS = ['a1', 'b2', 'c3', 'shared'].map((ID, at): BuildCacheRecord => {
  const time = new Date(at * 1000).toISOString()
  const Type = ID === 'c3' ? 'exec.cachemount' : 'regular'
  const facts = { InUse: false, Shared: ID === 'shared', Size: 100, UsageCount: 1 }
  return { ID, Type, Description: `RUN make ${ID}`, CreatedAt: time, LastUsedAt: time, ...facts }
})

test('a record matches all terms of any filter', () => {
  const ids = (...texts: string[]) => RECORDS.filter(readFilter(texts, CACHE_FIELDS)).map(({ ID }) => ID)
  assert.equal(ids('').length, 4)
  assert.deepEqual(ids('type==regular,private'), ['a1', 'b2'])
  assert.deepEqual(ids('id~=^a', 'type!=regular'), ['a1', 'c3'])
  assert.deepEqual(ids('description~="make (b|x,y)"'), ['b2'])
  assert.deepEqual(ids('label==keep'), [])
  assert.throws(() => ids('size>3'), /filter size>3 is not supported/)
})

test('a prune stops at the size or the free space that was asked for, and keeps what is reserved', () => {
  const none = { all: false, keepBytes: 0, ids: undefined, unusedSinceMs: Infinity, freeBytes: 1000 }
  const count = (sizes: object): number => chooseRecordsToPrune(RECORDS, { ...none, ...sizes }).length
  assert.equal(count({}), 3)
  assert.equal(count({ all: true }), 4)
  assert.equal(count({ maxUsedBytes: 300 }), 0)
  assert.equal(count({ maxUsedBytes: 250 }), 1)
  assert.equal(count({ minFreeBytes: 900 }), 0)
  assert.equal(count({ minFreeBytes: 1150, maxUsedBytes: 250 }), 2)
  assert.equal(count({ minFreeBytes: 9000 }), 3)
  assert.equal(count({ minFreeBytes: 9000, keepBytes: 200 }), 1)
})

test('the history is filtered by status, repository and times', () => {
  const records = [
    { ref: 'old', createdAt: { seconds: 10 }, completedAt: { seconds: 100 }, frontendAttrs: { 'vcs:source': 'a/b' } },
    { ref: 'bad', createdAt: { seconds: 950 }, completedAt: { seconds: 951 }, error: { message: 'exit 1' } },
    { ref: 'new', createdAt: { seconds: 990 } },
  ].map(record => make('BuildRecord', record))
  const refs = (text: string) => records.filter(readHistoryFilter([text], 1_000_000)).map(({ ref }) => ref)
  assert.deepEqual(refs('status==error'), ['bad'])
  assert.deepEqual(refs('repository~=a/'), ['old'])
  assert.deepEqual(refs('startedAt>1m,status!=running'), ['bad'])
  assert.deepEqual(refs('duration>=90s'), ['old'])
})
