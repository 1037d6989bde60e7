import { normalizeArchitecture } from '../../src/api/swarm/task-images.ts'
import { supports, versionNeeded, type Ability } from '../../src/api/swarm/capability.ts'
import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import { gpuDemandOf } from '../../src/api/swarm/host/gpus.ts'
import { ALLOWED_POWERS, askedPowers, powersOf, type AskedPower } from '../../src/api/swarm/host/host-powers.ts'
import { ownersOf } from '../../src/api/swarm/host/sidecars.ts'
import type { Task, TaskStatus } from '../../src/api/generated/objects.ts'
import type { Platform } from '../../src/api/generated/specs.ts'
import { CONSTRAINTS_NOT_SATISFIED, INSUFFICIENT_RESOURCES } from '../../src/api/swarm/status-messages.ts'
import { secretVariablesOf } from '../../src/api/swarm/secret-variables.ts'
import type { StoreView } from '../store/object-store.ts'
import { clusterVolumeFilter } from './cluster-volume-filter.ts'
import { hostPortsOf } from './host-ports.ts'
import { NEARLY_FULL_FILTER, nearlyFullFilter } from './nearly-full.ts'
import type { NodeLoad } from './node-load.ts'
import { encryptionFilter } from './encryption-filter.ts'
import { onNodes, type Filter, type Surroundings } from './filter.ts'
import { lackingResources, unmetConstraints } from './missing-resources.ts'
import { createPluginCheck } from './plugin-check.ts'
import { withPresentPlacement } from './present-placement.ts'
import { createServiceFilters } from './service-filters.ts'

/**
 * The filters for a task, which are the same for all tasks of its service and spec version. Only the first that fails
 * counts.
 */
export function createFilters(given: Task, surroundings: Surroundings): readonly Filter[] {
  const task = withPresentPlacement(surroundings.view, given)
  return [
    readyFilter(),
    resourceFilter(task),
    pluginFilter(task, surroundings.view),
    encryptionFilter(task, surroundings.view),
    constraintFilter(task),
    platformFilter(task),
    powerFilter(task),
    ownersOf(task.spec, task.serviceAnnotations).length > 0 ? versionFilter('sidecars', 'service-groups') : undefined,
    secretVariablesOf(task.spec?.container).length > 0
      ? versionFilter('secret variables', 'secret-variables')
      : undefined,
    // Late, so that a disk is blamed only on nodes that would do with room.
    diskFilter(),
    nearlyFullFilter(),
    gpuFilter(task),
    hostPortFilter(task),
    replicasMaxFilter(task),
    clusterVolumeFilter(task, surroundings.clusterVolumes),
    ...createServiceFilters(task, surroundings),
  ].filter(filter => filter !== undefined)
}

export function isFit(filters: readonly Filter[], load: NodeLoad): boolean {
  return filters.every(filter => filter.isFit(load))
}

export type Explanation = { readonly reason: string } & Pick<TaskStatus, 'unmet'>

/** Why none of `loads` is fit, most frequent reason first; "" without any node. */
export function explain(filters: readonly Filter[], loads: readonly NodeLoad[]): Explanation {
  const unfit = new Map<Filter, NodeLoad[]>(filters.map(filter => [filter, []]))
  for (const load of loads) {
    const failing = filters.find(filter => !filter.isFit(load))
    if (failing !== undefined) unfit.get(failing)?.push(load)
  }
  const failed = [...unfit].filter(([, nodes]) => nodes.length > 0).sort((a, b) => b[1].length - a[1].length)
  const has = (...names: readonly string[]): boolean => failed.some(([{ name }]) => names.includes(name))
  return {
    reason: failed.map(([filter, nodes]) => filter.explain(nodes.length, nodes)).join('; '),
    unmet: { constraints: has('constraints'), resources: has('resources'), disk: has('disk', NEARLY_FULL_FILTER) },
  }
}

function readyFilter(): Filter {
  return {
    name: 'ready',
    isFit: ({ node }) => node.status?.state === 'ready' && (node.spec?.availability ?? 'active') === 'active',
    explain: count =>
      count === 1 ? '1 node not available for new tasks' : `${count} nodes not available for new tasks`,
    lacks: ({ node }) => {
      const state = node.status?.state ?? 'unknown'
      return [{ reason: state === 'ready' ? `availability ${node.spec?.availability}` : `state ${state}` }]
    },
  }
}

function diskFilter(): Filter {
  return {
    name: 'disk',
    isFit: ({ node }) => node.description?.diskProblem === undefined,
    explain: onNodes('no space left on the disk of'),
    lacks: ({ node }) => [{ reason: node.description?.diskProblem ?? '' }],
  }
}

function resourceFilter(task: Task): Filter | undefined {
  const wanted = task.spec?.resources?.reservations
  if (wanted === undefined) return undefined
  return {
    name: 'resources',
    isFit: load =>
      (wanted.nanoCpus === 0 || load.nanoCpusFree >= wanted.nanoCpus) &&
      (wanted.memoryBytes === 0 || load.memoryBytesFree >= wanted.memoryBytes) &&
      load.generic.has(load.withoutGpus(wanted.generic)),
    explain: onNodes(INSUFFICIENT_RESOURCES),
    lacks: load => lackingResources(wanted, load),
  }
}

function gpuFilter(task: Task): Filter | undefined {
  const demand = gpuDemandOf(task.spec)
  if (demand === undefined) return undefined
  // Without cards, a generic resource named gpu is a plain counter. Older nodes do not report their cards.
  const isExempt = ({ gpus, node }: NodeLoad): boolean =>
    gpus.isEmpty && (demand.genericKind !== undefined || !supports(node, 'gpus'))
  return {
    name: 'gpus',
    isFit: load => isExempt(load) || load.gpus.lacks(demand).length === 0,
    explain: (count, loads = []) =>
      loads.every(({ gpus }) => gpus.isEmpty)
        ? onNodes('no GPU in the CDI files of')(count)
        : `${onNodes('not enough free GPUs on')(count)}, and only tasks with the option shared=true share one`,
    lacks: load => load.gpus.lacks(demand),
  }
}

function pluginFilter(task: Task, view: StoreView): Filter | undefined {
  const missing = createPluginCheck(task, view)
  if (missing === undefined) return undefined
  return {
    name: 'plugins',
    isFit: ({ node }) => missing(node).length === 0,
    explain: onNodes('missing plugin on'),
    lacks: ({ node }) => missing(node).map(name => ({ reason: `no plugin ${name}` })),
  }
}

function constraintFilter(task: Task): Filter | undefined {
  const constraints = task.spec?.placement?.constraints ?? []
  if (constraints.length === 0) return undefined
  const isMet = compileConstraints(constraints)
  return {
    name: 'constraints',
    isFit: ({ node }) => isMet(node),
    explain: onNodes(CONSTRAINTS_NOT_SATISFIED),
    lacks: ({ node }) => unmetConstraints(constraints, node),
  }
}

function platformFilter(task: Task): Filter | undefined {
  const platforms = task.spec?.placement?.platforms ?? []
  if (platforms.length === 0) return undefined
  return {
    name: 'platform',
    isFit: ({ node }) => platforms.some(platform => runsOn(platform, node.description?.platform)),
    explain: onNodes('unsupported platform on'),
    lacks: ({ node }) => {
      const { os = '', architecture = '' } = node.description?.platform ?? {}
      return [{ reason: `platform ${os}/${architecture}, the image is for ${platforms.map(nameOf).join(', ')}` }]
    },
  }
}

/** A node's label limits the powers that tasks have there, within those that the cluster allows. */
function powerFilter(task: Task): Filter | undefined {
  const asked = askedPowers(task.spec?.container?.host)
  if (asked.length === 0) return undefined
  const refused = ({ node }: NodeLoad): readonly AskedPower[] => {
    const label = node.spec?.annotations?.labels[ALLOWED_POWERS]
    if (label === undefined) return []
    const allowed = powersOf(label)
    return asked.filter(({ power }) => !allowed.has(power))
  }
  return {
    name: 'powers',
    isFit: load => refused(load).length === 0,
    explain: onNodes('the label shoal.allow does not allow what the task asks for on'),
    lacks: load => refused(load).map(({ setting }) => ({ reason: `not allowed there: ${setting}` })),
  }
}

function versionFilter(what: string, ability: Ability): Filter {
  const reason = `${what} need ${versionNeeded(ability)}`
  return {
    name: 'version',
    isFit: ({ node }) => supports(node, ability),
    explain: onNodes(`${reason}, which is not on`),
    lacks: () => [{ reason }],
  }
}

function nameOf({ os, architecture }: Platform): string {
  return `${os}/${architecture}`
}

function runsOn(wanted: Platform, actual: Platform | undefined): boolean {
  const isOsRight = wanted.os === '' || wanted.os === actual?.os
  return (
    isOsRight &&
    (wanted.architecture === '' ||
      normalizeArchitecture(wanted.architecture) === normalizeArchitecture(actual?.architecture ?? ''))
  )
}

function hostPortFilter(task: Task): Filter | undefined {
  const ports = hostPortsOf(task)
  if (ports.length === 0) return undefined
  return {
    name: 'host-ports',
    isFit: load => !ports.some(port => load.usesHostPort(port)),
    explain: onNodes('host-mode port already in use on'),
    lacks: load => ports.filter(port => load.usesHostPort(port)).map(port => ({ reason: `port ${port} in use` })),
  }
}

function replicasMaxFilter(task: Task): Filter | undefined {
  const max = task.spec?.placement?.replicasMax ?? 0
  if (max === 0) return undefined
  return {
    name: 'max-replicas',
    isFit: load => load.tasksOfService(task.serviceId) < max,
    explain: () => 'max replicas per node limit exceed',
    lacks: () => [{ reason: `${max} of this service there, no more are allowed on a node`, wanted: 1, free: 0 }],
  }
}
