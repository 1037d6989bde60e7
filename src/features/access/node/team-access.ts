import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { ACCESS_RPC } from '../../../api/generated/methods.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { streamOf, type RpcClient } from '../../../base/rpc.ts'
import type { DaemonConfig } from '../../../daemon/config/daemon-config.ts'
import type { LiveConfig } from '../../../daemon/config/live-config.ts'
import { badConfig } from '../../../daemon/config/settings/setting-types.ts'
import type { Dashboard } from '../../../daemon/node-feature.ts'
import type { GateDeps } from '../../../dashboard/gate/gate.ts'
import { findPageFolder } from '../../../dashboard/gate/page-files.ts'
import { TeamGate, type KeyPair } from '../../../dashboard/gate/team-gate.ts'
import { TeamSessions } from '../../../dashboard/gate/team-sessions.ts'
import type { RecordCall } from '../../../http/access/access-check.ts'
import type { HttpServer } from '../../../http/server/http-server.ts'

/** Interval for checking whether this host has become a manager, and for reconnecting to its manager. */
const RECONNECT_MS = 500

export interface TeamAccessDeps {
  readonly live: Pick<LiveConfig, 'current' | 'onReload'>
  readonly server: Pick<HttpServer, 'serve'>
  /** This host's manager; undefined if it has none. */
  readonly manager: () => RpcClient | undefined
  readonly record: RecordCall
  readonly clock: Clock
  readonly logger: Logger
}

/** Serves the dashboard and API on a dedicated HTTPS port. @throws ShoalError `bad-daemon-config`, `address-in-use` */
export async function openTeamAccess(
  { host, port }: NonNullable<DaemonConfig['dashboard']>,
  deps: TeamAccessDeps,
): Promise<Dashboard> {
  const { live, clock, logger } = deps
  const sessions = new TeamSessions(clock)
  const team = withKeyPair(live.current, pair => new TeamGate(pair, commonGateDeps(sessions, deps)))
  const bound = await team.gate.listen(host, port)
  live.onReload(config => {
    try {
      withKeyPair(config, pair => team.useKeyPair(pair))
    } catch (error) {
      logger.error('the dashboard keeps its certificate', { reason: messageOf(error) })
    }
  })
  const work = new TaskGroup(logger)
  work.run('watch access records', signal => watchAccessState(sessions, deps, signal))
  return {
    origin: () => {
      const name = team.nameForLinks([host, hostname()]) ?? hostname()
      return `https://${name.includes(':') ? `[${name}]` : name}:${bound}`
    },
    [Symbol.asyncDispose]: async () => {
      await team.gate[Symbol.asyncDispose]()
      await work[Symbol.asyncDispose]()
    },
  }
}

/**
 * Setup shared by the dedicated port and the ingress endpoint: requests reach the daemon's API with the user's role,
 * and sign-ins are written to the audit log.
 */
export function commonGateDeps(
  sessions: TeamSessions,
  { server, record }: Pick<TeamAccessDeps, 'server' | 'record'>,
): Omit<GateDeps, 'isOwnName'> {
  return {
    sessions,
    pageFolder: findPageFolder(process.argv[1] ?? ''),
    pass: (incoming, response, { name, role, stacks, ids, isToken }) =>
      server.serve(incoming, response, { role, stacks, ids, via: isToken ? 'token' : 'dashboard', name: () => name }),
    passPublic: (incoming, response, address) =>
      server.serve(incoming, response, { role: undefined, via: 'dashboard', name: () => address }),
    onAccess: ({ address, status, token, visitor = { name: token?.name ?? 'unknown', role: 'viewer' } }) => {
      const { name: Who, role: Role } = visitor
      const Via = token === undefined ? 'dashboard' : 'token'
      record({ Who, Role, Via, Action: `${Via} sign-in`, Object: address, Status: status })
    },
  }
}

function withKeyPair<T>({ dashboardCertFile, dashboardKeyFile }: DaemonConfig, use: (pair: KeyPair) => T): T {
  try {
    return use({ cert: readFileSync(dashboardCertFile), key: readFileSync(dashboardKeyFile) })
  } catch (cause) {
    throw badConfig(
      `dashboard-cert "${dashboardCertFile}" and dashboard-key "${dashboardKeyFile}" must be a certificate and its ` +
        `key in PEM: ${messageOf(cause)}`,
    )
  }
}

export async function watchAccessState(
  sessions: Pick<TeamSessions, 'use'>,
  { manager, clock, logger }: Pick<TeamAccessDeps, 'manager' | 'clock' | 'logger'>,
  signal: AbortSignal,
): Promise<void> {
  for (; ; await clock.sleep(RECONNECT_MS, signal)) {
    try {
      for await (const state of manager()?.stream(ACCESS_RPC.watch, streamOf({}), { signal }) ?? []) sessions.use(state)
    } catch (err) {
      logger.debug('the watch of access records ended', { err })
    }
    // Fail closed: without the watch, a revocation would go unnoticed.
    sessions.use(undefined)
  }
}
