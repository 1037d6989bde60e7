import assert from 'node:assert/strict'
import type { IncomingMessage } from 'node:http'
import { test } from 'node:test'
import { VIA_HEADER, type Role } from '../../api/dashboard/access.ts'
import { Callers } from './callers.ts'

function callerOf(CN: unknown, roles: Readonly<Record<string, Role>>): string {
  const socket = { getPeerCertificate: () => ({ subject: { CN } }) }
  const incoming = { socket, headers: { [VIA_HEADER]: 'dashboard' } } as unknown as IncomingMessage
  const { role, via } = new Callers(() => roles).ofCertificate(incoming)
  return `${role ?? 'none'} ${via}`
}

test('a certificate has the role of its name, and only an admin may say that it is a dashboard', () => {
  assert.equal(callerOf('ada', {}), 'admin tcp+dashboard')
  assert.equal(callerOf('ada', { ada: 'operator', '*': 'viewer' }), 'operator tcp')
  for (const name of ['bob', 'constructor', undefined, ['ada', 'bob']]) {
    assert.equal(callerOf(name, { ada: 'admin', '*': 'viewer' }), 'viewer tcp')
    assert.equal(callerOf(name, { ada: 'admin' }), 'none tcp')
  }
})
