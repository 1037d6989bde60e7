import assert from 'node:assert/strict'
import { test } from 'node:test'
import { shrink } from './shrink.ts'
import type { Story } from './story.ts'

test('shrinking keeps only the steps, hosts, services and settings that the failure needs', async () => {
  const web = { name: 'web', image: 'app:1', replicas: 3, port: 80, labels: { a: '1', b: '2' } }
  const deploy = (...services: readonly object[]) => ({ afterMs: 10, kind: 'deploy', args: { file: { services } } })
  const step = (kind: string, afterMs = 10) => ({ afterMs, kind, args: {} })
  const steps = [deploy(web, { name: 'db', image: 'app:2' }), step('drain'), step('scale'), step('kill'), step('rm')]
  const fails = async (story: Story): Promise<boolean> => /"port".*"b".*"scale"/.test(JSON.stringify(story))
  assert.deepEqual(await shrink({ seed: 1, managers: 3, workers: 1, steps }, fails), {
    ...{ seed: 1, managers: 1, workers: 0 },
    steps: [deploy({ name: 'web', image: 'app:1', port: 80, labels: { b: '2' } }), step('scale', 20)],
  })
})
