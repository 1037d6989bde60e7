import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable, Writable } from 'node:stream'
import { after, before, test } from 'node:test'
import { ApiClient } from '../../../src/client/api-client.ts'
import { findCommand } from '../../../src/cli/command/find-command.ts'
import { parseInput } from '../../../src/cli/command/parse.ts'
import { ENTRIES } from '../../../src/cli/command-table.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { words } from '../../hosts/long/compatibility/cases/case.ts'
import { RecordingApi, type Sent } from './recording-api.ts'
import { FILES } from './thing-lines.ts'

let api: RecordingApi
before(async () => {
  api = await RecordingApi.listen()
  for (const [name, data] of Object.entries(FILES)) writeFileSync(join(api.folder, name), data)
})
after(async () => api[Symbol.asyncDispose]())

async function run(line: string): Promise<void> {
  const found = findCommand('shoal', ENTRIES, words(line.replaceAll('~dir', api.folder)))
  assert.ok(found.kind === 'command')
  const command = await found.entry.load()
  const client = new ApiClient({ kind: 'unix', path: api.socketPath })
  const sink = new Writable({ write: (_chunk, _encoding, done) => done() })
  await command.run(
    {
      api: () => client,
      clock: new SystemClock(),
      stdin: Readable.from([]),
      stdout: sink,
      stderr: sink,
      environment: { DOCKER_CONFIG: api.folder },
      signal: new AbortController().signal,
      setExitCode: () => {},
    },
    parseInput(command, found.rest),
  )
}

const recorded = JSON.parse(readFileSync('test/contracts/recorded/things.json', 'utf8')) as Record<
  string,
  readonly Sent[]
>
for (const [line, sent] of Object.entries(recorded))
  test(`'${line}' asks the daemon for what the docker CLI asks`, async () => {
    await run(line)
    assert.deepEqual(api.take(), sent)
  })
