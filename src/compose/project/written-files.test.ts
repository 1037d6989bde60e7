import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { ProjectFolder } from '../../../test/support/project-folder.ts'
import { loadStack } from '../load/load-stack.ts'
import { copiedFilesOf, isRefusedWrite, mayBecomeVolume } from './written-files.ts'

test('a refused write names the file, and a read-only file system', () => {
  using folder = new ProjectFolder({ '.env': { text: 'A=1', mode: 0o600 } })
  const file = { service: 'web', path: './.env', source: join(folder.path, '.env'), target: '/var/www/.env' }
  for (const line of [
    "chown: changing ownership of '/var/www/.env': Read-only file system",
    "Error: EROFS: read-only file system, open './.env'",
    'file_put_contents(/var/www/.env): Failed to open stream: Read-only file system',
    'open /var/www/html/../.env: read-only file system',
  ])
    assert.ok(isRefusedWrite(file, line), line)
  for (const line of [
    'info: can not modify /var/www/.env (read-only file system?)',
    'chown: /var/www/.env.bak: Read-only file system',
    'chown: /other/.env: Read-only file system',
    'cat: /var/www/.env: Permission denied',
  ])
    assert.ok(!isRefusedWrite(file, line), line)
})

test('a file becomes no volume for services that have their data on nodes of their own', async () => {
  const mayShare = async (volume: string): Promise<boolean> => {
    const service = (data: string) => ({ image: 'x', volumes: ['./a.conf:/a.conf', `${data}:/data`] })
    const compose = { services: { web: service('one'), worker: service(volume) }, volumes: { one: {}, two: {} } }
    using folder = new ProjectFolder({ 'compose.yaml': JSON.stringify(compose), 'a.conf': 'a' })
    const model = await loadStack({ files: ['compose.yaml'], folder: folder.path, environment: {}, dialect: 'compose' })
    return copiedFilesOf(model).some(file => mayBecomeVolume(file, model, model, name => name))
  }
  assert.deepEqual([await mayShare('one'), await mayShare('two')], [true, false])
})
