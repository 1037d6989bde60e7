import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { hostSettingsFromJson } from '../../src/api/swarm/host/host-settings.ts'
import type { ServiceHostConfig } from '../../src/api/engine/service-host-json.ts'
import type { ServiceSpec, TaskSpec } from '../../src/api/generated/specs.ts'
import type { StoreView } from '../store/object-store.ts'
import { checkPowers, withHostSettings } from './host-settings.ts'

function spec(host?: ServiceHostConfig, task: Draft<TaskSpec> = {}): ServiceSpec {
  return make('ServiceSpec', {
    annotations: { name: 'web' },
    task: { ...task, container: { image: 'x', host: hostSettingsFromJson(host), ...task.container } },
  })
}
const clusterThatAllows = (powers: string): StoreView =>
  ({ cluster: () => ({ spec: { annotations: { labels: { 'shoal.allow': powers } } } }) }) as unknown as StoreView

test('an update without host settings keeps them, and one with empty settings removes them', () => {
  const before = spec({ Privileged: true })
  assert.deepEqual(withHostSettings(spec(), before), before)
  assert.equal(withHostSettings(spec({}), before).task?.container?.host, undefined)
  assert.deepEqual(withHostSettings(spec({})), spec())
})

test('a network mode replaces the networks, and aliases are added to each of them once', () => {
  const networks = [{ target: 'n1', aliases: ['web'] }, { target: 'host' }]
  const targets = ({ task }: ServiceSpec): unknown => task?.networks.map(({ target, aliases }) => [target, ...aliases])
  assert.deepEqual(targets(withHostSettings(spec({ NetworkMode: 'none' }, { networks }))), [['none']])
  const named = withHostSettings(spec({ Aliases: ['db'] }, { networks }))
  assert.deepEqual(targets(named), [['n1', 'web', 'db'], ['host']])
  assert.deepEqual(withHostSettings(named), named)
  assert.deepEqual(targets(withHostSettings(spec(undefined, { networks }), named)), targets(named))
})

test('a service gets new powers over hosts only if the cluster allows them, and keeps those it has', () => {
  const asked = spec({ Devices: [{ PathOnHost: '/dev/a' }], PidMode: 'host', ShmSize: 5 })
  const allow = /power-not-allowed|"devices: \/dev\/a", "pid: host".*--allow devices,host-namespaces$/
  assert.throws(() => checkPowers(clusterThatAllows(''), asked), allow)
  assert.throws(() => checkPowers(clusterThatAllows('devices'), asked), /"pid: host".*--allow devices,host-namespaces$/)
  checkPowers(clusterThatAllows('devices, host-namespaces'), asked)
  checkPowers(clusterThatAllows('privileged'), asked)
  checkPowers(clusterThatAllows(''), asked, asked)
  checkPowers(clusterThatAllows(''), spec({ ShmSize: 5, CpusetCpus: '0', IpcMode: 'none' }))
})
