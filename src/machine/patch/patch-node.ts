import { counted } from '../../api/swarm/trouble/new-trouble.ts'
import { storedVolumeSettings } from '../../api/swarm/volume/volume-labels.ts'
import { withUnfinishedNote } from '../../base/unfinished.ts'
import { isNodeReady, readMembership } from '../cluster.ts'
import type { KnownMachine } from '../known-machines.ts'
import { machineProblem, type MachineParts } from '../machine-parts.ts'
import { restartMachine } from '../power-machine.ts'
import { SshHost } from '../ssh/ssh-host.ts'
import { parseSshTarget } from '../ssh/ssh-target.ts'
import { awaitDrain, awaitNode, awaitServices, type WaitParts } from './cluster-waits.ts'
import { NodeMark } from './node-mark.ts'
import { findOutages, hasAutolock, volumesOn, type Outages } from './outages.ts'
import { installUpdates, type SystemUpdates } from './system-updates.ts'

export type RebootPolicy = 'needed' | 'always' | 'never'

/** What is to be done on a machine. */
export interface Patch extends SystemUpdates {
  readonly machine: KnownMachine
  readonly reboot: RebootPolicy
  /** Asks whether outages that were reported are acceptable. */
  readonly confirm: () => Promise<boolean>
}

export const STANDALONE_OUTAGE = 'its containers stop'

export function willReboot({ reboot, rebootReason }: Pick<Patch, 'reboot' | 'rebootReason'>): boolean {
  return reboot === 'always' || (reboot === 'needed' && rebootReason !== undefined)
}

/** Patches a machine that is in no cluster. */
export async function patchAlone(patch: Patch, parts: MachineParts): Promise<void> {
  if (await install(patch, [STANDALONE_OUTAGE], parts)) await reboot(patch.machine, parts)
  parts.report(patch.machine.Name, 'patch', 'done')
}

/** Takes a node out of service, patches it, and puts it back. */
export async function patchNode(patch: Patch, nodeId: string, parts: WaitParts): Promise<void> {
  await parts.link.avoid(patch.machine)
  const outages = await findOutages(parts.link, nodeId)
  const mark = await NodeMark.take(parts.link, nodeId)
  await withUnfinishedNote(
    () =>
      mark.isHeld ? `${patch.machine.Name} stays out of service until "shoal machine patch" has finished it.` : '',
    async () => patchMarked(patch, { nodeId, mark, ...outages }, parts),
  )
}

async function patchMarked(
  patch: Patch,
  { nodeId, mark, isAlone, hasFixedTasks, notes }: Outages & { readonly nodeId: string; readonly mark: NodeMark },
  parts: WaitParts,
): Promise<void> {
  const { report } = parts
  const { Name } = patch.machine
  const drain = async (): Promise<void> => {
    await mark.drain()
    report(Name, 'drain', 'begun')
    await awaitDrain(Name, nodeId, parts)
    report(Name, 'drain', 'done')
  }
  let mustReboot: boolean
  try {
    // Tasks that cannot move run on during the installation, and stop only for a reboot.
    const isDrainedFirst = !isAlone && !hasFixedTasks && (patch.packages.length > 0 || willReboot(patch))
    if (isDrainedFirst) await drain()
    await mark.check()
    mustReboot = await install(patch, notes, parts)
    if (mustReboot && !isAlone && !isDrainedFirst) await drain()
    if (mustReboot) await checkRebootIsSafe(Name, nodeId, parts)
    await mark.check()
  } catch (error) {
    // The node still works, so return it to service now rather than when somebody reads the error.
    if (!parts.signal.aborted) await mark.release().catch(() => undefined)
    throw error
  }
  if (mustReboot) await rebootNode(patch.machine, parts)
  await awaitNode(Name, nodeId, parts)
  await mark.release()
  await awaitServices(parts)
  report(Name, 'patch', `done, its availability is ${mark.availability} again`)
}

/** Installs the updates. @param outages what a reboot would interrupt @returns whether to reboot */
async function install(patch: Patch, outages: readonly string[], parts: MachineParts): Promise<boolean> {
  const { machine, packages } = patch
  let { rebootReason } = patch
  if (packages.length > 0) {
    await using host = await SshHost.open(parseSshTarget(machine.SSH), parts)
    parts.report(machine.Name, 'update', `installing ${counted(packages.length, 'package')}`)
    rebootReason = await installUpdates(host)
  }
  const isWanted = willReboot({ ...patch, rebootReason })
  // A package has asked for a reboot that the plan did not show.
  const unconfirmed = isWanted && !willReboot(patch) ? outages : []
  for (const note of unconfirmed) parts.report(machine.Name, 'outage', `it needs a reboot, during which ${note}`)
  const isAgreed = isWanted && (unconfirmed.length === 0 || (await patch.confirm()))
  if (!isAgreed && rebootReason !== undefined)
    parts.report(machine.Name, 'reboot', `left out, but needed for ${rebootReason}`)
  return isAgreed
}

async function reboot(machine: KnownMachine, parts: MachineParts): Promise<void> {
  parts.report(machine.Name, 'reboot', 'begun')
  await restartMachine(machine, parts)
  parts.report(machine.Name, 'reboot', 'done')
}

/** A reboot must cost neither the quorum nor data, whatever troubles are ignored. */
async function checkRebootIsSafe(name: string, nodeId: string, { link }: WaitParts): Promise<void> {
  const managers = (await link.get('/nodes')).filter(({ Spec }) => Spec?.Role === 'manager')
  const others = managers.filter(({ ID }) => ID !== nodeId)
  if (
    managers.length > 2 &&
    others.length < managers.length &&
    others.filter(isNodeReady).length * 2 <= managers.length
  )
    throw machineProblem(`${name}: the other managers would have no quorum during its reboot. Repair them first`)
  const volume = volumesOn(await link.get('/shoal/volumes'), nodeId).find(
    ({ Labels, Copies }) => storedVolumeSettings(Labels).failoverMs !== undefined && Copies.length > 0,
  )
  if (volume !== undefined)
    throw machineProblem(
      `${name}: the volume ${volume.Name} cannot leave it, and an older copy could take over during the reboot. ` +
        'Move the volume, or remove its label shoal.volume.failover for this time',
    )
}

async function rebootNode(machine: KnownMachine, parts: WaitParts): Promise<void> {
  const { link } = parts
  const key = (await hasAutolock(link)) ? await link.get('/swarm/unlockkey') : undefined
  await link.avoid(machine)
  await reboot(machine, parts)
  if (key === undefined) return
  await using host = await SshHost.open(parseSshTarget(machine.SSH), parts)
  if ((await readMembership(host)).LocalNodeState === 'locked') await host.api().post('/swarm/unlock', key)
}
