import assert from 'node:assert/strict'
import test from 'node:test'
import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { downgradesOf, foreignStackRisks, missingEnvFileRisks, unsetVariableRisks } from './check-plan.ts'

function spec(tag: string, fileTag: string, policy?: string): ServiceSpec {
  const Labels = { 'com.docker.stack.image': `app:${fileTag}`, ...(policy && { 'shoal.update': policy }) }
  return { Name: 'shop_app', Labels, TaskTemplate: { ContainerSpec: { Image: `app:${tag}` } } }
}

test("a return to the file's older tag needs consent, however the service has left it", async () => {
  const asks = async (running: ServiceSpec, wanted: ServiceSpec): Promise<boolean> =>
    (await downgradesOf({ Services: [wanted] }, [{ Spec: running }])).length > 0
  assert.equal(await asks(spec('1.1.0', '1.0.0', '^1'), spec('1.0.0', '1.0.0')), true, 'updates are turned off')
  assert.equal(await asks(spec('1.1.0', '1.0.0', '^1'), spec('1.0.0', '1.0.0', '~1.0')), true, 'or narrowed')
  assert.equal(await asks(spec('1.1.0', '1.0.0'), spec('1.0.0', '1.0.0')), true, 'or had ended before')
  assert.equal(await asks(spec('1.1.0', '1.0.0', '^1'), spec('1.0.0', '1.0.0', '^1')), false, 'the service stays')
  assert.equal(await asks(spec('1.2.0', '1.0.0', '^1'), spec('1.1.0', '1.1.0', '^1')), true, 'the file lags behind')
  assert.equal(await asks(spec('2.0.0', '1.0.0', '^1'), spec('1.0.0', '1.0.0', '^1')), true, 'set by hand')
  assert.equal(await asks(spec('1.1.0', '1.1.0'), spec('1.0.0', '1.0.0')), false, 'the file asks for it')
  assert.equal(await asks(spec('0.9.0', '1.0.0'), spec('1.0.0', '1.0.0')), false, 'it is no downgrade')
})

const withEnv = (...Env: readonly string[]): ServiceSpec => ({ Name: 'web', TaskTemplate: { ContainerSpec: { Env } } })

test('dropping variables needs consent while an optional env_file of the service is missing', () => {
  const risks = (service: string) =>
    missingEnvFileRisks({ Services: [withEnv('A=1')] }, new Map([[service, 'prod.env']]), [
      { Spec: withEnv('A=1', 'KEY=2') },
    ])
  assert.deepEqual(risks('web'), [
    { kind: 'variables', text: 'web would lose KEY, and its env_file prod.env is missing' },
  ])
  assert.deepEqual(risks('other'), [])
})

test('a variable without a value needs consent once', () => {
  const request = { Services: [withEnv('TOKEN', 'EMPTY=')] }
  assert.match(unsetVariableRisks(request, [])[0]?.text ?? '', /^web would start without TOKEN:/)
  assert.deepEqual(unsetVariableRisks(request, [{ Spec: withEnv('TOKEN') }]), [])
})

test("a stack that runs a service of an inactive profile is not taken for another project's", () => {
  const running = ['shop_backup', 'shop_old'].map(Name => ({ Spec: { Name } }))
  const request = { Services: [{ Name: 'shop_web' }] }
  assert.equal(foreignStackRisks('shop', request, running, []).length, 1)
  assert.deepEqual(foreignStackRisks('shop', request, running, ['shop_backup']), [])
})
