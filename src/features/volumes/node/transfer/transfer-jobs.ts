import { make, type Draft } from '../../../../api/codec/codec.ts'
import { VOLUME_NODE_RPC } from '../../../../api/generated/methods.ts'
import type { Task, Volume, VolumeTransfer } from '../../../../api/generated/objects.ts'
import { settingsOf, volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import type { ReportTransferRequest } from '../../../../api/generated/volumes.ts'
import { delayAfter } from '../../../../base/async/backoff.ts'
import { hasCode, messageOf, ShoalError } from '../../../../base/errors.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import { isPlain } from '../inventory.ts'
import { refuseOwnDisk } from '../set-aside.ts'
import type { TreeStore } from '../tree-store.ts'
import { writersOf, type VolumeHost } from '../volume-host.ts'
import type { FindJobs, LatestVolumes, VolumeJob } from '../volume-job.ts'
import type { Carrier, Receiver } from './carrier.ts'
import { transferFailed } from './source.ts'

const PROGRESS_MS = 1_000
const REPORT_RETRY = { baseMs: 250, maxMs: 4_000 }

export interface TransferParts {
  readonly host: VolumeHost
  readonly trees: TreeStore
  readonly carrier: Carrier
  /** Resolves if this node's volume holds the record's data. */
  readonly check: (volume: Volume) => Promise<void>
  /** The tasks that follow a move to this node. */
  readonly arrivalsOf: (transferId: string) => readonly Task[]
}

interface Work extends TransferParts {
  readonly transfer: VolumeTransfer
  readonly volumes: readonly Volume[]
  readonly purpose: 'move' | 'copy'
  readonly signal: AbortSignal
}

/** This node's side of moves and copies. */
export function transferJobs(parts: TransferParts): FindJobs {
  const { host } = parts
  return all => {
    const jobs = new Map<string, VolumeJob>()
    for (const { move, copying, nodeId } of all) {
      const transfer = move ?? copying
      if (transfer === undefined || transfer.isRestore === true || jobs.has(transfer.id)) continue
      if (nodeId !== host.nodeId && transfer.toNodeId !== host.nodeId) continue
      const volumes = all.filter(volume => (volume.move ?? volume.copying)?.id === transfer.id)
      const run = async (signal: AbortSignal, latest: LatestVolumes): Promise<void> => {
        const work: Work = { ...parts, transfer, volumes, purpose: move === undefined ? 'copy' : 'move', signal }
        try {
          await parts.carrier.require(host)
          await (nodeId === host.nodeId ? send(work) : receive(work, latest))
        } catch (error) {
          signal.throwIfAborted()
          const message = `${nodeId === host.nodeId ? 'from' : 'to'} node ${host.hostname}: ${messageOf(error)}`
          host.logger.warn('the transfer of a volume failed', { volumes: volumes.map(volumeName), reason: message })
          await reportStep(host, { transferId: transfer.id, step: 'failed', error: message }, signal)
        }
      }
      jobs.set(transfer.id, { id: transfer.id, trees: [transfer.id], run })
    }
    return [...jobs.values()]
  }
}

/** Reports until a leader has taken the step, or the transfer is over. */
export async function reportStep(
  { leader, clock }: Pick<VolumeHost, 'leader' | 'clock'>,
  report: Draft<ReportTransferRequest>,
  signal: AbortSignal,
): Promise<void> {
  const firstMs = clock.monotonicMs()
  for (let failures = 0; ; await clock.sleep(delayAfter(++failures, REPORT_RETRY), signal)) {
    const ageMs = Math.round((report.ageMs ?? 0) + clock.monotonicMs() - firstMs)
    try {
      await leader.call(VOLUME_NODE_RPC.report, make('ReportTransferRequest', { ...report, ageMs }), {
        signal,
        timeoutMs: 5_000,
      })
      return
    } catch (error) {
      if (hasCode(error, 'no-such-transfer')) return
      if (!(error instanceof ShoalError)) throw error
    }
  }
}

async function send(work: Work): Promise<void> {
  const { host, transfer, signal } = work
  if (transfer.endpoint !== undefined) throw transferFailed('its daemon was restarted')
  for (const volume of work.volumes) await work.check(volume)
  await work.carrier.offer(work, transfer, endpoint =>
    reportStep(host, { transferId: transfer.id, step: 'ready', endpoint }, signal),
  )
}

async function receive(work: Work, latest: LatestVolumes): Promise<void> {
  const { host, volumes, purpose, signal } = work
  const transferId = work.transfer.id
  const until = (isDue: (transfer: VolumeTransfer) => boolean): Promise<VolumeTransfer> =>
    latest.until(
      all => all.map(({ move, copying }) => move ?? copying).find(each => each?.id === transferId && isDue(each)),
      signal,
    )
  if (work.transfer.phase !== 'copying') throw transferFailed('its daemon was restarted')
  if (purpose === 'move') await checkArrival(work)
  const transfer = await until(({ endpoint }) => endpoint !== undefined)
  const replica = work.carrier.receiver({ ...work, treeId: transferId }, transfer)
  await using reporting = new TaskGroup(host.logger)
  reporting.run('report the progress of a transfer', stop => reportProgress(work, replica, stop))
  await replica.catchUp()
  if (purpose === 'move') {
    await reportStep(host, { transferId, step: 'synced' }, signal)
    await until(({ phase }) => phase === 'finishing')
  }
  const isLive = purpose === 'copy' && volumes.every(volume => settingsOf(volume).freezeMs === 0)
  const heldAtMs = -(await replica.finish(isLive)) + host.clock.monotonicMs()
  await replica.complete()
  const ageMs = host.clock.monotonicMs() - heldAtMs
  await reportStep(host, { transferId, step: 'complete', ageMs, bytes: replica.bytes }, signal)
}

/** Finds out before anything is stopped whether the tasks could start here. */
async function checkArrival({ host, volumes, transfer, arrivalsOf, signal }: Work): Promise<void> {
  for (const name of volumes.map(volumeName)) {
    const record = host.engine.volumeIndex.find(name)
    if (record !== undefined && !isPlain(record))
      throw transferFailed(`it has a volume ${name} with a driver or options`)
    refuseOwnDisk(host, name)
    const [writer] = await writersOf(host, [name])
    if (writer !== undefined) throw transferFailed(`its container ${writer.name} uses another volume ${name}`)
  }
  for (const task of arrivalsOf(transfer.id)) await host.prepareFor(task, signal)
}

async function reportProgress({ host, transfer }: Work, replica: Receiver, signal: AbortSignal): Promise<void> {
  for (;;) {
    await host.clock.sleep(PROGRESS_MS, signal)
    const report = make('ReportTransferRequest', { transferId: transfer.id, progress: replica.progress })
    await host.leader.call(VOLUME_NODE_RPC.report, report, { signal, timeoutMs: PROGRESS_MS }).catch(() => undefined)
  }
}
