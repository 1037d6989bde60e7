/**
 * The daemon's wait for the disk of its data root. `RequiresMountsFor=` cannot do this: the unit would fail for good
 * when the device times out, no command could say why, and the data root is a setting.
 */
import { mkdirSync } from 'node:fs'
import { hostname } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { Disks } from '../../agent/engine/disks/disks.ts'
import { createLinuxKernel } from '../../agent/kernel/linux/linux-kernel.ts'
import { duplicateListener } from '../../agent/kernel/linux/listening-sockets.ts'
import type { TroublesJson } from '../api/engine/trouble-json.ts'
import { diskNotMounted, type MissingDisk } from '../api/engine/missing-disk.ts'
import { missingDiskTrouble } from '../api/swarm/trouble/host-troubles.ts'
import { newTrouble } from '../api/swarm/trouble/new-trouble.ts'
import type { Clock } from '../base/clock.ts'
import { ShoalError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { createWaitingServer } from '../http/api-server.ts'
import type { HttpServer } from '../http/server/http-server.ts'
import { activatedSockets } from './activated-sockets.ts'
import type { DaemonConfig } from './config/daemon-config.ts'
import { groupId } from './listen.ts'
import { mountLateDisks } from './mount-late-disks.ts'
import type { Supervisor } from './supervisor.ts'
import { troubleToJson } from './troubles/feature.ts'
import { VERSION } from './version.ts'

const POLL_MS = 2_000

interface Deps {
  readonly clock: Clock
  readonly logger: Logger
}

export function findMissingDataDisk({ dataRoot }: DaemonConfig, deps: Deps): Promise<MissingDisk | undefined> {
  return dataDisks(deps).findMissing(dataRoot)
}

/** Resolves once the data root's disk is mounted. Until then the daemon's Unix sockets say what it waits for. */
export async function awaitDataDisk(config: DaemonConfig, supervisor: Supervisor, deps: Deps): Promise<void> {
  const { clock, logger } = deps
  const disks = dataDisks(deps)
  const first = await disks.findMissing(config.dataRoot)
  if (first === undefined) return
  let disk = first
  const sinceMs = clock.nowMs()
  await using server = createWaitingServer({
    ...deps,
    version: VERSION,
    troubles: () => troublesOf(disk, config, sinceMs),
    refusal: () => new ShoalError('unavailable', 'disk-missing', `${waitText(disk, config)}. See "shoal status"`),
  })
  await listenWhileWaiting(server, config, disk).catch((err: unknown) =>
    logger.warn('cannot answer clients while waiting for the disk', { err }),
  )
  supervisor.waiting(waitText(disk, config))
  for (;;) {
    await mountLateDisks([disk])
    await clock.sleep(POLL_MS)
    await disks.recheck()
    const next = await disks.findMissing(config.dataRoot)
    if (next === undefined) return
    disk = next
  }
}

/** The record of such a disk is a hidden file beside its mount point, where it stays in sight without the disk. */
function dataDisks(deps: Deps): Disks {
  const recordOf = (point: string): string => join(dirname(point), `.${basename(point)}.shoal-disk`)
  return new Disks({ ...deps, mounts: createLinuxKernel().mounts, recordOf })
}

function waitText(disk: MissingDisk, { dataRoot }: DaemonConfig): string {
  return `the daemon waits for its data root ${dataRoot}: ${diskNotMounted(disk)}`
}

function troublesOf(disk: MissingDisk, { dataRoot }: DaemonConfig, sinceMs: number): TroublesJson {
  const draft = missingDiskTrouble({ type: 'node', id: '', name: hostname() }, [disk])
  const cause = `It holds the data root ${dataRoot}, so the daemon waits, and nothing runs on this host.`
  return { Role: 'unknown', Troubles: [troubleToJson(newTrouble({ ...draft, cause }, sinceMs))], Omitted: 0 }
}

/** Leaves out TCP, whose keys and roles may be on the disk. */
async function listenWhileWaiting(server: HttpServer, config: DaemonConfig, disk: MissingDisk): Promise<void> {
  const socketGroupId = groupId(config.group)
  for (const host of config.hosts) {
    // The server closes its descriptors when it ends, and the daemon needs systemd's afterwards.
    if (host.startsWith('fd://'))
      for (const { fd, isUnix } of activatedSockets(host, process.env, process.pid))
        if (isUnix) await server.listen(`fd://${duplicateListener(fd)}`)
    const path = host.slice('unix://'.length)
    if (!host.startsWith('unix://') || [disk.mountPoint, config.dataRoot].some(root => path.startsWith(`${root}/`)))
      continue
    mkdirSync(dirname(path), { recursive: true })
    await server.listen(host, socketGroupId === undefined ? {} : { socketGroupId })
  }
}
