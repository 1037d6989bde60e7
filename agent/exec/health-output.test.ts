import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { failedCheckOutput } from './health-output.ts'

function outputOf(Output: string, ExitCode = 1): string | undefined {
  return failedCheckOutput(
    { State: { Health: { Log: [{ ExitCode, Output }] } }, Config: { Env: ['DB_PASSWORD=env-s3cret'] } },
    make('Task', { spec: { container: { secrets: [{ secretId: 's' }] } } }),
    { secret: () => make('Secret', { spec: { data: Buffer.from('file-s3cret\n') } }), config: () => undefined },
  )
}

test('the output of a failed health check is one short line without secrets', () => {
  assert.equal(outputOf('\x1b[31menv-s3cret\nfile-s3cret  pg://app:url-s3cret@db\n'), '*** *** pg://app:***@db')
  assert.equal(outputOf(`${'😀'.repeat(500)} refused`), `…${'😀'.repeat(192)} refused`)
  assert.deepEqual([outputOf('\n'), outputOf('fine', 0)], [undefined, undefined])
})
