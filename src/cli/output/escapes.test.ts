import assert from 'node:assert/strict'
import { PassThrough, Readable } from 'node:stream'
import { test } from 'node:test'
import type { ApiClient } from '../../client/api-client.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { TABLE } from '../command-table.ts'
import { runCommandLine } from '../command/run-command-line.ts'

const EVIL = 'a\x1b[2K\r\x9b1m\u202eb'
const Labels = { note: EVIL, 'com.docker.stack.namespace': EVIL }
const Spec = { Name: 'web', Labels, Mode: { Replicated: {} }, TaskTemplate: { ContainerSpec: { Image: EVIL } } }
const OBJECTS: Readonly<Record<string, object>> = {
  services: { ID: 's1', Spec },
  nodes: { ID: 'n1', Spec: { Labels }, Description: { Hostname: EVIL } },
  configs: { ID: 'c1', Spec: { Name: 'c', Labels, Data: Buffer.from(EVIL).toString('base64') } },
  tasks: { ID: 't1', ServiceID: 's1', NodeID: 'n1', Status: { State: 'failed', Err: `${EVIL}\nfake row` } },
}

async function outputOf(line: string): Promise<string> {
  const get = async (path: string): Promise<unknown> => {
    const [, kind = '', id] = path.split('/')
    return id === undefined ? [OBJECTS[kind] ?? []].flat() : (OBJECTS[kind] ?? {})
  }
  const stdout = new PassThrough()
  const context = {
    api: () => ({ get }) as unknown as ApiClient,
    clock: new SystemClock(),
    stdin: Readable.from([]),
    stdout,
    stderr: stdout,
    environment: {},
    signal: new AbortController().signal,
    setExitCode: () => {},
  }
  await runCommandLine(context, TABLE, line.split(' '))
  return String(stdout.read())
}

test('tables and summaries show control characters as escapes', async () => {
  for (const line of [
    ...['service ls', 'service ps --no-trunc web', 'node ls', 'config ls --format table{{.Labels}}'],
    ...['service', 'node', 'config'].map(kind => `${kind} inspect --pretty x`),
  ]) {
    const text = await outputOf(line)
    assert.match(text, /a\\u001b\[2K/, line)
    assert.doesNotMatch(text, /[\x1b\r\x9b\u202e]|^fake row/m, line)
  }
})

test('JSON and templates keep the data, and a table keeps the colours of its template', async () => {
  assert.deepEqual(JSON.parse(await outputOf('service inspect web')), [OBJECTS['services']])
  assert.equal(await outputOf('service inspect -f {{.Spec.Labels.note}} web'), `${EVIL}\n`)
  assert.match(await outputOf('service ls --format table\x1b[1m{{.Image}}'), /\n\x1b\[1ma\\u001b/)
})
