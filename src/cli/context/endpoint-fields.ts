import { readFileSync } from 'node:fs'
import { messageOf } from '../../base/errors.ts'
import { badUsage } from '../command/parse.ts'
import type { ContextStore, DockerEndpoint, TlsFiles } from '../../client/context-store.ts'
import { parseHost } from '../../client/endpoint.ts'

const TLS_FILE_NAMES: Readonly<Record<string, string>> = { ca: 'ca.pem', cert: 'cert.pem', key: 'key.pem' }
const FIELDS = ['from', 'host', 'skip-tls-verify', ...Object.keys(TLS_FILE_NAMES)]

export interface EndpointData {
  readonly endpoint: DockerEndpoint
  readonly tls: TlsFiles
}

/** The endpoint of another context. @throws ShoalError `no-such-context` */
export async function endpointOf(store: ContextStore, name: string): Promise<EndpointData> {
  const { Endpoints } = await store.get(name)
  return { endpoint: Endpoints['docker'] ?? { SkipTLSVerify: false }, tls: await store.tlsOf(name) }
}

/**
 * Parses `host=tcp://server:2376,ca=./ca.pem,cert=./cert.pem,key=./key.pem`, or `from=CONTEXT`.
 * @throws ShoalError `bad-usage`, `bad-host`, `no-such-context`
 */
export async function readEndpointFields(store: ContextStore, text: string): Promise<EndpointData> {
  const fields = new Map(
    text.split(',').map(field => {
      const at = field.indexOf('=')
      const name = field.slice(0, at).trim()
      if (at < 0 || !FIELDS.includes(name))
        throw badUsage(`--docker "${text}": "${at < 0 ? field : name}" is none of ${FIELDS.join('=, ')}=`)
      return [name, field.slice(at + 1)]
    }),
  )
  const from = fields.get('from')
  if (from !== undefined) return endpointOf(store, from)
  const host = fields.get('host')
  if (host !== undefined) parseHost(host)
  return {
    endpoint: {
      ...(host === undefined ? {} : { Host: host }),
      SkipTLSVerify: /^(1|t|true)$/i.test(fields.get('skip-tls-verify') ?? 'false'),
    },
    tls: Object.fromEntries(
      Object.entries(TLS_FILE_NAMES).flatMap(([name, file]) => {
        const path = fields.get(name)
        return path === undefined || path === '' ? [] : [[file, readFile(name, path)]]
      }),
    ),
  }
}

function readFile(name: string, path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (cause) {
    throw badUsage(`--docker ${name}=${path}: ${messageOf(cause)}`)
  }
}
