import { Client, credentials, status, type ServiceError } from '@grpc/grpc-js'
import { abortable } from '../../base/async/abort.ts'
import { ShoalError } from '../../base/errors.ts'
import type { RpcMethod } from '../../base/rpc.ts'
import { kindOfStatus } from './status-codes.ts'

/** Error messages are truncated, because they are stored in the cluster's objects. */
const MESSAGE_LENGTH_MAX = 500
/** CSI limits strings to 128 bytes and maps to 4 KiB. */
const RESPONSE_BYTES_MAX = 256 * 1024

/**
 * Calls a CSI plugin, over a new connection each time. It does not use GrpcClient, whose frequent keepalives make Go's
 * gRPC servers close the connection.
 */
export async function callCsi<Req, Res>(
  socket: string,
  method: RpcMethod<Req, Res>,
  request: Req,
  { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<Res> {
  signal.throwIfAborted()
  const client = new Client(`unix:${socket}`, credentials.createInsecure(), {
    'grpc.max_receive_message_length': RESPONSE_BYTES_MAX,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_retries': 0,
    'grpc.enable_http_proxy': 0,
  })
  let call: { cancel(): void } | undefined
  const response = new Promise<Res>((resolve, reject) => {
    call = client.makeUnaryRequest(
      `/${method.path}`,
      (value: Req) => Buffer.from(method.encodeRequest(value)),
      bytes => method.decodeResponse(bytes),
      request,
      { deadline: Date.now() + timeoutMs },
      (error, value) => (error === null ? resolve(value as Res) : reject(callFailed(method.path, error))),
    )
  })
  try {
    return await abortable(response, signal)
  } finally {
    call?.cancel()
    client.close()
  }
}

function callFailed(path: string, cause: ServiceError): ShoalError {
  const name = path.slice(path.indexOf('/') + 1)
  return new ShoalError(kindOfStatus(cause.code), 'csi-call-failed', `${name} failed: ${reasonOf(cause)}`, { cause })
}

/**
 * Describes a failed call. Timeouts and connection failures get fixed texts: grpc-js's messages contain times, so each
 * retry would write a different error to the store.
 */
function reasonOf({ code, details }: ServiceError): string {
  if (code === status.DEADLINE_EXCEEDED) return 'the plugin did not answer in time'
  if (details.startsWith('No connection established')) return 'the plugin does not listen at its socket'
  return `${status[code]}: ${details.slice(0, MESSAGE_LENGTH_MAX)}`
}
