import { constants } from 'node:fs'
import type { ClientFilePacket } from '../../../api/generated/buildkit/client.ts'
import { FILE_SEND_RPC, FILE_SYNC_RPC } from '../../../api/generated/buildkit/methods.ts'
import type { Draft } from '../../../api/codec/codec.ts'
import { rpcMethod } from '../../../api/codec/rpc-method.ts'
import type { RpcMethod } from '../../../base/rpc.ts'
import type { SocketCall } from '../../../platform/rpc/socket-server.ts'

/**
 * A path below a folder, with one character for each byte (Latin-1), because names need not be UTF-8. Such strings sort
 * in byte order, as the daemon expects.
 */
export type BytePath = string

/** Packet types of BuildKit's file transfer protocol. */
export const PACKET = { stat: 0, request: 1, data: 2, end: 3, error: 4 } as const
export type FileCall = SocketCall<ClientFilePacket, Draft<ClientFilePacket>>

const method = (path: string): RpcMethod<ClientFilePacket, Draft<ClientFilePacket>> =>
  rpcMethod(path, 'bidi', 'ClientFilePacket', 'ClientFilePacket')
export const READ_FOLDER = method(FILE_SYNC_RPC.diffCopy.path)
/** Archives use the same RPC path, with another message type. */
export const WRITE_FOLDER = method(FILE_SEND_RPC.diffCopy.path)

const BEYOND_ASCII = /[^\0-\x7f]/

export function bytePathOf(text: string | Uint8Array): BytePath {
  return Buffer.from(text).toString('latin1')
}

/** Decodes a byte path as UTF-8, for pattern matching and messages. */
export function textOfPath(path: BytePath): string {
  return BEYOND_ASCII.test(path) ? Buffer.from(path, 'latin1').toString() : path
}

/** Joins a root and a relative path into a path that node:fs accepts. */
export function fsPathOf(root: BytePath, path: BytePath): string | Buffer {
  const whole = `${root}/${path}`
  return BEYOND_ASCII.test(whole) ? Buffer.from(whole, 'latin1') : whole
}

/** Types in Go's os.FileMode. A socket travels as an empty file. */
export const GO_TYPE = { file: 0, directory: 0x80000000, link: 0x08000000 } as const
const GO_TYPE_BITS = 0x8f280000
const GO_TYPES: Readonly<Record<number, number>> = {
  [constants.S_IFDIR]: GO_TYPE.directory,
  [constants.S_IFLNK]: GO_TYPE.link,
  [constants.S_IFIFO]: 0x02000000,
  [constants.S_IFBLK]: 0x04000000,
  [constants.S_IFCHR]: 0x04200000,
}
const SPECIAL_MODE_BITS: readonly (readonly [go: number, unix: number])[] = [
  [1 << 23, 0o4000],
  [1 << 22, 0o2000],
  [1 << 20, 0o1000],
]

export function goModeOf(mode: number): number {
  const special = SPECIAL_MODE_BITS.reduce((sum, [go, unix]) => sum + ((mode & unix) === 0 ? 0 : go), 0)
  return (GO_TYPES[mode & constants.S_IFMT] ?? GO_TYPE.file) + special + (mode & 0o777)
}

export function goTypeOf(goMode: number): number {
  return (goMode & GO_TYPE_BITS) >>> 0
}

export function permissionsOf(goMode: number): number {
  return SPECIAL_MODE_BITS.reduce((sum, [go, unix]) => sum + ((goMode & go) === 0 ? 0 : unix), goMode & 0o777)
}
