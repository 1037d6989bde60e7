import assert from 'node:assert/strict'
import { test } from 'node:test'
import { definitionText, ignorePatterns } from './definition-files.ts'

test('patterns of a .dockerignore reach the client cleaned', () => {
  const text = '\ufeff# comment\n\n/node_modules/\r\n  ! /keep/me \n**/*.md\n./a/../b\n #name\n./\n!\n'
  const patterns = ignorePatterns(definitionText('.dockerignore', Buffer.from(text)))
  assert.deepEqual(patterns, ['node_modules', '!keep/me', '**/*.md', 'b', '#name', '.', '!'])
})
