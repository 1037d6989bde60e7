import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { CliContext } from '../cli-context.ts'
import { LiveLines } from './live-lines.ts'

test('without a terminal, a countdown is printed once', () => {
  const printed: string[] = []
  const stdout = { write: (text: string) => printed.push(text) } as unknown as CliContext['stdout']
  const lines = new LiveLines({ stdout }, false)
  lines.show(['web: 1 of 2'])
  for (const seconds of [10, 9, 1]) lines.show([`web: 2 of 2, monitored for ${seconds} more seconds`])
  lines.show(['web: 2 of 2, done'])
  assert.deepEqual(printed, ['web: 1 of 2\n', 'web: 2 of 2, monitored for 10 more seconds\n', 'web: 2 of 2, done\n'])
})
