import type { RpcMethod } from '../../../src/base/rpc.ts'

/** What a manager knows of itself, and has in its own store. */
export interface Look {
  readonly isLeader: boolean
  readonly term: number
  readonly tasks: number
  readonly running: number
  readonly readyNodes: number
  /** How often a node was declared down. */
  readonly downs: number
  /** Snapshots installed, with that of its join. */
  readonly snapshots: number
  readonly heapBytes: number
  /** The longest delay of the event loop since the last look. */
  readonly stallMs: number
  /** The same in processor time of the main thread. */
  readonly stallCpuMs: number
}

/** The benchmark's own calls over a trunk. */
export const PROBE_RPC = {
  look: jsonMethod<null, Look>('look'),
  /** Whether a task of this service runs. */
  runs: jsonMethod<string, boolean>('runs'),
  addNodes: jsonMethod<readonly string[], null>('addNodes'),
  /** Starts the profiler (null), or stops it and writes to this path. */
  profile: jsonMethod<string | null, null>('profile'),
}

function jsonMethod<Req, Res>(path: string): RpcMethod<Req, Res> {
  const write = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value))
  const read = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString())
  return {
    path,
    kind: 'unary',
    encodeRequest: write,
    encodeResponse: write,
    decodeRequest: bytes => read(bytes) as Req,
    decodeResponse: bytes => read(bytes) as Res,
  }
}
