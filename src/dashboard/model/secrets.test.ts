import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Service } from '../../api/engine/swarm-json.ts'
import { consumersOf, decodeData, encodeData, isManaged } from './secrets.ts'

const KEY = { ID: 'new', Spec: { Name: 'key' }, OutdatedServices: ['api'] }

function service(Name: string, ...secrets: readonly (readonly [name: string, id: string])[]): Service {
  const Secrets = secrets.map(([SecretName, SecretID]) => ({ SecretName, SecretID }))
  return { ID: Name, Spec: { Name, TaskTemplate: { ContainerSpec: { Image: 'web', Secrets } } } }
}

test('the services that mount a secret are found by its name, also those with an earlier version', () => {
  const all = [service('web', ['key', 'new']), service('db', ['other', 'x']), service('api', ['key', 'old'])]
  assert.deepEqual(consumersOf('secret', KEY, all), [
    { id: 'api', name: 'api', isOutdated: true },
    { id: 'web', name: 'web', isOutdated: false },
  ])
  assert.deepEqual(consumersOf('config', KEY, all), [])
})

test("certificates and the backups' settings are Shoal's to change", () => {
  const names = ['certificate.shop.example.com', 'shoal.backups', 'shop_certificate.pem']
  assert.deepEqual(
    names.map(Name => isManaged({ Spec: { Name } })),
    [true, true, false],
  )
})

test('a value keeps its spaces, newlines and letters beyond ASCII', () => {
  const value = ' pässwörd 🔑\n'
  assert.equal(encodeData(value), Buffer.from(value).toString('base64'))
  assert.equal(decodeData(encodeData(value)), value)
})
