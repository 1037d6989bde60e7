import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadTexts } from '../../../test/support/stack-files.ts'
import { convertStack } from './convert-stack.ts'

async function convert(volume: string, isShoal: boolean): Promise<readonly string[]> {
  const model = await loadTexts({ 'stack.yaml': `services:\n  web:\n    image: x\n    volumes: ['${volume}']\n` })
  return convertStack({ stack: 's', model, isShoal }).warnings
}

test('a folder of Windows is refused as a source, except for Docker, whose Desktop shares it', async () => {
  for (const source of ['C:\\app\\conf', 'c:/app', '\\\\server\\share']) {
    await assert.rejects(convert(`${source}:/conf`, true), /stack\.yaml:4:\d+: .* is a path of Windows.* a config/)
    assert.deepEqual(await convert(`${source}:/conf`, false), [])
  }
})

test('a folder of a Mac as a source gets a warning', async () => {
  assert.match((await convert('/Users/me/conf:/conf', true)).join(), /volumes\[0\]: .* looks like a path of macOS/)
  assert.deepEqual(await convert('/srv/conf:/conf', true), [])
})

test('a relative source gets a warning with the path that the nodes must have', async () => {
  assert.match((await convert('./conf:/conf', true)).join(), /\.\/conf becomes \/.*\/conf, which each node must have/)
})
