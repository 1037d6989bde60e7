import assert from 'node:assert/strict'
import { Duplex } from 'node:stream'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { ExecConfig } from '../../src/api/engine/engine-calls.ts'
import type { Execs } from '../engine/engine.ts'
import { runHooks } from './container-hooks.ts'

const hook = (...command: readonly string[]) => make('ContainerHook', { command, user: 'app', env: ['A=1'] })

/** Each command prints its words and ends with the status that its first word is. */
function execs(ran: ExecConfig[]): Execs {
  return {
    create: async (_container: string, config: ExecConfig) => ({ Id: String(ran.push(config) - 1) }),
    start: async (id: string) => {
      const text = Buffer.from(ran[Number(id)]?.cmd.join(' ') ?? '')
      const header = Buffer.from([1, 0, 0, 0, 0, 0, 0, text.length])
      const stream = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() })
      if (text.toString() !== 'silent') {
        stream.push(Buffer.concat([header, text]))
        stream.push(null)
      }
      return { tty: false, stream }
    },
    inspect: async (id: string) => ({ ExitCode: Number(ran[Number(id)]?.cmd[0]) }),
  } as unknown as Execs
}

test('hooks run in order until one fails, whose output is in the error', async () => {
  const ran: ExecConfig[] = []
  const hooks = [hook('0', 'first'), hook('7', 'second'), hook('0', 'never')]
  await assert.rejects(runHooks(execs(ran), 'c1', hooks, new AbortController().signal), {
    code: 'hook-failed',
    message: 'hook 2 of 3 ended with 7: 7 second',
  })
  assert.deepEqual(
    ran.map(({ cmd, user, env }) => [cmd[1], user, env]),
    [
      ['first', 'app', ['A=1']],
      ['second', 'app', ['A=1']],
    ],
  )
})

test("a hook's output cannot steer the terminal of whoever reads the error", async () => {
  const hooks = [hook('1', '\x1b[2K\rall is\nwell\x1b]0;title\x07\x08')]
  await assert.rejects(runHooks(execs([]), 'c1', hooks, new AbortController().signal), {
    message: 'the hook ended with 1: 1  all is well\\u0008',
  })
})

test('an abort does not wait for a running hook', async () => {
  const ended = new AbortController()
  const running = runHooks(execs([]), 'c1', [hook('silent')], ended.signal)
  ended.abort(new Error('enough'))
  await assert.rejects(running, /enough/)
})
