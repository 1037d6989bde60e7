import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatGitSource, parseGitSource } from './git-source.ts'

test('addresses are read as forges show them', () => {
  const cases = {
    ' git@Example.com:acme/ops.git#release/1.x:./apps\\shop/\r\n': [
      'git@Example.com:acme/ops.git#release/1.x:apps/shop',
      'ssh://example.com:22',
    ],
    'git@ssh.dev.azure.com:v3/acme/ops/ops': ['git@ssh.dev.azure.com:v3/acme/ops/ops', 'ssh://ssh.dev.azure.com:22'],
    'ssh://git@[2001:db8::1]:2222/ops#:shop': ['ssh://git@[2001:db8::1]:2222/ops#:shop', 'ssh://[2001:db8::1]:2222'],
    'https://ada@example.com/acme/ops#main': ['https://example.com/acme/ops#main', 'https://example.com:443'],
  }
  for (const [given, expected] of Object.entries(cases)) {
    const source = parseGitSource(given)
    assert.deepEqual([formatGitSource(source), source.server.origin], expected)
  }
  assert.equal(parseGitSource('https://ada@example.com/ops').username, 'ada')
})

test('local paths, other transports, options and credentials are refused without being repeated', () => {
  const refused = [
    ...['', '/srv/ops.git', 'C:\\ops', 'file:///srv/ops', 'ext::sh', 'http://example.com/ops', 'git://example.com/ops'],
    ...['-oProxyCommand=x:ops', 'ssh://-oProxyCommand=x/ops', 'git@example.com:--upload-pack=x', 'https://example.com'],
    ...[
      'git@example.com:ops#--all',
      'git@example.com:ops#a*',
      'git@example.com:ops#main:../x',
      'git@example.com:o\nps',
    ],
    ...['https://a:hunter2@example.com/ops', 'a:hunter2@example.com:ops', 'https://example.com/ops?token=hunter2'],
    `https://ghp_hunter2${'x'.repeat(29)}@example.com/ops`,
  ]
  for (const text of refused)
    assert.throws(
      () => parseGitSource(text),
      (error: Error) => error.message.startsWith('invalid address') && !error.message.includes('hunter2'),
      text,
    )
})
