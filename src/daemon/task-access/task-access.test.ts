import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { test } from 'node:test'
import { WebSocket } from 'ws'
import { startApi, type TestApi } from '../../../test/support/fake-api.ts'
import { fakeBackends } from '../../../test/support/fake-backends.ts'
import { frame } from '../../../test/support/fake-containers.ts'
import type { RelayPart } from '../../api/generated/relay.ts'
import { Pipe } from '../../base/async/pipe.ts'
import { ShoalError } from '../../base/errors.ts'
import type { RpcClient } from '../../base/rpc.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'
import { createTaskApiServer } from '../../http/task-access/task-api-server.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { RelayStream } from './relay-stream.ts'
import { createTaskAccess } from './task-access.ts'

const NODE = { nodeId: 'node1', hostname: 'host1' }

/** The API of a manager without containers, and of a node where one runs `cat`: `id` on the node, "web.1" here. */
async function twoNodes(options: { readonly tty?: boolean } = {}) {
  const there = fakeBackends()
  const { Id: id } = await there.containers.create({
    config: { Image: 'busybox', Cmd: ['cat'], Tty: options.tty === true },
  })
  await there.containers.start(id)
  const server = createTaskApiServer({
    ...there,
    execs: {
      ...there.execs,
      create: async (...of) => ({ Id: (await there.execs.create(...of)).Id.padStart(64, '0') }),
    },
    nodeId: NODE.nodeId,
    isOfTask: containerId => [id, 'c'].includes(containerId),
    guard: () => undefined,
    logger: new MemoryLogger(),
    clock: new SystemClock(),
  })
  const taskAccess: TaskAccessBackend = {
    self: () => undefined,
    isLocal: ref => ref.startsWith('ab'),
    isExact: ref => ref === 'abba',
    find: async target => {
      if ('ref' in target && !['web.1', 'ab12', 'abba'].includes(target.ref)) return undefined
      if ('nodeId' in target) assert.equal(target.nodeId, NODE.nodeId)
      const [near, far] = streamPair()
      server.accept(far)
      return { ...NODE, containerId: 'ref' in target ? id : '', connection: near }
    },
  }
  const api = await startApi({ ...fakeBackends(), taskAccess })
  return {
    api,
    id,
    [Symbol.asyncDispose]: async () => {
      await api[Symbol.asyncDispose]()
      await server[Symbol.asyncDispose]()
    },
  }
}

function streamPair(): readonly [RelayStream, RelayStream] {
  const toFar = new Pipe<RelayPart>(1)
  const toNear = new Pipe<RelayPart>(1)
  const open =
    (out: Pipe<RelayPart>, input: Pipe<RelayPart>) =>
    (parts: AsyncIterable<RelayPart>): AsyncIterable<RelayPart> => {
      void (async () => {
        for await (const part of parts) await out.put(part)
        out.close()
      })()
      return input
    }
  return [
    new RelayStream({ lingers: false, open: open(toFar, toNear) }),
    new RelayStream({ lingers: true, open: open(toNear, toFar) }),
  ]
}

/** Sends a request, sends input after the first data, half-closes, and returns all output. */
function exchange(api: TestApi, head: string, input: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path: api.socketPath, allowHalfOpen: true })
    let received = ''
    socket.once('data', () => socket.end(input))
    socket.on('data', chunk => {
      received += chunk.toString('latin1')
    })
    socket.on('end', () => {
      socket.destroy()
      resolve(received)
    })
    socket.on('error', reject)
    socket.write(head)
  })
}

test('attach to a task on another node works upgraded, with a plain 200, and over a WebSocket', async () => {
  await using nodes = await twoNodes()
  const head = 'POST /v1.50/containers/web.1/attach?stream=1&stdin=1&stdout=1 HTTP/1.1\r\nHost: x\r\n'
  const upgraded = await exchange(nodes.api, `${head}Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n`, 'hello')
  assert.match(upgraded, /^HTTP\/1\.1 101 UPGRADED\r\nContent-Type: application\/vnd\.docker\.multiplexed-stream\r\n/)
  assert.equal((await nodes.api.call('POST', '/containers/web.1/start')).status, 204)
  const old = await exchange(nodes.api, `${head}\r\n`, 'hello')
  assert.match(old, /^HTTP\/1\.1 200 OK\r\n/)
  for (const answer of [upgraded, old]) assert.ok(answer.endsWith(frame(1, 'hello').toString('latin1')), answer)

  await using terminal = await twoNodes({ tty: true })
  const socket = new WebSocket(`ws+unix://${terminal.api.socketPath}:/containers/web.1/attach/ws?stream=1`)
  const typed = new Promise<string>((resolve, reject) => {
    socket.on('message', (data: Buffer) => resolve(data.toString()))
    socket.on('error', reject)
  })
  socket.on('open', () => socket.send('typed'))
  assert.equal(await typed, 'typed')
  socket.terminate()
})

test('later requests find an exec on another node by its id', async () => {
  await using nodes = await twoNodes()
  const exec = { Cmd: ['run', 'it'], AttachStdin: true, AttachStdout: true }
  const { status, body } = await nodes.api.call<{ readonly Id: string }>('POST', '/containers/web.1/exec', exec)
  assert.match(`${status} ${body.Id}`, /^201 [0-9a-f]{74}$/)
  const start =
    `POST /exec/${body.Id}/start HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n` +
    'Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}'
  const output = await exchange(nodes.api, start, 'input')
  assert.ok(output.endsWith(Buffer.concat([frame(1, 'run it\n'), frame(1, 'input')]).toString('latin1')), output)
  const { ID } = (await nodes.api.call<{ readonly ID: string }>('GET', `/exec/${body.Id}/json`)).body
  assert.equal(ID, body.Id)
  assert.equal((await nodes.api.call('POST', `/exec/${body.Id}/resize?h=2&w=3`)).status, 200)
})

test('an id prefix of containers on two nodes is refused, a full name is not', async () => {
  await using nodes = await twoNodes()
  const { status, body } = await nodes.api.call('GET', '/containers/ab12/json')
  assert.deepEqual([status, body.message], [400, 'multiple IDs found with provided prefix: ab12'])
  for (const ref of ['ab34', 'abba'])
    assert.equal((await nodes.api.call('GET', `/containers/${ref}/json`)).body.message, `No such container: ${ref}`)
})

test('errors from another node name the container as the user did', async () => {
  await using nodes = await twoNodes()
  assert.equal((await nodes.api.call('POST', '/containers/web.1/resize?h=x&w=3')).status, 400)
  assert.equal((await nodes.api.call('GET', '/containers/web.1/json')).status, 200)
  const { status, body } = await nodes.api.call('GET', '/containers/web.2/json')
  assert.deepEqual([status, body.message], [404, 'No such container: web.2'])
  await nodes.api.call('DELETE', '/containers/web.1')
  const gone = await nodes.api.call('GET', '/containers/web.1/json')
  assert.deepEqual([gone.status, gone.body.message], [404, 'No such container: web.1'])
})

test('a manager that the leader has just demoted finds no container on other nodes, like a worker', async () => {
  const stream = (): never => assert.fail(new ShoalError('permission-denied', 'manager-not-wanted', 'demoted'))
  const access = createTaskAccess({
    self: () => NODE,
    isLocal: () => false,
    isExact: () => false,
    manager: () => ({ stream }) as unknown as RpcClient,
    untilManagerAnswers: async () => {},
  })
  assert.equal(await access.find({ ref: 'web.1' }, new AbortController().signal), undefined)
})
