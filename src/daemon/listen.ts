import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname, relative } from 'node:path'
import type { ApiSocket } from '../../agent/engine/container/create/bind-sources.ts'
import { closeFolder } from '../../agent/engine/files/close-folder.ts'
import { listenerAt, takeListeners } from '../../agent/kernel/linux/listening-sockets.ts'
import { ShoalError, messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import type { HttpServer, RequestGuard, TlsFiles } from '../http/server/http-server.ts'
import { createPageGuard } from '../http/server/page-guard.ts'
import type { Callers } from './api/callers.ts'
import { activatedSockets } from './activated-sockets.ts'
import type { DaemonConfig, TlsConfig } from './config/daemon-config.ts'
import { isOwnName } from './own-names.ts'
import { readHostText } from './config/user-namespaces.ts'

/** Process name of agent/monitor in the kernel. */
const MONITOR_NAME = 'shoal-monitor'

interface Api {
  readonly server: HttpServer
  readonly callers: Callers
}

/**
 * Listens on every configured address. Unix sockets never use TLS.
 * @returns the first Unix socket, if any
 * @throws ShoalError when an address cannot be opened
 */
export async function listenOnHosts(
  api: Api,
  config: DaemonConfig,
  environment: Readonly<Record<string, string | undefined>>,
  logger: Logger,
): Promise<ApiSocket | undefined> {
  const sockets: ApiSocket[] = []
  if (config.tls === undefined && [config.tlsCaFile, config.tlsCertFile, config.tlsKeyFile].some(file => file !== ''))
    logger.warn('certificates are configured, but TLS is not: they are not used without --tls or --tlsverify')
  for (const host of config.hosts) {
    if (host.startsWith('unix://')) {
      sockets.push(await listenOnPath(api, host, config, logger))
    } else if (host.startsWith('tcp://')) await listenOnNetwork(api, host, config, logger)
    else
      for (const { fd, isUnix, path } of activatedSockets(host, environment, process.pid)) {
        await (isUnix
          ? api.server.listen(`fd://${fd}`, { callerOf: api.callers.ofSocket })
          : listenOnNetwork(api, `fd://${fd}`, config, logger))
        if (path !== undefined) sockets.push({ path })
      }
  }
  return sockets[0]
}

async function listenOnPath(
  { server, callers: { ofSocket: callerOf } }: Api,
  host: string,
  config: DaemonConfig,
  logger: Logger,
): Promise<ApiSocket> {
  const { group } = config
  const path = host.slice('unix://'.length)
  mkdirSync(dirname(path), { recursive: true })
  const socketGroupId = groupId(group)
  // As in dockerd: without the group, only root can use the socket.
  if (socketGroupId === undefined)
    logger.warn('the group of the API socket does not exist: only root can use it', { host, group })
  // Containers may have mounted an earlier daemon's socket, whose file is gone. Their monitors kept the socket open.
  const kept = takeListeners(path, MONITOR_NAME)
  if (kept.length > 0) rmSync(path, { force: true })
  for (const fd of kept) await server.listen(`fd://${fd}`, { callerOf })
  await server.listen(host, socketGroupId === undefined ? { callerOf } : { callerOf, socketGroupId })
  if (socketGroupId !== undefined) await letPass(path, socketGroupId, config, logger)
  return { path, fd: listenerAt(path, kept) }
}

/** The daemon's folders are private, but users of a socket inside them need to traverse them. */
async function letPass(
  path: string,
  socketGroupId: number,
  { execRoot, dataRoot, usernsRemap, group }: DaemonConfig,
  logger: Logger,
): Promise<void> {
  for (const root of [execRoot, dataRoot].filter(each => !relative(each, path).startsWith('..'))) {
    if (root === dataRoot && usernsRemap !== '')
      logger.warn(
        'only root can use the API socket: it lies in the data root, which userns-remap opens to the group of ' +
          "containers' root alone",
        { path, group },
      )
    else await closeFolder(root, socketGroupId)
  }
}

async function listenOnNetwork(
  { server, callers }: Api,
  host: string,
  config: DaemonConfig,
  logger: Logger,
): Promise<void> {
  const tls = config.tls === undefined ? undefined : readTls(config.tls)
  if (tls === undefined)
    logger.warn(
      'the API is accessible over the network without encryption or authentication: any client that reaches it is ' +
        'root on this host; use --tlsverify',
      { host },
    )
  else if (tls.clientCaPem === undefined)
    logger.warn(
      'the API is accessible over the network without client authentication: any client that reaches it is ' +
        'root on this host; use --tlsverify',
      { host },
    )
  await server.listen(host, {
    ...(tls === undefined ? {} : { tls }),
    ...(tls?.clientCaPem === undefined
      ? { guard: pageGuard(config), callerOf: callers.ofAddress }
      : { callerOf: callers.ofCertificate }),
  })
}

function pageGuard({ corsHeader, apiNames }: DaemonConfig): RequestGuard {
  const names = apiNames.map(name => name.toLowerCase())
  return createPageGuard({
    allowedOrigin: corsHeader,
    isOwnName: name =>
      names.includes(name) || isOwnName(name, { hostName: hostname(), hostsFile: readHostText('/etc/hosts') }),
  })
}

function readTls({ verify, caFile, certFile, keyFile }: TlsConfig): TlsFiles {
  const read = (what: string, path: string): Buffer => {
    try {
      return readFileSync(path)
    } catch (cause) {
      throw new ShoalError(
        'invalid-argument',
        'bad-daemon-config',
        `could not read the ${what} "${path}": ${messageOf(cause)}`,
      )
    }
  }
  return {
    certPem: read('TLS certificate', certFile),
    keyPem: read('TLS key', keyFile),
    ...(verify ? { clientCaPem: read('CA certificate', caFile) } : {}),
  }
}

/** Group name or number. */
export function groupId(name: string): number | undefined {
  if (/^\d+$/.test(name)) return Number(name)
  const line = readFileSync('/etc/group', 'utf8')
    .split('\n')
    .find(entry => entry.startsWith(`${name}:`))
  return line === undefined ? undefined : Number(line.split(':')[2])
}
