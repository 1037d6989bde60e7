import assert from 'node:assert/strict'
import { test } from 'node:test'
import { auditText } from './audit-text.ts'

test('an entry of the audit log reads as a sentence, without long ids', () => {
  const text = (Action: string, id: string, Status = 200): string =>
    auditText({ Time: '', Who: 'root', Role: 'admin', Via: 'socket', Action, Object: id, Status }, undefined)
  assert.equal(text('exec start', 'a'.repeat(114)), 'ran a command in a container, via socket')
  assert.equal(text('container stop', 'b'.repeat(64)), 'stopped the container bbbbbbbbbbbb, via socket')
  assert.equal(text('swarm unlock', ''), 'requested swarm unlock, via socket')
  assert.equal(text('stack rollback', '$&', 403), 'was refused stack rollback $&, via socket (status 403)')
})
