import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PluginConfig } from '../../../src/api/engine/plugin-json.ts'
import { checkPrivileges, checkRunnable, parsePluginConfig, privilegesOf } from './plugin-config.ts'
import { assign, settingsOf, stillSettable } from './plugin-settings.ts'

const parse = (config: unknown): PluginConfig => parsePluginConfig(Buffer.from(JSON.stringify(config)))
const env = (name: string, value: string | null): object => ({ name, value, settable: ['value'] })

test('config.json is read in any case, and a wrong type names its field', () => {
  const { PropagatedMount, Env } = parse({ propagatedmount: '/mnt', ENV: null })
  assert.deepEqual([PropagatedMount, Env], ['/mnt', null])
  assert.throws(() => parse({ mounts: [{ options: 'rbind' }] }), /Mounts\[0\]\.Options must be a list of strings/)
  assert.throws(() => parse([]), /it must be an object/)
  assert.throws(() => parsePluginConfig(Buffer.from('{')), { code: 'invalid-plugin-config' })
})

test('a plugin needs a type, an entrypoint, and a socket inside its folder', () => {
  const types = ['docker.volumedriver/1.0']
  const check = (config: object) => () => checkRunnable('p', parse({ entrypoint: ['/p'], ...config }))
  check({ interface: { types, socket: 'p.sock' } })()
  assert.throws(check({ interface: { socket: 'p.sock' } }), /interface.types is empty/)
  assert.throws(check({ interface: { types, socket: '../p.sock' } }), /socket must be a file name/)
  assert.throws(check({ interface: { types, socket: 'p.sock' }, entrypoint: [] }), /entrypoint is empty/)
})

test('privileges match in any order, and only all of them', () => {
  const config = parse({ pidhost: true, linux: { allowAllDevices: true, capabilities: ['CAP_A', 'CAP_B'] } })
  const needed = privilegesOf(config)
  assert.deepEqual(
    needed.map(({ Name }) => Name),
    ['host pid namespace', 'allow-all-devices', 'capabilities'],
  )
  checkPrivileges(config, [{ Name: 'capabilities', Value: ['CAP_B', 'CAP_A'] }, ...needed.slice(0, 2)])
  const fewer = [...needed.slice(0, 2), { Name: 'capabilities', Value: ['CAP_A'] }]
  assert.throws(() => checkPrivileges(config, fewer), { code: 'incorrect-privileges' })
})

test('a new version keeps what was set and is still settable, and brings its own defaults', () => {
  const old = parse({ env: [env('A', '1'), env('B', '1'), env('C', null)] })
  const assignments = assign(old, assign(old, [], ['A=first']), ['A.value=x=y', 'C=3'])
  assert.deepEqual(settingsOf(old, assignments).Env, ['A=x=y', 'B=1', 'C=3'])
  const next = parse({ env: [env('A', '2'), env('B', '2'), { name: 'C', value: 'fixed' }] })
  assert.deepEqual(settingsOf(next, stillSettable(next, assignments)).Env, ['A=x=y', 'B=2', 'C=fixed'])
})
