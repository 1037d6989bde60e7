/** A file that a command cannot read or write is named in its error, and the daemon is not blamed. */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { after, test } from 'node:test'
import { TABLE } from '../../../src/cli/command-table.ts'
import { runCommandLine } from '../../../src/cli/command/run-command-line.ts'
import { explainFileError } from '../../../src/cli/file-error.ts'
import { ApiClient } from '../../../src/client/api-client.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'

const folder = mkdtempSync(join(tmpdir(), 'shoal-files-'))
const [socket, missing, isFolder] = ['api.sock', 'none/file', 'folder'].map(name => join(folder, name)) as [
  string,
  string,
  string,
]
for (const path of [isFolder, join(folder, 'context')]) mkdirSync(path)
writeFileSync(join(folder, 'context/Dockerfile'), 'FROM scratch\n')
const daemon = createServer((request, response) => request.resume().on('end', () => response.end('{}'))).listen(socket)
after(() => {
  daemon.close().closeAllConnections()
  rmSync(folder, { recursive: true })
})

async function errorOf(words: readonly string[]): Promise<string> {
  const client = new ApiClient(async () => ({ kind: 'unix', path: socket }))
  const context = {
    api: () => client,
    clock: new SystemClock(),
    stdin: Readable.from([]),
    stdout: new PassThrough(),
    stderr: new PassThrough(),
    environment: { DOCKER_CONFIG: folder, SHOAL_BACKUP_PASSPHRASE: 'a long passphrase' },
    signal: new AbortController().signal,
    setExitCode: () => {},
  }
  return runCommandLine(context, TABLE, words).then(() => String(context.stderr.read()), explainFileError)
}

for (const line of [
  'swarm restore FILE',
  'swarm verify FILE',
  'swarm backup FILE',
  'swarm verify --passphrase-file FILE x',
  'swarm ca --rotate --ca-cert FILE --ca-key FILE',
  'load -i FILE',
  'import FILE',
  'save -o FILE busybox',
  'export -o FILE web',
  'secret create name FILE',
  'config create name FILE',
  'context import name FILE',
  'context create name --docker host=tcp://127.0.0.1:1,ca=FILE',
  'create --env-file FILE busybox',
  'create --label-file FILE busybox',
  'create --security-opt seccomp=FILE busybox',
  'create --cidfile FILE busybox',
  'service create -d --env-file FILE busybox',
  'stack config -c FILE',
  'stack deploy --plan FILE shop',
  'volume backups --settings FILE data',
  `build --secret id=a,src=FILE ${join(folder, 'context')}`,
  `build -f FILE ${join(folder, 'context')}`,
])
  test(`the error of "${line.replace(folder, '.')}" names a file that is missing or a folder`, async () => {
    for (const path of [missing, isFolder]) {
      const message = await errorOf(line.replaceAll('FILE', path).split(' '))
      assert.ok(message.includes(path), message)
      assert.doesNotMatch(message, /daemon|\.new\b/)
    }
  })
