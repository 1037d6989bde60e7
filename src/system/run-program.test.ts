import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { isStartError, runProgram, STDERR_CHARACTERS_MAX } from './run-program.ts'

test('a program gets its input and environment, and its status is no error', async () => {
  const { signal } = new AbortController()
  const options = { input: 'in ', environment: { WORD: 'out' }, signal }
  const result = await runProgram(['/bin/sh', '-c', '/bin/cat; echo $WORD; echo oh >&2; exit 3'], options)
  assert.deepEqual(result, { status: 3, endedBy: undefined, stdout: 'in out\n', stderr: 'oh' })
  assert.deepEqual(getEventListeners(signal, 'abort'), [])
})

test('the result has the signal that ended a program, and the end of its error output', async () => {
  const { status, endedBy, stderr } = await runProgram(['sh', '-c', 'cat; seq 9999 >&2; kill -9 $$'])
  assert.deepEqual([status, endedBy], [1, 'SIGKILL'])
  assert.ok(stderr.endsWith('\n9999') && stderr.length <= STDERR_CHARACTERS_MAX)
})

test('a missing program is told apart from a failing input', async () => {
  await assert.rejects(runProgram(['/no/such/program'], { input: 'in' }), isStartError)
  const why = new Error('why')
  const input = new Readable({ read: () => void input.destroy(why) })
  await assert.rejects(runProgram(['cat'], { input }), error => error === why && !isStartError(error))
})

test('an abort ends the program', async () => {
  const abort = new AbortController()
  const running = runProgram(['cat'], { signal: abort.signal, input: new Readable({ read: () => undefined }) })
  const why = new Error('why')
  abort.abort(why)
  await assert.rejects(running, why)
})
