import assert from 'node:assert/strict'
import { PassThrough, Writable } from 'node:stream'
import { test } from 'node:test'
import { ask, askHidden, confirm } from './ask.ts'
import type { CliContext } from './cli-context.ts'
import { SWARM_UNLOCK } from './commands/swarm/unlock.ts'

function contextWith(input: string): CliContext {
  const stdin = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => undefined })
  stdin.end(input)
  const sink = new Writable({ write: (_chunk, _encoding, done) => done() })
  return { stdin, stdout: sink, signal: new AbortController().signal } as unknown as CliContext
}

test('a prompt accepts only y as a yes', async () => {
  const answers = await Promise.all(['y\n', 'Y\n', 'n\n', 'yes\n', ''].map(input => confirm(contextWith(input), '?')))
  assert.deepEqual(answers, [true, true, false, false, false])
})

test('prompts read one line each from piped answers', async () => {
  const context = contextWith('me\nsecrex\u007ft\r')
  assert.deepEqual([await ask(context, 'Name: '), await askHidden(context, 'Password: ')], ['me', 'secret'])
})

test('swarm unlock does not echo the key on a terminal', async t => {
  const context = contextWith('SWMKEY-1-abc\r')
  const [setRawMode, post] = [t.mock.fn(), t.mock.fn()]
  Object.assign(context.stdin, { setRawMode })
  await SWARM_UNLOCK.run({ ...context, api: () => ({ post }) } as never, { flags: {} } as never)
  assert.deepEqual(setRawMode.mock.calls[0]?.arguments, [true])
  assert.deepEqual(post.mock.calls[0]?.arguments, ['/swarm/unlock', { UnlockKey: 'SWMKEY-1-abc' }])
})
