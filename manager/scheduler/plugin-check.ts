import type { Node, Task } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'

/** Network drivers that every node has built in. */
const BUILT_IN_NETWORKS: readonly string[] = ['', 'overlay', 'bridge', 'host', 'none', 'null']
const BUILT_IN_VOLUMES: readonly string[] = ['', 'local']
const BUILT_IN_LOGS: readonly string[] = ['', 'none']

/** Lists the drivers that a task needs and a node lacks; undefined if the task needs only built-in ones. */
export function createPluginCheck(task: Task, view: StoreView): ((node: Node) => readonly string[]) | undefined {
  const volumes = (task.spec?.container?.mounts ?? [])
    .filter(mount => mount.type === 'volume')
    .map(mount => mount.volume?.driver?.name ?? '')
    .filter(name => !BUILT_IN_VOLUMES.includes(name))
  const networks = task.networks
    .map(({ networkId }) => driverOf(view, networkId))
    .filter(name => !BUILT_IN_NETWORKS.includes(name))
  const log = task.logDriver?.name ?? ''
  const needsLog = !BUILT_IN_LOGS.includes(log)
  if (volumes.length === 0 && networks.length === 0 && !needsLog) return undefined
  return node => [
    ...volumes.filter(name => !has(node, 'Volume', name)),
    ...networks.filter(name => !has(node, 'Network', name)),
    ...(needsLog && reports(node, 'Log') && !has(node, 'Log', log) ? [log] : []),
  ]
}

function driverOf(view: StoreView, networkId: string): string {
  const network = view.get('network', networkId)
  return network?.state?.driver ?? network?.spec?.driver?.name ?? ''
}

function reports(node: Node, type: string): boolean {
  return node.description?.plugins.some(plugin => plugin.type === type) ?? false
}

function has(node: Node, type: string, name: string): boolean {
  return (
    node.description?.plugins.some(
      plugin => plugin.type === type && (plugin.name === name || plugin.name === `${name}:latest`),
    ) ?? false
  )
}
