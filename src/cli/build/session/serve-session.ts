import { createWriteStream, lstatSync, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { BytesMessage, CredentialsResponse } from '../../../api/generated/buildkit/filesync.ts'
import {
  AUTH_RPC,
  FILE_SEND_RPC,
  HEALTH_RPC,
  SECRETS_RPC,
  UPLOAD_RPC,
} from '../../../api/generated/buildkit/methods.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { RpcMethod } from '../../../base/rpc.ts'
import { loadExtendedAttributes } from '../../../platform/files/extended-attributes.ts'
import type { SocketCall, SocketServer } from '../../../platform/rpc/socket-server.ts'
import { replaceFileFrom } from '../../../system/replace-file.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { HUB_ADDRESS, serverAddress } from '../../registry/credential-store.ts'
import { credentialStore } from '../../registry/pull-image.ts'
import type { BuildInputs } from '../request/inputs.ts'
import type { BuildOutput } from '../request/outputs.ts'
import { READ_FOLDER, WRITE_FOLDER } from './file-packets.ts'
import { offerFiles, offerFolder } from './offered-folder.ts'
import { receiveFolder, type ReceiveDeps } from './receive-folder.ts'
import { sendFolder } from './send-folder.ts'
import { serveLayouts, type OfferedLayout } from './serve-layouts.ts'
import { dataOf } from './ssh-agents.ts'

const SERVING = 1
const OUTPUT_HEADER = 'buildkit-attachable-exporter-id'
/**
 * The daemon sets this header if it sends all platforms in one transfer. mode=delete requires that, or each platform's
 * transfer would delete the others' files.
 */
const MULTI_PLATFORM_HEADER = 'buildkit-exporter-multi-platform'
/** The host name under which daemons request Docker Hub's credentials. */
const HUB_SERVER = 'registry-1.docker.io'
const identity = (bytes: Uint8Array): Uint8Array => bytes
/** Passes raw bytes, because only a call's header tells whether its messages carry a folder or an archive. */
const WRITE_OUTPUT: RpcMethod<Uint8Array, Uint8Array> = {
  ...WRITE_FOLDER,
  ...{ encodeRequest: identity, decodeRequest: identity, encodeResponse: identity, decodeResponse: identity },
}

/** All that the daemon can get from this host during a build, and where it can write. */
export interface SessionResources {
  readonly inputs: BuildInputs
  readonly outputs: readonly BuildOutput[]
  readonly layouts: readonly OfferedLayout[]
  readonly secrets: ReadonlyMap<string, Uint8Array>
}

export async function serveSession(
  server: SocketServer,
  context: CliContext,
  resources: SessionResources,
): Promise<void> {
  const { inputs, outputs, layouts, secrets } = resources
  const attributes = await loadExtendedAttributes()
  const folders = new Map([
    // Without a folder, the context is empty.
    ['context', offerFiles(new Map(), 0)],
    ['dockerfile', offerFiles(inputs.definition, context.clock.nowMs())],
    ...[...inputs.folders].map(([name, folder]) => [name, offerFolder(folder, attributes)] as const),
  ])
  server.handleUnary(HEALTH_RPC.check, async () => ({ status: SERVING }))
  server.handle(READ_FOLDER, call => sendFolder(call, folders))
  server.handleUnary(AUTH_RPC.credentials, ({ host }) => credentialsFor(context, host))
  server.handleUnary(SECRETS_RPC.getSecret, async ({ id }) => {
    const data = secrets.get(id)
    if (data === undefined) throw new ShoalError('not-found', 'no-such-secret', `secret ${id}: not found`)
    return { data }
  })
  server.handle(UPLOAD_RPC.pull, async call => {
    for await (const data of inputs.archive ?? []) {
      call.send({ data })
      await call.ready()
    }
  })
  const receiveDeps = { attributes, warn: (text: string) => printError(context, `WARNING: ${text}`) }
  server.handle(WRITE_OUTPUT, call => receiveOutput(call, context, outputs, receiveDeps))
  serveLayouts(server, layouts)
}

async function credentialsFor(context: CliContext, host: string): Promise<CredentialsResponse> {
  const found = await credentialStore(context).get(host === HUB_SERVER ? HUB_ADDRESS : serverAddress(host))
  const { username = '', password = '', identitytoken = '' } = found ?? {}
  return identitytoken === '' ? { username, secret: password } : { username: '', secret: identitytoken }
}

async function receiveOutput(
  call: SocketCall<Uint8Array, Uint8Array>,
  { stdout }: CliContext,
  outputs: readonly BuildOutput[],
  deps: ReceiveDeps,
): Promise<void> {
  const [id = '0'] = call.header(OUTPUT_HEADER)
  const { kind, path = '' } = outputs[Number(id)]?.target ?? {}
  if (kind === 'folder') return receiveFolder(typed(call, WRITE_FOLDER), path, deps)
  if (kind === 'mirror') {
    if (!call.header(MULTI_PLATFORM_HEADER).includes('1'))
      throw new ShoalError('not-implemented', 'not-supported', 'mode=delete of an output needs a newer daemon')
    return receiveFolder(typed(call, WRITE_FOLDER), path, { ...deps, isMirror: true })
  }
  const bytes = dataOf(typed<BytesMessage, BytesMessage>(call, FILE_SEND_RPC.diffCopy).requests)
  if (kind === 'stdout') return pipeline(bytes, stdout, { end: false })
  if (kind !== 'file') throw new ShoalError('not-found', 'build-files-failed', `exporter ${id} not found`)
  mkdirSync(dirname(path), { recursive: true })
  // Devices, pipes and links are written directly. A regular file is replaced atomically.
  if (lstatSync(path, { throwIfNoEntry: false })?.isFile() === false) return pipeline(bytes, createWriteStream(path))
  return replaceFileFrom(path, bytes, { sync: false, mode: 0o666 })
}

function typed<Req, Res>(call: SocketCall<Uint8Array, Uint8Array>, method: RpcMethod<Req, Res>): SocketCall<Req, Res> {
  const requests = async function* (): AsyncIterable<Req> {
    for await (const bytes of call.requests) yield method.decodeRequest(bytes)
  }
  return { ...call, requests: requests(), send: response => call.send(method.encodeResponse(response)) }
}
