import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../api/codec/codec.ts'
import { overviewJson } from './api.ts'

test('problems with the same cause each say what has failed', () => {
  const failure = { message: 'the repository does not answer' }
  const overview = make('BackupOverview', { plan: { failure, retentionFailure: failure, testFailure: failure } })
  assert.deepEqual(overviewJson(overview, undefined).Plan?.Problems, [
    'the repository does not answer',
    'old backups were not removed: the repository does not answer',
    'the test has failed: the repository does not answer',
  ])
})
