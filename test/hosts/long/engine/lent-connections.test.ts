/** Archives that shoal-monitor reads from, or writes to, the client's own connection. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { request, type ClientRequest, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { Lab } from '../../../support/lab.ts'
import { tarOf } from '../../../support/tar-of.ts'
import { eventually } from '../../../support/until.ts'

/** More than one chunk of a response, and no multiple of a tar's block. */
const LARGE = randomBytes(20_000_001)
const folder = mkdtempSync(join(tmpdir(), 'shoal-lent-'))
let lab: Lab

before(async () => {
  lab = await Lab.up('shoallent', 1)
})
after(async () => {
  await lab[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

/** A request with a chunked body, as the docker CLI sends archives. */
function begin(method: string, path: string): ClientRequest {
  const asked = request({ socketPath: lab.socket(1), method, path: `/v1.44${path}`, agent: false })
  return asked.on('error', () => undefined)
}

async function post(path: string, body: Buffer): Promise<string> {
  const asked = begin('POST', path)
  asked.write(body)
  const [response] = (await once(asked.end(), 'response')) as [IncomingMessage]
  return text(response)
}

async function assertHasLarge(image: string): Promise<void> {
  const container = (await lab.ok(1, 'create', image, 'true')).trim()
  await lab.ok(1, 'cp', `${container}:/large`, join(folder, image))
  assert.ok(readFileSync(join(folder, image)).equals(LARGE))
}

async function untilRunning(program: string, isRunning: boolean): Promise<void> {
  await eventually(`${program} ${isRunning ? 'runs' : 'has ended'}`, 10_000, async () => {
    const children = execFileSync('ps', ['-o', 'args=', '-p', '1', '--ppid', String(lab.pid(1, 'daemon'))])
    return children.includes(program) === isRunning || undefined
  })
}

const contextOf = (): Promise<Buffer> =>
  tarOf([
    ['Dockerfile', 'FROM scratch\nCOPY large /large\n'],
    ['large', LARGE],
  ])

test('a large file is the same after an import and a copy out of the container', async () => {
  assert.match(await post('/images/create?fromSrc=-&repo=imported', await tarOf([['large', LARGE]])), /sha256:/)
  await assertHasLarge('imported')
})

test('a build context may end without the blocks that close a tar', async () => {
  assert.match(await post('/build?t=built', (await contextOf()).subarray(0, -1024)), /Successfully built/)
  await assertHasLarge('built')
})

test('a build context that ends within a file is refused', async () => {
  assert.doesNotMatch(await post('/build?t=short', (await contextOf()).subarray(0, 10_000_000)), /Successfully/)
  assert.equal((await lab.ok(1, 'images', '-q', 'short')).trim(), '')
})

for (const path of ['/build?t=cut', '/images/create?fromSrc=-&repo=cut'])
  test(`a client that leaves during POST ${path} leaves no program and no image`, async () => {
    const asked = begin('POST', path)
    asked.write((await contextOf()).subarray(0, 10_000_000))
    await untilRunning('--unpack-body', true)
    asked.destroy()
    await untilRunning('--unpack-body', false)
    assert.equal((await lab.ok(1, 'images', '-q', 'cut')).trim(), '')
  })

test('a client that leaves during a copy out of a container leaves no program, and the container can go', async () => {
  await lab.ok(1, 'create', '--name', 'source', 'imported', 'true')
  const asked = begin('GET', '/containers/source/archive?path=/large').end()
  await once(asked, 'response')
  await untilRunning('--pack-body', true)
  asked.destroy()
  await untilRunning('--pack-body', false)
  await lab.ok(1, 'rm', 'source')
})
