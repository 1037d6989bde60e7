import assert from 'node:assert/strict'
import { Readable, Writable } from 'node:stream'
import { test } from 'node:test'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import type { ApiClient, ApiRequest } from '../../client/api-client.ts'
import { runCommandLine } from '../command/run-command-line.ts'
import { TABLE } from '../command-table.ts'

const LOGIN = { auths: { 'reg.test': { auth: Buffer.from('ci:token').toString('base64') } } }
const SERVICE = {
  ID: 's1',
  Spec: { Name: 'web', TaskTemplate: { ContainerSpec: { Image: 'reg.test/app:1' } }, Mode: { Replicated: {} } },
}

/** @returns the user names that each POST of services was sent with */
async function usersOf(words: readonly string[], input = ''): Promise<readonly string[]> {
  const users: string[] = []
  const client = {
    get: async (path: string) => (path.startsWith('/services/') ? SERVICE : []),
    post: async () => ({ ID: 'n1' }),
    json: async (_method: string, path: string, { headers = {} }: ApiRequest) => {
      const auth = Buffer.from(String(headers['x-registry-auth'] ?? ''), 'base64url').toString()
      if (path.startsWith('/services')) users.push((JSON.parse(auth || '{}') as { username?: string }).username ?? '')
      return { ID: 's1' }
    },
  }
  const sink = new Writable({ write: (_chunk, _encoding, done) => done() })
  const context = {
    api: () => client as unknown as ApiClient,
    clock: new SystemClock(),
    stdin: Readable.from([Buffer.from(input)]),
    stdout: sink,
    stderr: sink,
    environment: { DOCKER_AUTH_CONFIG: JSON.stringify(LOGIN), DOCKER_CONFIG: '/nowhere' },
    signal: new AbortController().signal,
    setExitCode: () => {},
  }
  await runCommandLine(context, TABLE, words)
  return users
}

test('services and stacks send registry credentials with --with-registry-auth', async () => {
  const auth = '--with-registry-auth'
  assert.deepEqual(await usersOf(['service', 'create', '-d', auth, 'reg.test/app:1']), ['ci'])
  assert.deepEqual(await usersOf(['service', 'create', '-d', 'reg.test/app:1']), [''])
  assert.deepEqual(await usersOf(['service', 'update', '-d', auth, '--force', 'web']), ['ci'])
  assert.deepEqual(await usersOf(['service', 'update', '-d', auth, '--image', 'other.test/app', 'web']), [''])
  const stack = 'services: { a: { image: reg.test/a }, b: { image: other.test/b } }'
  assert.deepEqual(await usersOf(['stack', 'deploy', auth, '-c', '-', 'shop'], stack), ['ci', ''])
})
