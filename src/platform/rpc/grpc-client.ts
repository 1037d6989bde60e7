import {
  Client,
  connectivityState,
  credentials as grpcCredentials,
  Metadata,
  type ChannelCredentials,
  type ClientDuplexStream,
  type ServiceError,
} from '@grpc/grpc-js'
import type { Timer } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { onlyAnswer, type RpcCallOptions, type RpcClient, type RpcMethod } from '../../base/rpc.ts'
import { alignedInterval, connectTimer } from './timers.ts'
import { readAll, writeAll } from './byte-stream.ts'
import { clientContext, SERVER_NAME, type CredentialsSource, type TlsCredentials } from './credentials-source.ts'
import { dropLateWrites } from './drop-late-writes.ts'
import { parseAddress } from './rpc-address.ts'
import {
  ALIVE_NOTE_MS,
  CALLER_SILENCE_MAX_MS,
  CONNECT_TIMEOUT_MS,
  KEEPALIVE_TIME_MS,
  KEEPALIVE_TIMEOUT_MS,
  MESSAGE_BYTES_MAX,
  WINDOW_BYTES,
} from './rpc-limits.ts'
import { SilentPeers } from './silent-peers.ts'
import { errorOfStatus } from './status-codes.ts'

/** After a suspension of this length, the server may have closed the connection. */
const STALL_MS = CALLER_SILENCE_MAX_MS - KEEPALIVE_TIME_MS - KEEPALIVE_TIMEOUT_MS
/** The longest delay of a timer. */
const NEVER_MS = 2 ** 31 - 1

type Call = ClientDuplexStream<Uint8Array, Uint8Array>
interface Connection {
  readonly client: Client
  readonly credentials: TlsCredentials
  readonly life: RunningNote
  calls: number
  retired: boolean
}

/** Detects that this process was suspended. */
class RunningNote {
  readonly #timer: Timer
  readonly #stallMs: number
  #atMs = performance.now()

  constructor(stallMs: number) {
    this.#stallMs = stallMs
    this.#timer = alignedInterval(ALIVE_NOTE_MS, () => {
      if (!this.isStalled) this.#atMs = performance.now()
    })
  }

  /** Whether the process was suspended at any time since this note was created. */
  get isStalled(): boolean {
    return performance.now() - this.#atMs > this.#stallMs
  }

  end(): void {
    this.#timer.cancel()
  }
}

/**
 * An RpcClient over gRPC, with one connection that opens at the first call. After a certificate renewal, new calls use
 * a new connection, and the old one closes with its last call.
 */
export class GrpcClient implements RpcClient {
  readonly address: string
  readonly #source: CredentialsSource
  readonly #stallMs: number
  #connection: Connection | undefined
  readonly #open = new Set<Connection>()
  #disposed = false

  constructor(options: {
    readonly address: string
    readonly credentials: CredentialsSource
    readonly stallMs?: number
  }) {
    this.address = options.address
    this.#stallMs = options.stallMs ?? STALL_MS
    this.#source = options.credentials
    parseAddress(this.address)
  }

  async unary<Req, Res>(method: RpcMethod<Req, Res>, request: Req, options: RpcCallOptions = {}): Promise<Res> {
    return await onlyAnswer(this, method, request, options)
  }

  async *stream<Req, Res>(
    method: RpcMethod<Req, Res>,
    requests: AsyncIterable<Req>,
    options: RpcCallOptions = {},
  ): AsyncGenerator<Res, void, undefined> {
    options.signal?.throwIfAborted()
    const connection = this.#connect()
    connection.calls++
    const call = startCall(connection.client, method, options)
    let failure: { readonly error: unknown } | undefined
    let isOver = false
    const fail = (error: unknown): void => {
      failure ??= { error }
      call.cancel()
    }
    const onAbort = (): void => fail(options.signal?.reason)
    options.signal?.addEventListener('abort', onAbort, { once: true })
    const connecting = connectTimer(CONNECT_TIMEOUT_MS, () => {
      if (isConnected(connection.client)) return
      this.#giveUp(connection)
      fail(
        new ShoalError(
          'unavailable',
          'rpc-not-connected',
          `${this.address}: no connection within ${CONNECT_TIMEOUT_MS / 1000} s`,
        ),
      )
    })
    call.on('error', () => {
      /* Reported below. Without a listener, the error would crash the process. */
    })
    call.once('status', () => {
      isOver = true
    })
    const sending = send(call, method, requests, () => isOver).catch(fail)
    try {
      for await (const bytes of readAll(call)) yield method.decodeResponse(bytes)
      if (failure !== undefined) throw failure.error
    } catch (error) {
      if (failure !== undefined) throw failure.error
      const reason = error instanceof ShoalError ? error : errorOfStatus(error as ServiceError, this.address)
      if (reason.code === 'rpc-refused') this.#giveUp(connection)
      throw reason
    } finally {
      isOver = true
      connecting.cancel()
      options.signal?.removeEventListener('abort', onAbort)
      call.cancel()
      // Does not wait for the producer, which may wait for its own source. It notices the end at its next value.
      void sending
      this.#release(connection)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposed = true
    this.#connection = undefined
    for (const connection of this.#open) close(connection)
    this.#open.clear()
  }

  #connect(): Connection {
    if (this.#disposed)
      throw new ShoalError('unavailable', 'rpc-unavailable', `the client of ${this.address} is closed`)
    const credentials = this.#source.current()
    // The process was suspended (SIGSTOP, a frozen machine), so the server may have closed the connection. Otherwise
    // this only shows after the keepalive timeout (D-742).
    if (this.#connection?.life.isStalled === true) this.#giveUp(this.#connection)
    if (this.#connection?.credentials === credentials) return this.#connection
    const old = this.#connection
    const connection: Connection = {
      client: createClient(this.address, credentials, () => !this.#open.has(connection)),
      credentials,
      life: new RunningNote(this.#stallMs),
      calls: 0,
      retired: false,
    }
    this.#connection = connection
    this.#open.add(connection)
    if (old !== undefined) {
      old.retired = true
      this.#closeIfIdle(old)
    }
    return connection
  }

  /**
   * Abandons a connection that cannot be established; it closes with its last call. TCP retries at growing intervals,
   * while a new connection tries at once (D-685). grpc-js backs off for up to seconds after a refused connection, but
   * the caller knows better when to retry (D-740).
   */
  #giveUp(connection: Connection): void {
    connection.retired = true
    if (this.#connection === connection) this.#connection = undefined
    this.#closeIfIdle(connection)
  }

  #release(connection: Connection): void {
    connection.calls--
    this.#closeIfIdle(connection)
  }

  #closeIfIdle(connection: Connection): void {
    if (!connection.retired || connection.calls > 0) return
    close(connection)
    this.#open.delete(connection)
  }
}

function close({ client, life }: Connection): void {
  life.end()
  client.close()
}

async function send<Req, Res>(
  call: Call,
  method: RpcMethod<Req, Res>,
  requests: AsyncIterable<Req>,
  isOver: () => boolean,
): Promise<void> {
  await writeAll(call, encoded(requests, method), isOver)
  call.end()
}

async function* encoded<Req, Res>(values: AsyncIterable<Req>, method: RpcMethod<Req, Res>): AsyncIterable<Uint8Array> {
  for await (const value of values) yield method.encodeRequest(value)
}

function startCall<Req, Res>(client: Client, method: RpcMethod<Req, Res>, options: RpcCallOptions): Call {
  const metadata = new Metadata()
  for (const [key, value] of Object.entries(options.metadata ?? {})) metadata.set(key, value)
  const same = (bytes: Uint8Array): Buffer => bytes as Buffer
  const deadline = options.timeoutMs === undefined ? {} : { deadline: Date.now() + options.timeoutMs }
  return client.makeBidiStreamRequest<Uint8Array, Uint8Array>(`/${method.path}`, same, same, metadata, deadline)
}

function isConnected(client: Client): boolean {
  return client.getChannel().getConnectivityState(false) === connectivityState.READY
}

function createClient(address: string, credentials: TlsCredentials, isClosed: () => boolean): Client {
  dropLateWrites()
  const target = parseAddress(address)
  const name = target.kind === 'unix' ? address : `dns:${address}`
  const security = target.kind === 'unix' ? grpcCredentials.createInsecure() : channelCredentials(credentials)
  watchSockets(security, isClosed)
  return new Client(name, security, {
    'grpc.ssl_target_name_override': SERVER_NAME,
    'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
    'grpc.max_send_message_length': MESSAGE_BYTES_MAX,
    'grpc-node.flow_control_window': WINDOW_BYTES,
    'grpc.keepalive_time_ms': KEEPALIVE_TIME_MS,
    'grpc.keepalive_timeout_ms': NEVER_MS,
    'grpc.keepalive_permit_without_calls': 1,
    'grpc.initial_reconnect_backoff_ms': 100,
    'grpc.max_reconnect_backoff_ms': 2_000,
    // Separate connections, so that closing or renewing one client does not affect others.
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_retries': 0,
    'grpc.enable_channelz': 0,
    'grpc.service_config_disable_resolution': 1,
    // Ignores http_proxy, which is not meant for traffic between nodes.
    'grpc.enable_http_proxy': 0,
  })
}

/**
 * Replaces the keepalive timeout of grpc-js, which fires on a busy host before an answer that has arrived is read.
 * Credentials are the only place where grpc-js shows its sockets.
 */
function watchSockets(security: ChannelCredentials, isClosed: () => boolean): void {
  const silence = new SilentPeers(KEEPALIVE_TIME_MS + KEEPALIVE_TIMEOUT_MS)
  const create = security._createSecureConnector.bind(security)
  security._createSecureConnector = (...target) => {
    const connector = create(...target)
    const connect = connector.connect.bind(connector)
    connector.connect = async socket => {
      // A client that was closed between two attempts still makes the next one, and would keep that socket for ever.
      if (isClosed()) {
        socket.destroy()
        throw new Error('the client is closed')
      }
      const connected = await connect(socket)
      silence.add(connected.socket)
      return connected
    }
    return connector
  }
}

function channelCredentials(credentials: TlsCredentials): ChannelCredentials {
  const context = clientContext(credentials)
  return grpcCredentials.createFromSecureContext(
    context,
    credentials.rootCertsPem !== '' ? {} : { rejectUnauthorized: false, checkServerIdentity: () => undefined },
  )
}
