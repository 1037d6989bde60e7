/** What befalls the vault, and what its operator then does. */
import { overwrite } from '../../../../manager/store/test-store.ts'
import { beginIncarnation } from '../../../../manager/restored-cluster.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { BackupOrder } from '../../../../src/api/generated/cluster-backups.ts'
import {
  BACKUPS_RPC,
  CLUSTER_BACKUPS_RPC,
  DISPATCHER_RPC,
  STICKY_VOLUMES_RPC,
  TROUBLES_RPC,
} from '../../../../src/api/generated/methods.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { HostTime } from '../../cluster/sim-clock.ts'
import { SimProcess } from '../../cluster/sim-process.ts'
import { ignoreFailure, insist } from '../commands.ts'
import { VOLUMES } from '../volumes/feature.ts'
import { RUN } from '../../../../src/features/cluster-backups/manager/records.ts'
import type { Host } from '../host.ts'
import { VOLUMES_FOLDER } from '../volumes/memory-disk.ts'
import { World } from '../world.ts'
import { Vault, VAULT, VAULT_DATA } from './vault.ts'

type Disaster = (world: World, vault: Vault) => Promise<void>

/** Time for a host that has come back to do harm. */
const HARM_MS = 40_000

export const DISASTER_STEPS: Readonly<Record<string, Disaster>> = {
  "the database's host is reset to a snapshot; shoal volume move --from-copy": resetHost,
  "a clone of the database's host boots": bootClone,
  'the state is restored from before two moves, and the volume from its backup; the old host returns': restoreState,
  'shoal backup create, then test': async (world, vault) => {
    await carryOut(world, vault, { action: 'backup' })
    const { epoch } = vault.volume
    await carryOut(world, vault, { action: 'test', stack: VAULT })
    if (vault.volume.epoch !== epoch) vault.violate('a test has replaced the real data')
  },
  'shoal backup create, then restore --stack': (world, vault) => restoreStack(world, vault, async () => {}),
  'shoal backup create, stack rm, then restore --stack': (world, vault) =>
    restoreStack(world, vault, () => insist(world, () => world.control().removeStack(VAULT))),
}

async function resetHost(world: World, vault: Vault): Promise<void> {
  const volumes = world.observerOf(VOLUMES)
  const host = world.host(vault.volume.nodeId)
  const [reset, sinceMs] = [volumes.nodeOf(host.name)?.disk.snapshot(), world.clock.nowMs()]
  await vault.until('a newer copy is made', () =>
    vault.volume.copies.some(({ atMs, tookMs }) => atMs - tookMs > sinceMs),
  )
  await whileOff(world, host, async () => {
    reset?.()
    await world.clock.sleep(world.dice.wide(1_000, 30_000))
  })
  const [copy] = vault.volume.copies
  vault.expected = volumes
    .nodeOf(copy?.nodeId ?? '')
    ?.disk.contentIn(`${VOLUMES_FOLDER}/.trees/${vault.volume.id}/${copy?.treeId}/data`)
    ?.copy()
  volumes.model.permits.add({
    allows: 'older',
    lineages: new Set(volumes.model.lineagesOf(VAULT_DATA)),
    doneAtMs: world.nowMs,
  })
  await world.call(STICKY_VOLUMES_RPC.move, make('MoveVolumeRequest', { name: VAULT_DATA, action: 'from-copy' }))
}

async function bootClone(world: World, vault: Vault): Promise<void> {
  const { nodeId } = vault.volume
  const { role = 'worker', description } = world.view.get('node', nodeId) ?? {}
  const clone = new SimProcess(world.sim, {
    host: 'clone',
    time: new HostTime(),
    identity: { nodeId, role, clusterId: world.sim.clusterId },
  })
  const client = clone.dialer.dial(world.leader?.manager.address ?? '')
  const request = make('SessionRequest', { description: { ...description, hostname: 'clone' } })
  await world.forAtMost(HARM_MS, async signal => {
    for (; ; await world.clock.sleep(1_000, signal)) {
      const first = await client
        .stream(DISPATCHER_RPC.session, streamOf(request), { signal })
        [Symbol.asyncIterator]()
        .next()
        .catch(ignoreFailure)
      if (first !== undefined) vault.violate(`a clone of ${nodeId} gets its session, and with it the database's volume`)
    }
  })
  await clone.kill()
  const { list } = await world.call(TROUBLES_RPC.list, {})
  if (!list?.troubles.some(({ kind }) => kind === 'node-cloned')) vault.violate('shoal status does not list the clone')
}

/** Of the saved state, only the volume's record is put back. The other observers could not follow more. */
async function restoreState(world: World, vault: Vault): Promise<void> {
  const { repository } = world.observerOf(VOLUMES)
  const backUp = async (): Promise<void> => {
    const { jobId } = await world.call(
      BACKUPS_RPC.start,
      make('StartBackupRequest', { name: VAULT_DATA, keep: 'last=1' }),
    )
    await vault.until('the volume is saved', () => vault.volume.backups?.last?.jobId === jobId)
  }
  await backUp()
  const saved = vault.volume
  for (const to of ['', saved.nodeId]) {
    await world.call(STICKY_VOLUMES_RPC.move, make('MoveVolumeRequest', { name: VAULT_DATA, to }))
    await vault.untilWell()
  }
  await whileOff(world, world.host(saved.nodeId), async () => {
    await vault.until('the host is down', () => world.view.get('node', saved.nodeId)?.status?.state === 'down')
    // A restored cluster has had no report from the lost host, and neither has a new leader.
    const { leader } = world
    await leader?.manager.kill()
    leader?.start()
    await world.clock.sleep(HARM_MS)
    await world.write(tx => {
      overwrite(tx, 'volume', { ...saved, copies: [], copying: undefined, meta: tx.get('volume', saved.id)?.meta })
      beginIncarnation(tx, world.clock.nowMs())
    })
    repository.restores++
    vault.expected = repository.contentOf(saved.backups?.last?.id ?? '', VAULT_DATA)
    await vault.ask(BACKUPS_RPC.restore, make('RestoreRequest', { name: VAULT_DATA, force: true }))
    await vault.until('the database runs on its backup', () => vault.expected === undefined)
  })
  await backUp()
}

async function restoreStack(world: World, vault: Vault, between: () => Promise<void>): Promise<void> {
  const backupId = await carryOut(world, vault, { action: 'backup', stack: VAULT })
  await between()
  vault.expected = world
    .observerOf(VOLUMES)
    .repository.archive.snapshotIn(backupId, VAULT_DATA)
    ?.contents.get(VAULT_DATA)
  await carryOut(world, vault, { action: 'restore', stack: VAULT, backupId })
}

/**
 * Starts a run, which must succeed even if the leader or its daemon is killed in it. @returns the backup that it made
 */
async function carryOut(world: World, vault: Vault, order: Partial<BackupOrder>): Promise<string> {
  const { dice, clock } = world
  const { id } = await world.call(CLUSTER_BACKUPS_RPC.start, make('BackupOrder', order))
  if (dice.chance(0.5))
    await world.during(async () => {
      await clock.sleep(dice.between(0, 25_000))
      const { leader } = world
      world.log(`a process of the leader ${leader?.name} is killed`)
      await (dice.chance(0.5) ? leader?.manager.kill() : leader?.killDaemon())
      await clock.sleep(dice.wide(100, 3_000))
      leader?.start()
      await clock.sleep(HARM_MS)
    })
  await vault.until(`the ${order.action} ends`, () => RUN.get(world.view, id)?.value.endedAtMs)
  const { error, savedId } = await world.call(CLUSTER_BACKUPS_RPC.getRun, { id })
  if (error !== '') vault.violate(`the ${order.action} fails: ${error}`)
  return savedId
}

async function whileOff(world: World, host: Host, work: () => Promise<void>): Promise<void> {
  await world.during(async () => {
    await host.cutPower()
    await work().finally(() => host.start())
    await world.clock.sleep(HARM_MS)
  })
}
