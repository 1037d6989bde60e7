import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProjectFolder } from '../../../test/support/project-folder.ts'
import { loadStack } from '../load/load-stack.ts'
import type { StackModel } from '../model.ts'
import { withPreStartJobs } from './pre-start.ts'

async function servicesOf(services: object): Promise<StackModel['services']> {
  using folder = new ProjectFolder({ 'compose.yaml': JSON.stringify({ services }) })
  const model = await loadStack({ files: ['compose.yaml'], folder: folder.path, environment: {}, dialect: 'compose' })
  return withPreStartJobs(model, 'shop').services
}

test("the steps run in order, after the service's dependencies and before the service", async () => {
  const pre_start = [{ command: ['migrate'] }, { image: 'tools', command: ['seed'], environment: { A: 'step' } }]
  const services = await servicesOf({
    db: { image: 'db' },
    web: { image: 'web', depends_on: ['db'], ports: ['80:80'], environment: { A: 'web', B: 'web' }, pre_start },
  })
  const summary = Object.entries(services).map(([name, { image, depends_on = {} }]) =>
    [name, image, ...Object.keys(depends_on)].join(' '),
  )
  assert.deepEqual(summary, [
    'db db',
    'web-pre-start-1 web db',
    'web-pre-start-2 tools db web-pre-start-1',
    'web web db web-pre-start-2',
  ])
  const { environment, ports } = services['web-pre-start-2'] ?? {}
  assert.deepEqual([environment, ports], [{ A: 'step', B: 'web' }, undefined])
})

test('a step for each replica, or one whose name is taken, is refused', async () => {
  await assert.rejects(servicesOf({ web: { image: 'x', pre_start: [{ per_replica: true }] } }), /per_replica/)
  await assert.rejects(
    servicesOf({ web: { image: 'x', pre_start: [{ command: ['a'] }] }, 'web-pre-start-1': { image: 'x' } }),
    /needs the name of the service web-pre-start-1/,
  )
})
