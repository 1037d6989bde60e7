import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Diagnosis, UnreadNode } from '../model.ts'
import { describeDiagnosis } from './why.ts'

function rowWith(UnreadNodes: readonly UnreadNode[]): string {
  const diagnosis: Diagnosis = {
    ...{ Service: { ID: 'web', Name: 'web' }, IsRouted: true, UnreadNodes },
    ...{ Deployments: [], Tasks: [], Paths: [], RecentPaths: [], Series: { Range: '1h', StepMs: 1, Points: [] } },
    Recent: { Seconds: 60, Figures: { Requests: 0, Errors: 0, Unanswered: 0 } },
    Verdict: { Cause: 'unknown', Title: '', Evidence: '', Remedy: '' },
  }
  return describeDiagnosis(diagnosis, 0).split('\n')[1]?.replace(/ +/g, ' ') ?? ''
}

test('no requests are shown as 0 only if all nodes gave figures', () => {
  assert.match(rowWith([]), /^last 60s 0 0 0 -/)
  assert.match(rowWith([{ Node: 'tern', Reason: 'did not answer' }]), /^last 60s( -)+$/)
})
