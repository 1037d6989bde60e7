import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../../api/codec/codec.ts'
import type { NetworkEndpoint } from '../../../../api/generated/dispatcher.ts'
import { filesToAnswer, presentVersions, retain, withinLimits, type AssetService } from './asset-retention.ts'
import type { AssetVersion } from './asset-store.ts'

const KEEP_MS = 60_000

function serviceWith(...endpoints: readonly Partial<NetworkEndpoint>[]): AssetService {
  return { keepMs: KEEP_MS, isHeld: false, endpoints: endpoints.map(each => make('NetworkEndpoint', each)) }
}

function versionWith(names: readonly string[], withheld: readonly string[] = []): AssetVersion {
  return { files: names.map(name => ({ port: 80, path: `/${name}`, digest: name, bytes: 10 })), withheld }
}

test('a version is kept while it has a task, and for the set time after its last', () => {
  const [running, replaced] = ['old', 'new'].map(assets => new Map([['web', serviceWith({ assets })]]))
  const kept = retain([{ serviceId: 'web', id: 'old', retiredAtMs: 0 }], running ?? new Map(), 10 * KEEP_MS)
  assert.deepEqual(kept, [{ serviceId: 'web', id: 'old' }])
  const retired = retain(kept, replaced ?? new Map(), 11 * KEEP_MS)
  assert.equal(retain(retired, replaced ?? new Map(), 12 * KEEP_MS - 1).length, 1)
  assert.deepEqual(retain(retired, replaced ?? new Map(), 12 * KEEP_MS), [])
  assert.equal(retain(retired, replaced ?? new Map(), 5)[0]?.retiredAtMs, 5, 'the clock was set back')
  assert.deepEqual(retain(kept, new Map(), 0), [], 'the service was removed')
})

test("a service that is deployed often does not push out another one's last version", () => {
  const kept = [
    { serviceId: 'quiet', id: 'q1', retiredAtMs: 1 },
    ...[2, 3, 4].map(at => ({ serviceId: 'busy', id: `b${at}`, retiredAtMs: at })),
    { serviceId: 'busy', id: 'b5' },
  ]
  const idsWithin = (bytes: number, entries: number): readonly string[] =>
    withinLimits(kept, id => versionWith(['shared', id]), { bytes, entries }).map(({ id }) => id)
  assert.deepEqual(idsWithin(40, 100), ['q1', 'b4', 'b5'])
  assert.deepEqual(idsWithin(1000, 6), ['q1', 'b4', 'b5'])
})

test('the proxy answers the files that a task may lack, and no others', () => {
  const [old, next] = [versionWith(['a', 'both']), versionWith(['b', 'both'])]
  const answered = (...present: readonly (AssetVersion | undefined)[]): readonly string[] =>
    filesToAnswer([old, next], present).map(({ digest }) => digest)
  assert.deepEqual(answered(old, next), ['a', 'b'])
  assert.deepEqual(answered(next), ['a'])
  assert.deepEqual(answered(next, undefined), ['a', 'both', 'b'])
  assert.deepEqual(answered(versionWith([], ['both', 'b'])), ['a'])
  assert.deepEqual(answered(), [], 'a service without tasks is offline')
})

test('starting and draining tasks count as present, and lost ones do not', () => {
  const tasks = [{ assets: 'a' }, { assets: 'b', ready: true }, { assets: 'c', lost: true }, {}]
  assert.deepEqual(presentVersions(serviceWith(...tasks)), ['a', 'b'])
  assert.deepEqual(presentVersions(serviceWith({ ready: true })), [''])
  assert.deepEqual(presentVersions({ ...serviceWith(), isHeld: true }), [''])
})
