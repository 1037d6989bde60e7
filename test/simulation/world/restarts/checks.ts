import { TROUBLES_RPC } from '../../../../src/api/generated/methods.ts'
import { readPatchMark } from '../../../../src/api/swarm/labels/node-labels.ts'
import { ignoreFailure } from '../commands.ts'
import type { Host } from '../host.ts'
import type { World } from '../world.ts'

/** As in LostHosts. */
const PROBE_TIMEOUT_MS = 2_500

/** Stands in for a connection through an overlay network. */
export async function probeHost(world: World, from: Host, nodeId: string | undefined): Promise<boolean | undefined> {
  const ids = from.daemon?.executor.tables.flatMap(({ nodes }) => nodes.map(node => node.nodeId)) ?? []
  const hosts = world.hosts.filter(({ name }) => ids.includes(name) && name === (nodeId ?? name))
  if (hosts.length === 0) return undefined
  const { faults } = world.sim
  const answers = ({ name, hasOverlays }: Host): boolean =>
    hasOverlays && !faults.isCut(from.name, name) && !faults.isCut(name, from.name)
  if (hosts.some(answers)) return true
  await world.clock.sleep(PROBE_TIMEOUT_MS)
  return false
}

/** A host that runs without its daemon keeps its tasks. */
export function checkKept(world: World, { name }: Host): void {
  world.count('a restart keeps its tasks')
  if (world.view.get('node', name)?.status?.state === 'down')
    world.violate('KeepsServing', `${name} is given up, although its daemon only restarts`)
}

/** A host without power has left the load balancers, and `shoal status` says so. */
export async function checkLost(world: World, { name }: Host): Promise<void> {
  world.count('a host is lost during a restart')
  const sender = world.hosts.find(({ daemon }) =>
    daemon?.executor.tables.some(({ endpoints }) => endpoints.some(({ nodeId, ready }) => ready && nodeId === name)),
  )
  if (sender !== undefined)
    world.violate('KeepsServing', `${sender.name} still sends clients to ${name}, which has lost its power`)
  const { list } = (await world.call(TROUBLES_RPC.list, {}, world.leader).catch(ignoreFailure)) ?? {}
  const { spec } = world.view.get('node', name) ?? {}
  // A node in maintenance is expected to be down.
  if (list === undefined || spec?.availability === 'drain' || readPatchMark(spec?.annotations?.labels) !== undefined)
    return
  if (!list.troubles.some(({ kind, subject }) => kind === 'node-down' && subject?.id === name))
    world.violate('StatusIsTrue', `${name} has lost its power, and shoal status does not list it`)
}
