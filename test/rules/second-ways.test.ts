import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { findSecondWays, JOBS } from './second-ways.ts'

const ROOT = join(import.meta.dirname, '../../..')

const EXAMPLES: Readonly<Record<string, string>> = {
  'parse a duration': String.raw`/(\d+)(ms|s|m|h)/g`,
  'print a duration': "return 'About an hour'",
  'stop a task': "plan.desire(task, 'shutdown')",
  'parse a size': String.raw`/^(\d+)([bkmg]?)$/i`,
  poll: 'while (!isReady())\n  await this.#clock.sleep(POLL_MS, signal)',
  'delay a retry': 'Math.min(MAX_MS, FIRST_MS * 2 ** (attempt - 1))',
  'wait or abort': "signal.addEventListener('abort', () => reject(signal.reason))",
  'run a program': "import { execFile } from 'node:child_process'",
  'replace a file': 'const fresh = `${path}.new`\nwriteFileSync(fresh, text)\nrenameSync(fresh, path)',
  'copy a file that may shrink meanwhile': "import { copyFile } from 'node:fs/promises'",
  'fetch a URL': 'await fetch(url)',
  "read Node's private properties": 'socket._handle.fd',
  'compute a SHA-256': "createHash('sha256')",
  "find a node's zone": "labels['topology.kubernetes.io/zone']",
  'recognise an error for which hasRemoteCode() has no code': "messageOf(error).includes('no longer holds')",
}

test('a second way of each job is found, except in its home and in tests', () => {
  for (const { job, home } of JOBS) {
    const text = `\n${EXAMPLES[job] ?? ''}`
    const sources = ['src/cli/a.ts', 'src/cli/a.test.ts', 'test/a.ts', home].map(path => ({ path, text }))
    assert.deepEqual(findSecondWays(sources), [{ path: 'src/cli/a.ts', line: 2, text: `to ${job}, use ${home}` }])
  }
})

test('matching the text of an error is a fault only in the command line', () => {
  const clients = ['src/client/a.ts', 'src/machine/a.ts', 'src/features/a/cli.ts', 'src/features/a/cli/b.ts']
  const sources = [...clients, 'agent/a.ts'].map(path => ({ path, text: '/is in use/.test(error.message)' }))
  assert.deepEqual(
    findSecondWays(sources).map(({ path }) => path),
    clients,
  )
})

test('every home exists, and every exception is still needed', () => {
  for (const { home, sign, exceptions = {} } of JOBS) {
    assert.ok(existsSync(join(ROOT, home)), home)
    for (const path of Object.keys(exceptions)) assert.ok(sign.test(readFileSync(join(ROOT, path), 'utf8')), path)
  }
})
