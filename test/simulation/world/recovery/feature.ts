/** An operator's work on the managers: restarts, other members, settings of Raft, backups, and a lost majority. */
import type { ManagerOptions } from '../../../../manager/manager.ts'
import { MANAGER_ADMIN_RPC, RECOVERY_RPC } from '../../../../src/api/generated/methods.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { insist, oneOf } from '../commands.ts'
import type { Observer, WorldFeature } from '../feature.ts'
import type { Host } from '../host.ts'
import { updateNode } from '../nodes/feature.ts'
import { updateCluster } from '../services.ts'
import type { World } from '../world.ts'

const BACKUP_MS_MAX = 20_000
/** The time for a promoted node to join, and for a manager to notice that the others are gone. */
const PAUSE_MS = 15_000

export const RECOVERY: WorldFeature<LostMajority> = {
  name: 'recovery',
  share: 0.1,
  wantsManagers: true,
  actions: [
    oneOf('work on the managers', 10, {
      'restart the manager of HOST': (world, { host }) => world.during(() => restart(world, world.host(host))),
      'restart the leader': world => world.during(() => restart(world, world.leader)),
      'docker node promote HOST, then demote the leader': (world, { host }) =>
        world.during(async () => {
          await updateNode(world, host, spec => ({ ...spec, role: 'manager' }))
          await world.clock.sleep(PAUSE_MS)
          await updateNode(world, world.leader?.name ?? host, spec => ({ ...spec, role: 'worker' }))
          await world.clock.sleep(PAUSE_MS)
        }),
      'docker swarm update --snapshot-interval 10': world => {
        const raft = world.view.cluster()?.spec?.raft
        return updateCluster(world, { raft: raft && { ...raft, snapshotInterval: 10, logEntriesForSlowFollowers: 2 } })
      },
      'docker swarm update --task-history-limit 1': world => updateCluster(world, { taskHistoryRetentionLimit: 1 }),
      'shoal swarm backup': world =>
        world.forAtMost(BACKUP_MS_MAX, async signal => {
          let count = 0
          for await (const { records } of world.stream(RECOVERY_RPC.saveState, streamOf({}), signal))
            count += records.length
          if (count === 0) world.violate('AcknowledgedLasts', 'a backup of the cluster is empty')
        }),
      'shoal swarm managers --add HOST': (world, { host }) =>
        world.call(MANAGER_ADMIN_RPC.meetManagers, { addrs: [world.host(host).manager.address] }),
      'all managers but the leader are lost; docker swarm init --force-new-cluster': world =>
        world.observerOf(RECOVERY).recover(),
    }),
  ],
  observe: world => new LostMajority(world),
}

async function restart(world: World, host: Host | undefined): Promise<void> {
  await Promise.race([host?.manager.stop(), world.clock.sleep(PAUSE_MS)])
}

/** The leader has every acknowledged change, so nothing may be lost when it starts a new cluster. */
class LostMajority implements Observer {
  readonly #world: World
  #survivor: Host | undefined

  constructor(world: World) {
    this.#world = world
  }

  managerOptions(host: Host): Partial<ManagerOptions> {
    return host === this.#survivor ? { forceNewCluster: true } : {}
  }

  async recover(): Promise<void> {
    const world = this.#world
    const { leader } = world
    const lost = world.hosts.filter(host => host.isManager && host !== leader && !host.isGone)
    if (leader === undefined || lost.length === 0 || !world.hasRecovered) return
    await world.during(async () => {
      for (const host of lost) host.isGone = true
      await Promise.all(lost.map(host => host.cutPower()))
      await world.clock.sleep(PAUSE_MS)
      this.#survivor = leader
      await leader.manager.kill()
      leader.manager.start()
      // The flag must not be given at a later start.
      while (lost.every(({ name }) => world.view.get('node', name)?.role === 'manager')) await world.clock.sleep(1_000)
      this.#survivor = undefined
      for (const { name } of lost) await insist(world, () => world.control().remove('node', name, { force: true }))
    })
  }
}
