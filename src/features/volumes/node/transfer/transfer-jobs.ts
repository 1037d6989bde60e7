import { make, type Draft } from '../../../../api/codec/codec.ts'
import { VOLUME_NODE_RPC } from '../../../../api/generated/methods.ts'
import type { Task, Volume, VolumeTransfer } from '../../../../api/generated/objects.ts'
import type { ReportTransferRequest } from '../../../../api/generated/volumes.ts'
import { settingsOf, volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { delayAfter } from '../../../../base/async/backoff.ts'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import { hasCode, messageOf, ShoalError } from '../../../../base/errors.ts'
import type { FindJobs, VolumeRecordWaiter, VolumeJob } from '../job-runner.ts'
import { isPlainLocalVolume } from '../local-data.ts'
import { refuseDedicatedMount } from '../set-aside.ts'
import type { TreeStore } from '../tree-store.ts'
import { containersMounting, type VolumeHost } from '../volume-host.ts'
import { transferFailedError } from './source.ts'
import type { Receiver, Transport } from './transport.ts'

const PROGRESS_MS = 1_000
const REPORT_RETRY = { baseMs: 250, maxMs: 4_000 }

export interface TransferDeps {
  readonly host: VolumeHost
  readonly trees: TreeStore
  readonly transport: Transport
  /** Rejects unless the local volume holds the data that the volume record describes. */
  readonly check: (volume: Volume) => Promise<void>
  /** Returns the tasks that will start on this node once the move completes. */
  readonly incomingTasksOf: (transferId: string) => readonly Task[]
}

interface TransferContext extends TransferDeps {
  readonly transfer: VolumeTransfer
  readonly volumes: readonly Volume[]
  readonly purpose: 'move' | 'copy'
  readonly signal: AbortSignal
}

/** Creates the jobs that send or receive volumes on this node, for moves and standby copies. */
export function createTransferJobFinder(deps: TransferDeps): FindJobs {
  const { host } = deps
  return all => {
    const jobs = new Map<string, VolumeJob>()
    for (const { move, copying, nodeId } of all) {
      const transfer = move ?? copying
      if (transfer === undefined || transfer.isRestore === true || jobs.has(transfer.id)) continue
      if (nodeId !== host.nodeId && transfer.toNodeId !== host.nodeId) continue
      const volumes = all.filter(volume => (volume.move ?? volume.copying)?.id === transfer.id)
      const run = async (signal: AbortSignal, latest: VolumeRecordWaiter): Promise<void> => {
        const context: TransferContext = {
          ...deps,
          transfer,
          volumes,
          purpose: move === undefined ? 'copy' : 'move',
          signal,
        }
        try {
          await deps.transport.require(host)
          await (nodeId === host.nodeId ? runSendJob(context) : runReceiveJob(context, latest))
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

/** Reports a transfer step, retrying until a leader accepts it or the transfer no longer exists. */
async function reportStep(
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

async function runSendJob(context: TransferContext): Promise<void> {
  const { host, transfer, signal } = context
  if (transfer.endpoint !== undefined) throw transferFailedError('its daemon was restarted')
  for (const volume of context.volumes) await context.check(volume)
  await context.transport.offer(context, transfer, endpoint =>
    reportStep(host, { transferId: transfer.id, step: 'ready', endpoint }, signal),
  )
}

async function runReceiveJob(context: TransferContext, latest: VolumeRecordWaiter): Promise<void> {
  const { host, volumes, purpose, signal } = context
  const transferId = context.transfer.id
  const until = (isDue: (transfer: VolumeTransfer) => boolean): Promise<VolumeTransfer> =>
    latest.until(
      all => all.map(({ move, copying }) => move ?? copying).find(each => each?.id === transferId && isDue(each)),
      signal,
    )
  if (context.transfer.phase !== 'copying') throw transferFailedError('its daemon was restarted')
  if (purpose === 'move') await prepareMoveTarget(context)
  const transfer = await until(({ endpoint }) => endpoint !== undefined)
  const receiver = context.transport.receiver({ ...context, treeId: transferId }, transfer)
  await using reporting = new TaskGroup(host.logger)
  reporting.run('report the progress of a transfer', stop => reportProgress(context, receiver, stop))
  await receiver.catchUp()
  if (purpose === 'move') {
    await reportStep(host, { transferId, step: 'synced' }, signal)
    await until(({ phase }) => phase === 'finishing')
  }
  const isLive = purpose === 'copy' && volumes.every(volume => settingsOf(volume).freezeMs === 0)
  const heldAtMs = -(await receiver.finish(isLive)) + host.clock.monotonicMs()
  await receiver.complete()
  const ageMs = host.clock.monotonicMs() - heldAtMs
  await reportStep(host, { transferId, step: 'complete', ageMs, bytes: receiver.bytes }, signal)
}

/** Checks that the tasks could start on this node, before the move stops them on the source. */
async function prepareMoveTarget({ host, volumes, transfer, incomingTasksOf, signal }: TransferContext): Promise<void> {
  for (const name of volumes.map(volumeName)) {
    const record = host.engine.volumeIndex.find(name)
    if (record !== undefined && !isPlainLocalVolume(record))
      throw transferFailedError(`it has a volume ${name} with a driver or options`)
    refuseDedicatedMount(host, name)
    const [writer] = await containersMounting(host, [name])
    if (writer !== undefined) throw transferFailedError(`its container ${writer.name} uses another volume ${name}`)
  }
  for (const task of incomingTasksOf(transfer.id)) await host.prepareFor(task, signal)
}

async function reportProgress(
  { host, transfer }: TransferContext,
  receiver: Receiver,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await host.clock.sleep(PROGRESS_MS, signal)
    const report = make('ReportTransferRequest', { transferId: transfer.id, progress: receiver.progress })
    await host.leader.call(VOLUME_NODE_RPC.report, report, { signal, timeoutMs: PROGRESS_MS }).catch(() => undefined)
  }
}
