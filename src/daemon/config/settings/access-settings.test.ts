import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseDaemonConfig } from '../daemon-config.ts'

const parse = (line: string) => parseDaemonConfig(line.split(' '))

test('the dashboard needs an address with a port, and a certificate', () => {
  const files = '--dashboard-cert c --dashboard-key k'
  assert.deepEqual(parse(`--dashboard tcp://[::]:7443 ${files}`).dashboard, { host: '::', port: 7443 })
  assert.throws(() => parse('--dashboard tcp://0.0.0.0:7443'), /HTTPS only/)
  for (const address of ['7443', 'tcp://host', 'tcp://host:70000', 'unix:///run/x'])
    assert.throws(() => parse(`--dashboard ${address} ${files}`), /give tcp:\/\/HOST:PORT/)
})

test('roles need verified certificates and known names of roles', () => {
  assert.deepEqual(parse('--tlsverify --api-role ada=viewer').apiRoles, { ada: 'viewer' })
  assert.throws(() => parse('--tls --api-role ada=viewer'), /needs tlsverify/)
  assert.throws(() => parse('--tlsverify --api-role ada=root'), /one of viewer, operator, admin/)
})
