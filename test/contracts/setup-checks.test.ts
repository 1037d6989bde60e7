/** The checks that run before setup changes anything. test/hosts/machines/setup.test.ts has those that need root. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { LEAST_KERNEL } from '../../src/base/host-needs.ts'

function checkNode(version: string, platform = 'linux'): string {
  const script = `Object.defineProperty(process, 'versions', { value: { node: '${version}' } })
    Object.defineProperty(process, 'platform', { value: '${platform}' })
    require('./deploy/setup/check-node.cjs')`
  const { status, stderr } = spawnSync(process.execPath, ['-e', script, '--', '--linux'], { encoding: 'utf8', env: {} })
  return `${status} ${stderr}`.trim()
}

test('only the versions of Node.js that package.json names are accepted', () => {
  for (const version of ['20.19.0', '22.12.0', '24.0.0', '26.1.0']) assert.equal(checkNode(version), '0')
  for (const version of ['18.20.4', '20.18.3', '22.11.0', '23.20.0'])
    assert.match(checkNode(version), /^1 Shoal needs Node.js .*nodejs\.org\S+$/)
})

test('on macOS and Windows, the demo names the commands that work there', () => {
  for (const platform of ['darwin', 'win32'])
    assert.match(checkNode('24.0.0', platform), /^1 .*start:docker.*install:cli/)
})

test('setup asks for the same kernel as machine add', () => {
  assert.equal(/^LEAST_KERNEL=(.*)/m.exec(readFileSync('deploy/setup/check-host.sh', 'utf8'))?.[1], LEAST_KERNEL)
})
