import { existsSync, statSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import type { BytesMessage } from '../../../api/generated/buildkit/filesync.ts'
import { SSH_RPC } from '../../../api/generated/buildkit/methods.ts'
import { ShoalError } from '../../../base/errors.ts'
import { poll } from '../../../base/async/poll.ts'
import { splitPair } from '../../../base/text/parse-values.ts'
import { makeSocketFolder } from '../../../client/socket-folder.ts'
import { frameOf, FrameReader } from '../../../platform/rpc/frames.ts'
import type { SocketCall, SocketServer } from '../../../platform/rpc/socket-server.ts'
import { isStartError, runProgram } from '../../../system/run-program.ts'
import type { CliContext } from '../../cli-context.ts'
import { badValue } from '../../container/values.ts'

/** Requests to list keys and to sign. A build may not add, remove or lock keys. */
const ALLOWED_REQUESTS: readonly number[] = [11, 13]
const FAILURE = frameOf(Buffer.of(5))
/** OpenSSH's limit. */
const MESSAGE_BYTES_MAX = 256 * 1024
const AGENT_START_POLLING = { intervalMs: 10, timeoutMs: 20_000 }
/** Windows' agent is a service with a named pipe. */
const WINDOWS_AGENT = '\\\\.\\pipe\\openssh-ssh-agent'
const PIPE = /^[\\/]{2}[^\\/]+[\\/]pipe[\\/]/

/**
 * The SSH agents that `--ssh` forwards to a build. Key files are loaded into a temporary local ssh-agent, so that no
 * key leaves this host.
 */
export class SshAgents implements AsyncDisposable {
  readonly #context: CliContext
  readonly #sockets = new Map<string, string>()
  readonly #cleanups: (() => Promise<void>)[] = []

  constructor(context: CliContext) {
    this.#context = context
  }

  /** @param text "default", "NAME=SOCKET" or "NAME=KEY,KEY" @throws `bad-usage` */
  async add(text: string): Promise<void> {
    const [name, list = ''] = splitPair(text)
    const id = name || 'default'
    const isWindows = process.platform === 'win32'
    const paths = (list || this.#context.environment['SSH_AUTH_SOCK'] || (isWindows ? WINDOWS_AGENT : '')).split(',')
    if (this.#sockets.has(id)) throw badValue('ssh', text, `${id} is given twice`)
    if (isWindows) {
      const [pipe = ''] = paths
      if (paths.length === 1 && PIPE.test(pipe)) return void this.#sockets.set(id, pipe)
      throw badValue('ssh', text, 'on Windows, load the key with ssh-add, and build with --ssh default')
    }
    if (paths[0] === '')
      throw badValue('ssh', text, `SSH_AUTH_SOCK is not set; start ssh-agent, or name a key as in ${id}=KEYFILE`)
    const missing = paths.find(path => !existsSync(path))
    if (missing !== undefined) throw badValue('ssh', text, `${missing} does not exist`)
    const socket = paths.find(path => statSync(path).isSocket())
    if (socket !== undefined && paths.length > 1) throw badValue('ssh', text, 'name one socket, or only key files')
    this.#sockets.set(id, socket ?? (await this.#startAgent(text, paths)))
  }

  serve(server: SocketServer): void {
    server.handleUnary(SSH_RPC.checkAgent, async ({ id }) => {
      this.#socketOf(id)
      return {}
    })
    server.handle(SSH_RPC.forwardAgent, call => forward(call, this.#socketOf(call.header('buildkit.ssh.id')[0] ?? '')))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const end of this.#cleanups) await end()
  }

  #socketOf(given: string): string {
    const id = given || 'default'
    const socket = this.#sockets.get(id)
    if (socket === undefined) throw new ShoalError('not-found', 'build-files-failed', `unset ssh forward key ${id}`)
    return socket
  }

  async #startAgent(text: string, keys: readonly string[]): Promise<string> {
    const { clock, environment, signal } = this.#context
    const folder = makeSocketFolder()
    const socket = join(folder, 'agent')
    // The agent exits with `cat`, which exits when this process ends, even if it is killed.
    const input = new PassThrough()
    let hasAgentExited = false
    const agent = runProgram(['ssh-agent', '-a', socket, 'cat'], { input, stdio: ['pipe', 'ignore', 'ignore'] })
      .catch((error: unknown) => {
        if (!isStartError(error)) throw error
      })
      .finally(() => (hasAgentExited = true))
    this.#cleanups.push(async () => {
      input.end()
      await agent
      await rm(folder, { recursive: true, force: true })
    })
    await poll(() => hasAgentExited || existsSync(socket), { ...AGENT_START_POLLING, clock, signal })
    if (!existsSync(socket))
      throw badValue('ssh', text, 'key files need ssh-agent, which did not start; install OpenSSH, or name a socket')
    for (const key of keys) {
      // On standard input, ssh-add ignores a key's permissions. Line ends are fixed because CI systems mangle them.
      const input = `${(await readFile(key, 'utf8')).replaceAll('\r\n', '\n').trim()}\n`
      const added = await runProgram(['ssh-add', '-'], {
        input,
        environment: { ...environment, SSH_AUTH_SOCK: socket },
        signal,
      })
      if (added.status === 0) continue
      const reason = `${key} is not a private key, or needs its passphrase`
      throw badValue('ssh', text, `${reason}; load the key with ssh-add, and build with --ssh default`)
    }
    return socket
  }
}

/** Forwards one agent connection of a build step. An agent answers each request before it reads the next. */
async function forward(call: SocketCall<BytesMessage, BytesMessage>, path: string): Promise<void> {
  const agent = connect(path)
  // Socket errors are thrown when the responses are read below.
  agent.on('error', () => undefined)
  const answers = framesOf(agent)
  try {
    for await (const request of framesOf(dataOf(call.requests))) {
      if (!ALLOWED_REQUESTS.includes(request[0] ?? 0)) {
        call.send({ data: FAILURE })
        continue
      }
      agent.write(frameOf(request))
      const answer = await answers.next()
      if (answer.done === true) return
      call.send({ data: frameOf(answer.value) })
    }
  } finally {
    agent.destroy()
  }
}

export async function* dataOf(messages: AsyncIterable<BytesMessage>): AsyncIterable<Uint8Array> {
  for await (const { data } of messages) yield data
}

async function* framesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  const frames: Uint8Array[] = []
  const reader = new FrameReader(MESSAGE_BYTES_MAX, frame => frames.push(frame))
  for await (const chunk of chunks) {
    reader.read(Buffer.from(chunk))
    yield* frames.splice(0)
  }
}
