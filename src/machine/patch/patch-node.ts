import { counted } from '../../api/swarm/trouble/new-trouble.ts'
import { storedVolumeSettings } from '../../api/swarm/volume/volume-labels.ts'
import { withUnfinishedNote } from '../../base/unfinished.ts'
import { isNodeReady, readMembership } from '../cluster.ts'
import { loginOf, type KnownMachine } from '../known-machines.ts'
import { machineProblem, type MachineDeps } from '../machine-deps.ts'
import { restartMachine } from '../power-machine.ts'
import { SshHost } from '../ssh/ssh-host.ts'
import { awaitDrain, awaitNode, awaitServices, type WaitDeps } from './cluster-waits.ts'
import { NodeMark } from './node-mark.ts'
import { findOutages, hasAutolock, volumesOn, type Outages } from './outages.ts'
import { installUpdates, type SystemUpdates } from './system-updates.ts'

export type RebootPolicy = 'needed' | 'always' | 'never'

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
export async function patchStandaloneMachine(patch: Patch, deps: MachineDeps): Promise<void> {
  if (await install(patch, [STANDALONE_OUTAGE], deps)) await reboot(patch.machine, deps)
  deps.report(patch.machine.Name, 'patch', 'done')
}

/** Takes a node out of service, patches it, and puts it back. */
export async function patchNode(patch: Patch, nodeId: string, deps: WaitDeps): Promise<void> {
  await deps.link.avoid(patch.machine)
  const outages = await findOutages(deps.link, nodeId)
  // The mark is a node label that locks the node for this run. Taking it pauses the node, unless it is drained.
  const mark = await NodeMark.take(deps.link, nodeId)
  await withUnfinishedNote(
    () =>
      mark.isHeld ? `${patch.machine.Name} stays out of service until "shoal machine patch" has finished it.` : '',
    async () => patchMarked(patch, { nodeId, mark, ...outages }, deps),
  )
}

async function patchMarked(
  patch: Patch,
  { nodeId, mark, isAlone, hasFixedTasks, notes }: Outages & { readonly nodeId: string; readonly mark: NodeMark },
  deps: WaitDeps,
): Promise<void> {
  const { report } = deps
  const { Name } = patch.machine
  const drain = async (): Promise<void> => {
    await mark.drain()
    report(Name, 'drain', 'begun')
    await awaitDrain(Name, nodeId, deps)
    report(Name, 'drain', 'done')
  }
  let mustReboot: boolean
  try {
    // Tasks that cannot move (`hasFixedTasks`) keep running during the installation, and stop only for a reboot. A node
    // is never drained if no other takes tasks (`isAlone`).
    const isDrainedFirst = !isAlone && !hasFixedTasks && (patch.packages.length > 0 || willReboot(patch))
    if (isDrainedFirst) await drain()
    await mark.check()
    mustReboot = await install(patch, notes, deps)
    if (mustReboot && !isAlone && !isDrainedFirst) await drain()
    if (mustReboot) await checkRebootIsSafe(Name, nodeId, deps)
    await mark.check()
  } catch (error) {
    // The node still works, so return it to service now rather than when somebody reads the error.
    if (!deps.signal.aborted) await mark.release().catch(() => undefined)
    throw error
  }
  if (mustReboot) await rebootNode(patch.machine, deps)
  await awaitNode(Name, nodeId, deps)
  await mark.release()
  await awaitServices(deps)
  report(Name, 'patch', `done, its availability is ${mark.availability} again`)
}

/** Installs the updates. @param outages what a reboot would interrupt @returns whether to reboot */
async function install(patch: Patch, outages: readonly string[], deps: MachineDeps): Promise<boolean> {
  const { machine, packages } = patch
  let { rebootReason } = patch
  if (packages.length > 0) {
    await using host = await SshHost.open(loginOf(machine), deps)
    deps.report(machine.Name, 'update', `installing ${counted(packages.length, 'package')}`)
    rebootReason = await installUpdates(host)
  }
  const wantsReboot = willReboot({ ...patch, rebootReason })
  // A package has asked for a reboot that the plan did not show.
  const unconfirmed = wantsReboot && !willReboot(patch) ? outages : []
  for (const note of unconfirmed) deps.report(machine.Name, 'outage', `it needs a reboot, during which ${note}`)
  const shouldReboot = wantsReboot && (unconfirmed.length === 0 || (await patch.confirm()))
  if (!shouldReboot && rebootReason !== undefined)
    deps.report(machine.Name, 'reboot', `left out, but needed for ${rebootReason}`)
  return shouldReboot
}

async function reboot(machine: KnownMachine, deps: MachineDeps): Promise<void> {
  deps.report(machine.Name, 'reboot', 'begun')
  await restartMachine(machine, deps)
  deps.report(machine.Name, 'reboot', 'done')
}

/** A reboot must cost neither the quorum nor data, whatever troubles are ignored. */
async function checkRebootIsSafe(name: string, nodeId: string, { link }: WaitDeps): Promise<void> {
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

async function rebootNode(machine: KnownMachine, deps: WaitDeps): Promise<void> {
  const { link } = deps
  const key = (await hasAutolock(link)) ? await link.get('/swarm/unlockkey') : undefined
  await link.avoid(machine)
  await reboot(machine, deps)
  if (key === undefined) return
  await using host = await SshHost.open(loginOf(machine), deps)
  if ((await readMembership(host)).LocalNodeState === 'locked') await host.api().post('/swarm/unlock', key)
}
