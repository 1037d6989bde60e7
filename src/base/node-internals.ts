/**
 * The private properties of Node's sockets. Any release of Node.js may change them, so no other file names them, and
 * test/contracts/private-apis.test.ts checks their behaviour on each supported version.
 */

/** The native object behind a socket or a listening server. */
export interface SocketHandle {
  readonly fd?: number
  readonly writeQueueSize: number
  readonly bytesRead: number
  readonly bytesWritten: number
  /** Set by net.Socket, which calls readStart() only while this is false. */
  reading: boolean
  readStart(): void
  readStop(): void
}

interface Internals {
  readonly _handle?: SocketHandle | null
  readonly parser?: { getCurrentBuffer?(): Buffer } | null
  readonly secureConnecting?: boolean
}

const HANDLE_MEMBERS = ['fd', 'writeQueueSize', 'bytesRead', 'bytesWritten', 'readStart', 'readStop'] as const

/** Undefined for a closed socket, and for a stream that is not a socket. */
export function handleOf(socket: object): SocketHandle | undefined {
  return (socket as Internals)._handle ?? undefined
}

/** The bytes that the socket's HTTP parser is parsing. They are available only during the `request` event. */
export function parserBufferOf(socket: object): Buffer | undefined {
  return (socket as Internals).parser?.getCurrentBuffer?.()
}

export function isInTlsHandshake(socket: object): boolean {
  return (socket as Internals).secureConnecting === true
}

/**
 * The names of the private properties that this version of Node.js lacks.
 * @param socket a TLS socket that an HTTP server has accepted, before its handshake
 */
export function missingInternals(socket: object): readonly string[] {
  const handle = handleOf(socket) ?? {}
  return [
    ...HANDLE_MEMBERS.filter(name => !(name in handle)).map(name => `_handle.${name}`),
    ...((socket as Internals).parser?.getCurrentBuffer === undefined ? ['parser.getCurrentBuffer'] : []),
    ...(isInTlsHandshake(socket) ? [] : ['secureConnecting']),
  ]
}
