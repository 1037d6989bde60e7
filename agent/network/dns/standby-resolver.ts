import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { poll } from '../../../src/base/async/poll.ts'
import type { Clock } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { RecordFiles } from '../../disk/record-files.ts'
import type { OverlayRecord, SandboxRecord } from '../network-records.ts'
import { OverlayRecords } from '../overlay/overlay-records.ts'
import { isSoundSandbox } from '../sound-records.ts'
import { ContainerNames } from './container-names.ts'
import { upstreamsOf } from './container-resolvers.ts'
import type { DnsServer } from './dns-server.ts'
import type { HostResolver } from './host-resolver.ts'
import { resolverRecords, type ResolverRecord } from './socket-holder.ts'

/** Interval at which the standby looks whether it is still needed. A daemon that returns stops it at once. */
const CHECK_INTERVAL_MS = 2_000

export interface StandbyDeps {
  readonly dns: DnsServer
  readonly execRoot: string
  /** This process, which has inherited the sockets. */
  readonly pid: number
  readonly hostResolver: () => HostResolver
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Answers containers' queries while no daemon runs, from the records that the last one has left (D-966). Resolves when
 * no container needs it any more.
 */
export async function runStandbyResolver(deps: StandbyDeps, signal: AbortSignal): Promise<void> {
  const { dns, execRoot, hostResolver, clock, logger } = deps
  const options = { durable: false, isReadOnly: true, logger }
  const sandboxes = new RecordFiles<SandboxRecord>(join(execRoot, 'sandboxes'), {
    ...options,
    isSound: isSoundSandbox,
  }).load()
  const overlays = new OverlayRecords(
    new RecordFiles<OverlayRecord>(join(execRoot, 'overlays'), {
      ...options,
      isSound: (_, record) => typeof record.table === 'object',
    }),
  ).load()
  const endpoints = [...sandboxes.values()].flatMap(({ container, endpoints: all }) =>
    all.map(endpoint => ({ container, endpoint })),
  )
  const names = new ContainerNames({
    sandboxes: {
      get: id => sandboxes.get(id),
      members: id => endpoints.filter(({ endpoint }) => endpoint.networkId === id),
    },
    overlayTable: id => overlays.get(id)?.table,
  })
  const byNetns = new Map([...sandboxes.values()].map(record => [record.netnsPath, record]))
  for (const { netns, sockets, hasExternalAccess } of ownResolvers(deps)) {
    const sandbox = byNetns.get(netns)
    if (sandbox === undefined) continue
    const upstreams = (): ReturnType<typeof upstreamsOf> => upstreamsOf(sandbox, hasExternalAccess, hostResolver)
    dns.serve(netns, { names: names.of(sandbox.container.id), upstreams }, sockets)
  }
  await poll(() => ownResolvers(deps).length === 0, { clock, intervalMs: CHECK_INTERVAL_MS, signal })
}

/** The resolvers whose sockets this process has, without those of removed namespaces. */
function ownResolvers({ execRoot, pid, logger }: StandbyDeps): readonly ResolverRecord[] {
  if (!existsSync(join(execRoot, 'resolvers'))) return []
  const records = [...resolverRecords(execRoot, logger, true).load().values()]
  return records.filter(({ holder, netns }) => holder.pid === pid && existsSync(netns))
}
