import { supports, versionNeeded } from '../../src/api/swarm/capability.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { taskContext } from '../../src/api/swarm/task-context.ts'
import { expandTemplate } from '../../src/api/swarm/template.ts'
import type { StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { onNodes, type Filter } from './filter.ts'
import { hostOf } from './found-data.ts'

/** Template fields that give each task a new volume. */
const PER_TASK = /\.Task\.(?:ID|Name)\b/

/**
 * The filters that a one-off task needs in addition to its service's.
 * @param sticky names of the volumes that have their own filter
 */
export function oneOffFilters(
  view: StoreView,
  inventories: VolumeInventories,
  task: Task,
  sticky: readonly string[],
): readonly Filter[] {
  const needed = versionNeeded('one-off-tasks')
  const isPinned = task.oneOff?.isPinned === true
  const whyNot = (node: Node): readonly string[] =>
    localVolumesOn(task, node).flatMap(name => {
      // A task on the volume would make the move fail.
      if (view.volumesNamed(name).some(({ nodeId, move }) => nodeId === node.id && move !== undefined))
        return `volume ${name} is being moved or restored`
      if (sticky.includes(name) || inventories.hasCustomDriver(name)) return []
      return whyNodeIsWrongForVolume(view, inventories, { name, node, isPinned }) ?? []
    })
  return [
    {
      name: 'version',
      isFit: ({ node }) => supports(node, 'one-off-tasks'),
      explain: onNodes(`one-off tasks need ${needed}, which is not on`),
      lacks: () => [{ reason: `one-off tasks need ${needed}` }],
    },
    {
      name: 'volumes',
      isFit: ({ node }) => whyNot(node).length === 0,
      explain: (_count, loads = []) => loads.flatMap(({ node }) => whyNot(node))[0] ?? '',
      lacks: ({ node }) => whyNot(node).map(reason => ({ reason })),
    },
  ]
}

function localVolumesOn(task: Task, node: Node): readonly string[] {
  const context = taskContext({ ...task, nodeId: node.id }, node)
  return (task.spec?.container?.mounts ?? []).flatMap(({ type, source, volume }) => {
    const { name: driver = '', options = {} } = volume?.driver ?? {}
    const isLocal = ['', 'local'].includes(driver) && Object.keys(options).length === 0
    if (type !== 'volume' || source === '' || !isLocal || PER_TASK.test(source)) return []
    // The node rejects a task whose template fails.
    const names = orReason(() => [expandTemplate(source, context)])
    return typeof names === 'string' ? [] : names
  })
}

/**
 * Why the task may not use a non-sticky volume on this node; undefined if it may. The store does not track such
 * volumes, so the nodes' reports say where the data is.
 */
function whyNodeIsWrongForVolume(
  view: StoreView,
  inventories: VolumeInventories,
  { name, node, isPinned }: { readonly name: string; readonly node: Node; readonly isPinned: boolean },
): string | undefined {
  const holders = inventories.holdersOf(name).flatMap(id => view.get('node', id) ?? [])
  const hosts = holders.map(hostOf).sort().slice(0, 5).join(', ')
  if (holders.length === 0)
    return isPinned ? undefined : `no node has volume ${name} yet; choose the one that gets it with --node`
  if (holders.length > 1 && !isPinned) return `nodes ${hosts} each have a volume ${name}; choose one with --node`
  return holders.some(({ id }) => id === node.id) ? undefined : `data of volume ${name} is on node ${hosts}`
}
