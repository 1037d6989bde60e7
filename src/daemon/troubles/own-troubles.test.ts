import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MANAGER_RECOVERY_HINT } from '../../base/manager-recovery-hint.ts'
import { ownTroubles } from './own-troubles.ts'

test('the steps for a damaged manager are shown whole, however long the cause is', () => {
  const reason = `the log in /${'long/'.repeat(100)} is damaged. ${MANAGER_RECOVERY_HINT}`
  const node = { type: 'node', id: 'n', name: 'h1' } as const
  const host = { node, disk: undefined, ingressProblem: undefined }
  const [trouble] = ownTroubles({ ...host, disconnection: { reason, kind: 'unreachable' } }, 0)
  assert.equal(trouble?.remedy, `${MANAGER_RECOVERY_HINT}.`)
  assert.doesNotMatch(trouble.cause, /leave/)
})
