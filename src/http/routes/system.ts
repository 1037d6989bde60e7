import type { AuthConfig, SystemInfo, SystemVersion } from '../../api/engine/engine-json.ts'
import { completeInfo } from '../convert/system-info.ts'
import { completeVersion } from '../convert/system-version.ts'
import { AUTH_CONFIG } from '../json/resource-shapes.ts'
import { requireMethod } from '../server/not-supported.ts'
import { json, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

type SwarmInfo = NonNullable<SystemInfo['Swarm']>

export interface SystemBackend {
  /** Information about the host; the route adds the other fields that clients expect. */
  info(): Promise<SystemInfo>
  version(): Promise<SystemVersion>
  /** The Swarm part of info that needs no manager. */
  swarmInfo(): Promise<SwarmInfo>
  /** For the Swarm header of _ping, which is the first request of every command. */
  swarmState(): Pick<SwarmInfo, 'LocalNodeState' | 'ControlAvailable'>
  /** Checks credentials against a registry. */
  auth?(
    credentials: Readonly<Record<string, string>>,
    signal?: AbortSignal,
  ): Promise<{ readonly Status: string; readonly IdentityToken: string }>
}

export function systemRoutes(backend: SystemBackend): readonly Route[] {
  const ping = async (body: string): Promise<Reply> => ({
    kind: 'text',
    status: 200,
    body,
    headers: {
      'Cache-Control': 'no-cache, no-store, must-revalidate',
      Pragma: 'no-cache',
      'Builder-Version': '1',
      Swarm: swarmHeader(backend.swarmState()),
    },
  })
  return [
    route('GET', '/_ping', () => ping('OK')),
    route('HEAD', '/_ping', () => ping('')),
    route('GET', '/version', async () => json(completeVersion(await backend.version()))),
    route('GET', '/info', async request =>
      json(completeInfo(await backend.info(), await backend.swarmInfo(), request)),
    ),
    route('POST', '/auth', async request => {
      const auth = requireMethod(backend, 'auth', 'logging in to a registry')
      return json(await auth({ ...(await request.json<AuthConfig>(AUTH_CONFIG)) }, request.signal))
    }),
  ]
}

/** inactive, pending, error, locked, active/worker or active/manager. */
function swarmHeader(info: ReturnType<SystemBackend['swarmState']>): string {
  const state = info.LocalNodeState || 'inactive'
  return state === 'active' ? `active/${info.ControlAvailable === true ? 'manager' : 'worker'}` : state
}
