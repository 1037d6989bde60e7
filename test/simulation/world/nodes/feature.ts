/** Nodes: drains, roles and removals. */
import type { NodeSpec } from '../../../../src/api/generated/specs.ts'
import { action, type WorldFeature } from '../feature.ts'
import type { World } from '../world.ts'
import { ConvergenceObserver } from './convergence-observer.ts'

export async function updateNode(world: World, host: string, change: (spec: NodeSpec) => NodeSpec): Promise<void> {
  const control = world.control()
  const { id, meta, spec } = await control.get('node', host)
  if (spec !== undefined) await control.update({ kind: 'node', id, version: meta?.version ?? 0, spec: change(spec) })
}

export const NODES: WorldFeature = {
  name: 'nodes',
  share: 0.6,
  actions: [
    action<{ readonly host: string; readonly availability: 'drain' | 'pause'; readonly forMs?: number }>({
      kind: 'node drain',
      weight: 3,
      draw: draft => ({
        host: draft.anyHost(),
        availability: draft.dice.chance(0.85) ? 'drain' : 'pause',
        ...(draft.dice.chance(0.8) && { forMs: draft.dice.wide(500, 150_000) }),
      }),
      tell: ({ host, availability, forMs }) =>
        `docker node update --availability ${availability} ${host}` +
        (forMs === undefined ? '' : `, and active ${(forMs / 1000).toFixed(1)} s later`),
      run: async (world, { host, availability, forMs }) => {
        await updateNode(world, host, spec => ({ ...spec, availability }))
        if (forMs === undefined) return
        await world.clock.sleep(forMs)
        world.log(`docker node update --availability active ${host}`)
        await updateNode(world, host, spec => ({ ...spec, availability: 'active' }))
      },
    }),
    action<{ readonly host: string; readonly role: 'manager' | 'worker' }>({
      kind: 'node promote or demote',
      weight: 0.5,
      draw: draft => ({ host: draft.anyHost(), role: draft.dice.pick(['manager', 'worker'] as const) }),
      tell: ({ host, role }) => `docker node ${role === 'manager' ? 'promote' : 'demote'} ${host}`,
      // The daemon restarts for its new role, which counts as a fault.
      run: (world, { host, role }) => world.during(() => updateNode(world, host, spec => ({ ...spec, role }))),
    }),
    action<{ readonly host: string }>({
      kind: 'node rm',
      weight: 0.3,
      draw: draft => ({ host: draft.anyHost() }),
      tell: ({ host }) => `${host} is switched off for good, if it is a worker; docker node rm --force ${host}`,
      run: async (world, args) => {
        const host = world.host(args.host)
        if (world.view.get('node', host.name)?.spec?.role !== 'worker' || host.isManager) return
        host.isGone = true
        await world.during(() => host.cutPower(), [host])
        await world.control().remove('node', host.name, { force: true })
      },
    }),
  ],
  observe: world => new ConvergenceObserver(world),
  plants: [
    {
      name: 'network-left-behind',
      what: 'a node is not told that it no longer needs a network',
      invariant: 'Converges',
      edits: [
        {
          file: 'manager/dispatcher/assignment-set.ts',
          from: '!to.has(key)',
          to: "!to.has(key) && !key.startsWith('network')",
        },
      ],
    },
  ],
}
