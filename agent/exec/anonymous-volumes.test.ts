import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Mount } from '../../src/api/generated/specs.ts'
import { anonymousVolumeWarning } from './anonymous-volumes.ts'

function warningOf(declared: string, ...mounts: readonly Draft<Mount>[]): string {
  const task = make('Task', { spec: { container: { mounts } } })
  return anonymousVolumeWarning(task, { Mounts: [{ Type: 'volume', Destination: declared }] }) ?? ''
}

test("a mount one level above or below the image's volume is warned of", () => {
  const at = (target: string, type: Mount['type'] = 'volume'): Draft<Mount> => ({ type, source: 'db', target })
  assert.match(warningOf('/pg/data', at('/pg/')), /at \/pg\/data: what is written there does not reach db/)
  assert.match(warningOf('/pg/data', at('/pg', 'bind')), /anonymous volume at \/pg\/data/)
  assert.match(warningOf('/pg', at('/pg/data', 'cluster')), /written there, outside \/pg\/data, does not reach db/)
  assert.deepEqual(
    [
      warningOf('/pg/data', at('/pg/data/')),
      warningOf('/pg/data', at('/pg/database')),
      warningOf('/pg', at('/pg/settings.conf', 'bind')),
      warningOf('/app/cache', at('/app'), { type: 'volume', target: '/app/cache' }),
    ],
    ['', '', '', ''],
  )
})
