import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../codec/codec.ts'
import type { Mount, ServiceSpec } from '../../generated/specs.ts'
import { volumeLabelProblems } from './check-volumes.ts'
import { readVolumeSettings } from './volume-labels.ts'

const PLAIN: Draft<Mount> = { type: 'volume', source: 'db', target: '/db' }
const NFS: Draft<Mount> = { ...PLAIN, volume: { driver: { options: { type: 'nfs' } } } }

function specOf(settings: Record<string, string>, mounts = [PLAIN], more: Draft<ServiceSpec> = {}): ServiceSpec {
  const labels = Object.fromEntries(Object.entries(settings).map(([key, value]) => [`shoal.volume.${key}`, value]))
  return make('ServiceSpec', { annotations: { labels }, task: { container: { mounts } }, replicated: {}, ...more })
}

test('settings are read with blanks and in any case', () => {
  const { annotations } = specOf({ follow: ' Never', copies: '2 ', every: ' 1h30m', freeze: '0' })
  const { follows, copies, everyMs, freezeMs } = readVolumeSettings(annotations?.labels ?? {})
  assert.deepEqual([follows, copies, everyMs, freezeMs], [false, 2, 5_400_000, 0])
})

test('labels that are wrong, misspelt or without effect are refused by name', () => {
  const cases: readonly (readonly [ServiceSpec, RegExp])[] = [
    [specOf({ copies: 'two' }), /copies: "two" is not a number/],
    [specOf({ copies: '6' }), /a number from 0 to 5/],
    [specOf({ every: '10' }), /every: "10" is not a duration/],
    [specOf({ copys: '1' }), /shoal.volume.copys is unknown/],
    [specOf({}, [PLAIN], { annotations: { labels: { 'shoal.volumes.copies': '1' } } }), /begin with shoal.volume\./],
    [specOf({ failover: '1m' }), /needs a copy to fail over to/],
    [specOf({ copies: '1', failover: '5s' }), /15s or more/],
    [specOf({ copies: '1' }, [NFS]), /copies needs a sticky volume/],
    [specOf({ copies: '1' }, [PLAIN], { replicated: undefined, global: {} }), /copies needs a sticky volume/],
    [specOf({ copies: '1', follow: 'never' }), /copies needs a sticky volume/],
  ]
  for (const [spec, problem] of cases) assert.match(volumeLabelProblems(spec).join(), problem)
  assert.deepEqual(volumeLabelProblems(specOf({ copies: '1', failover: '1m' }, [PLAIN, NFS])), [])
})

test('settings among the labels of containers are refused, unless the service has them too', () => {
  const labels = { 'shoal.volume.copies': '1' }
  const task = { container: { mounts: [PLAIN], labels } }
  assert.match(volumeLabelProblems(specOf({}, [], { task })).join(), /copies has no effect .*deploy\.labels/)
  assert.deepEqual(volumeLabelProblems(specOf({ copies: '1' }, [], { task })), [])
})
