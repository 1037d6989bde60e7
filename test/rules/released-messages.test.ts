/**
 * Released command lines (0.1.0 and 0.2.0) recognise some messages of the daemon by their text. They must keep working
 * against a newer daemon, so these words cannot change while those versions are supported.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { readSources } from './tidy.ts'

const ROOT = join(import.meta.dirname, '../../..')

/** The folder or file that writes each message, and the matched words. `${}` stands for an inserted value. */
const MESSAGES: Readonly<Record<string, readonly string[]>> = {
  'agent/build': ['needs emulation', 'did not complete successfully: exit code: ', 'returned a non-zero code'],
  'agent/engine/container': ['No such image: '],
  'agent/engine/image': ['No such image: '],
  'agent/exec': ['No such image: ', 'starting container failed'],
  'src/api/swarm/status-messages.ts': ['unhealthy container'],
  agent: ['executable file not found', 'context canceled'],
  'manager/control': ['is already in use by service', 'a deployer may not'],
  'manager/raft/': ['does not have a leader'],
  'manager/scheduler': ['no suitable node'],
  'manager/stack': ['no longer holds', 'left behind'],
  'manager/store': ['update out of sequence'],
  'src/api/swarm/node-disk.ts': ["'disk full'", "'disk nearly full'"],
  'src/api/swarm': [
    'has no access to ${}',
    "' after a failure'",
    "'noted by the managers'",
    "'warning: '",
    'paused on request',
    'to fetch the image',
    '`due to HTTP errors of task ${}: ',
  ],
  'src/api/swarm/stack-scope.ts': ['`the stack ${}'],
  'src/daemon/task-access': ['"swarm-task-access"'],
  'src/dashboard/gate': ['the token has expired, was revoked'],
  'src/features/pushed-images': [
    'pushed images need ${} on all managers; upgrade',
    'mounted folders need ${} on all managers; upgrade',
  ],
  'src/features/port-forward': ['to forward ports', 'on TCP port ${}', '`TCP port ${}'],
  'src/http/access': ['needs the role'],
  'src/http/convert': ['rpc error: code = ${} desc = ', "'Unimplemented'", "'Unavailable'", "'DeadlineExceeded'"],
  'src/http/server': ["page not found'"],
  'src/platform/files': ['has digest'],
}

/** Source text without comments and inserted values, and with concatenated strings joined. */
function normalize(text: string): string {
  return text
    .replace(/^\s*(\/\/|\/?\*).*/gm, '')
    .replace(/['"`] \+\s+['"`]/g, '')
    .replace(/\$\{[^{}]*\}/g, '${}')
}

test('the daemon still has each message that a released command line matches', () => {
  const sources = readSources(ROOT).filter(({ path }) => !/\.test\.ts$|\/cli\b/.test(path))
  const missing = Object.entries(MESSAGES).flatMap(([place, messages]) => {
    const texts = sources.filter(({ path }) => path.startsWith(place)).map(({ text }) => normalize(text))
    return messages.filter(words => !texts.some(text => text.includes(words))).map(words => `${place}: ${words}`)
  })
  assert.deepEqual(missing, [])
})
