/** Stack files of applications that many people run, as their makers and users write them. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { loadStack } from '../../../src/compose/load/load-stack.ts'
import { writeStack } from '../../../src/compose/load/write-stack.ts'

const FOLDER = join(import.meta.dirname, '../../../../test/contracts/stack-files/apps')
const APPS = readdirSync(FOLDER).filter(name => name.endsWith('.yaml'))

/** The canonical file has absolute paths. */
function withoutRelative(content: object): unknown {
  return JSON.parse(JSON.stringify(content, (key, value: unknown) => (key === 'relative' ? undefined : value)))
}

test('stack files of well-known applications load, and their canonical files load to the same', async () => {
  assert.ok(APPS.length >= 30)
  for (const app of APPS) {
    const options = { folder: FOLDER, environment: { HOME: '/root', GITLAB_HOME: '/srv/gitlab', AIRFLOW_UID: '1000' } }
    const model = await loadStack({ ...options, files: [app] })
    assert.ok(Object.keys(model.services).length > 0, app)
    const again = await loadStack({ ...options, files: ['-'], stdin: Buffer.from(writeStack(model)) })
    const { warnings: _, unsetVariables: _unset, placeOf: __, version: ___, ...content } = model
    const { warnings: ____, placeOf: _____, version: ______, ...content2 } = again
    assert.deepEqual(withoutRelative(content2), withoutRelative(content), app)
  }
})
