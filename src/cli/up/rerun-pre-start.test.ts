import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StackChange } from '../../api/engine/stack-json.ts'
import { COMPOSE_SERVICE_LABEL } from '../../api/swarm/stack.ts'
import { withPreStartReruns } from './rerun-pre-start.ts'

const SPECS = ['web', 'web-pre-start-1', 'web-pre-start-2', 'api', 'api-pre-start-1'].map(name => ({
  Name: `shop_${name}`,
  Labels: { [COMPOSE_SERVICE_LABEL]: name },
}))

async function forcedBy(Path: string): Promise<readonly unknown[]> {
  const change: StackChange = { Kind: 'service', Name: 'shop_web', Action: 'update', Fields: [{ Path, After: 1 }] }
  const running = SPECS.map(Spec => ({ Spec }))
  const { Services } = await withPreStartReruns({ Services: SPECS }, running, async () => ({ Changes: [change] }))
  return (Services ?? []).filter(({ TaskTemplate }) => TaskTemplate?.ForceUpdate === 1).map(({ Name }) => Name)
}

test('the steps of a service run again if it gets new containers, but not if it is scaled', async () => {
  assert.deepEqual(await forcedBy('TaskTemplate.ContainerSpec.Image'), ['shop_web-pre-start-1', 'shop_web-pre-start-2'])
  assert.deepEqual(await forcedBy('Mode.Replicated.Replicas'), [])
})

test('a first deployment needs no further plan', async () => {
  const request = { Services: SPECS }
  assert.equal(await withPreStartReruns(request, [], () => assert.fail('planned')), request)
})
