/** Faults of processes, machines, links and disks. Each ends by itself. */
import { action, type ActionType, type WorldFeature } from '../feature.ts'
import type { Host } from '../host.ts'
import { killContainer } from '../services.ts'
import type { World } from '../world.ts'
import { DurabilityObserver } from './durability-observer.ts'

const LEADER = 'the leader'
/** The only fault that hits all hosts. */
const PACKET_LOSS = 'packet loss'

/** @param inflict returns the function that ends the fault */
function fault(
  kind: string,
  weight: number,
  inflict: (host: Host, world: World) => Promise<() => unknown> | (() => unknown),
): ActionType {
  return action<{ readonly host: string; readonly forMs: number }>({
    kind,
    weight,
    draw: draft => ({ host: draft.dice.chance(0.3) ? LEADER : draft.anyHost(), forMs: draft.dice.wide(500, 150_000) }),
    tell: ({ host, forMs }) => `${kind} on ${host}, for ${(forMs / 1000).toFixed(1)} s`,
    run: (world, { host, forMs }) => {
      const target = host === LEADER ? world.leader : world.host(host)
      const hit = target === undefined ? [] : kind === PACKET_LOSS ? world.hosts : world.dependentsOf(target)
      return world.during(async () => {
        if (target === undefined || target.isGone) return
        const end = await inflict(target, world)
        await world.clock.sleep(forMs)
        await end()
        world.log(`${kind} on ${target.name} is over`)
      }, hit)
    },
  })
}

export const FAULTS: WorldFeature<DurabilityObserver> = {
  name: 'faults',
  share: 0.6,
  actions: [
    fault('kill -9 of the daemon', 1, async host => {
      await host.killDaemon()
      return () => host.start()
    }),
    fault('kill -9 of the manager', 1, async host => {
      await host.manager.kill()
      return () => host.manager.start()
    }),
    fault('power cut', 1.5, async host => {
      await host.cutPower()
      return () => host.start()
    }),
    fault('reboot', 0.7, async (host, { clock }) => {
      await Promise.race([host.daemon?.agent.goDown(), clock.sleep(30_000)])
      await host.cutPower()
      return () => host.start()
    }),
    fault('cut cable', 1.5, ({ name }, { hosts, sim }) => {
      const others = hosts.map(host => host.name).filter(other => other !== name)
      sim.faults.partition([[name], others])
      return () => others.forEach(other => sim.faults.heal(name, other))
    }),
    fault('freeze', 0.7, ({ name, manager }, { sim }) => {
      manager.time.stop()
      sim.faults.stop(name)
      return () => manager.resume()
    }),
    fault('full disk', 0.5, host => {
      host.diskProblem = 'no space left on device'
      host.manager.disk.faults.room = { bytes: 0 }
      return () => (host.diskProblem = host.manager.disk.faults.room = undefined)
    }),
    fault(PACKET_LOSS, 0.5, (_host, { sim: { faults } }) => {
      faults.faults = { lossRate: 0.02, delayMinMs: 1, delayMaxMs: 200 }
      return () => (faults.faults = { lossRate: 0, delayMinMs: 1, delayMaxMs: 5 })
    }),
    action<{ readonly service: string }>({
      kind: 'docker kill',
      weight: 2,
      draw: draft => draft.forService(),
      tell: ({ service }) => `docker kill a container of ${service}`,
      run: (world, { service }) => killContainer(world, service),
    }),
    action<{ readonly name: string }>({
      kind: 'config create',
      weight: 2,
      draw: draft => ({ name: `note${draft.next()}` }),
      tell: ({ name }) => `docker config create ${name}, then docker config ls on each manager`,
      run: (world, { name }) => world.observerOf(FAULTS).writeAndRead(name),
    }),
  ],
  observe: world => new DurabilityObserver(world),
  plants: [
    {
      name: 'stale-read',
      what: 'followers answer reads from their own state',
      invariant: 'AcknowledgedLasts',
      edits: [
        {
          file: 'manager/leader-proxy.ts',
          from: 'await this.#forward(call,',
          to: 'policy.isRead ? await call.unary(request, caller) : await this.#forward(call,',
        },
      ],
    },
  ],
}
