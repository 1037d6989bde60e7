import { statfs } from 'node:fs/promises'
import { hostname } from 'node:os'
import type { Agent } from '../../../../agent/agent.ts'
import { familiarRepository } from '../../../api/engine/image-reference.ts'
import { DISKS_RPC, PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { NeededImagesResponse } from '../../../api/generated/disks.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'
import type { Host } from '../../../daemon/host.ts'
import { Cleaning, describeCleaned, type CleaningSources } from './cleaning.ts'
import type { CleaningOrder, DiskKeeper } from './disk-keeper.ts'

const CALL_TIMEOUT_MS = 5_000

export interface CleanDiskParts extends Pick<Host, 'live' | 'engine' | 'imageBlobs' | 'id' | 'clock' | 'logger'> {
  readonly swarm: Pick<SwarmNode, 'localState' | 'ownManager'>
  readonly diskKeeper: Pick<DiskKeeper, 'noteDeleted'>
  /** Undefined outside a cluster. */
  readonly agent: () => Pick<Agent, 'call'> | undefined
}

/** Cleans this host's disk once, and says what it took in the log and in an event. @returns whether it took any */
export async function cleanDisk(parts: CleanDiskParts, order: CleaningOrder, signal: AbortSignal): Promise<boolean> {
  const { engine, id, clock, logger } = parts
  const before = await order.measure()
  const cleaned = await new Cleaning(sourcesOf(parts), order, logger, signal).run(clock.nowMs())
  parts.diskKeeper.noteDeleted({ logBytes: cleaned.logBytes, pushedImages: cleaned.pushedImages.length })
  const taken = describeCleaned(cleaned)
  if (Object.keys(taken).length === 0) return false
  const after = await order.measure()
  const facts = { before: `${Math.ceil(before.percent)}%`, after: `${Math.ceil(after.percent)}%`, ...taken }
  logger.info('cleaned the disk', facts)
  engine.eventLog.publish('daemon', 'clean', id, { name: hostname(), ...facts })
  return true
}

function sourcesOf(parts: CleanDiskParts): CleaningSources {
  const { engine } = parts
  const { garbage } = parts.live.current.builder
  return {
    neededImages: signal => neededImages(parts, signal),
    cleanImages: choice => engine.imageCleaner.clean(choice),
    buildsBusySinceMs: () => engine.builder.busySinceMs,
    isCacheCollected: () => garbage.isEnabled,
    freeBuildCache: async (bytes, unusedSinceMs) => {
      const { bavail, bsize } = await statfs(parts.live.current.dataRoot)
      const { CachesDeleted, SpaceReclaimed } = await engine.builder.prune({
        all: false,
        keepBytes: garbage.reservedBytes ?? 0,
        ...(bytes < Infinity && { minFreeBytes: bavail * bsize + bytes }),
        filters: { until: [new Date(unusedSinceMs - 1).toISOString()] },
      })
      return { records: CachesDeleted?.length ?? 0, bytes: SpaceReclaimed }
    },
    freeDownloads: () => engine.pruneDownloads(),
    freePushedImages: (bytes, signal) => freePushedImages(parts, bytes, signal),
    keptLogBytes: async () => (await engine.keptLogs.usage()).bytes,
    freeKeptLogs: bytes => engine.keptLogs.free(bytes),
  }
}

async function neededImages(parts: CleanDiskParts, signal: AbortSignal): Promise<NeededImagesResponse | undefined> {
  if (parts.swarm.localState === 'inactive') return { references: [], sparePushedBytes: 0 }
  try {
    return await parts.agent()?.call(DISKS_RPC.neededImages, {}, { signal, timeoutMs: CALL_TIMEOUT_MS })
  } catch (err) {
    signal.throwIfAborted()
    parts.logger.warn('no image is cleaned: the leader did not say which ones services need', { err })
    return undefined
  }
}

/** The other managers delete their blobs when they see the catalog change. */
async function freePushedImages(parts: CleanDiskParts, bytes: number, signal: AbortSignal): Promise<readonly string[]> {
  const client = parts.swarm.ownManager?.client
  if (client === undefined) return []
  const options = { signal, timeoutMs: CALL_TIMEOUT_MS }
  const { removed } = await client.unary(DISKS_RPC.dropPushedImages, { bytes }, options)
  await parts.imageBlobs
    .sweep(async () => (await client.unary(PUSHED_IMAGES_RPC.list, {}, options)).images)
    .catch((err: unknown) => parts.logger.debug('the blobs of pushed images are deleted later', { err }))
  return removed.map(image => `${familiarRepository(image.repository)}:${image.tag}@${image.digest.slice(0, 19)}`)
}
