/** Finds the services that only read host paths which several nodes have, such as certificates. They need no pin. */
import type { HostPathStates } from '../../api/engine/host-paths.ts'
import type { ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { isSingleReplica } from './adapt-services.ts'
import { writersOf, type HostNodes } from './host-data.ts'
import { mapServices } from './map-services.ts'
import { constraintsOf, hostPathsOf, isGlobal, overlap, tiesOf } from './ties.ts'

/** Each node that lacks a path takes a constraint. With more of them, a label on the nodes is the better way. */
const EXCLUDED_NODES_MAX = 20

/** By a service's name: the host names of the nodes that lack its paths. */
export type CommonReaders = ReadonlyMap<string, readonly string[]>

/** The host paths of the services that only read, and only what nothing in the project writes. */
export function pathsOnlyRead(model: StackModel): readonly string[] {
  return [...new Set(Object.values(model.services).flatMap(service => readPathsOf(model, service)))]
}

function readPathsOf(model: StackModel, service: ServiceModel): readonly string[] {
  const paths = hostPathsOf(service).map(({ path }) => path)
  const isOnlyRead = (path: string): boolean => !path.startsWith('/dev/') && writersOf(model, path).length === 0
  return paths.every(isOnlyRead) && !isGlobal(service) ? paths : []
}

export function findCommonReaders(model: StackModel, nodes: HostNodes): CommonReaders {
  const written = [...(nodes.paths?.keys() ?? [])]
  const found = Object.entries(model.services).flatMap(([name, service]) => {
    const paths = readPathsOf(model, service)
    if (paths.length === 0 || paths.some(path => written.some(other => overlap(path, other)))) return []
    const excluded = nodesWithout(paths, name, service, nodes)
    return excluded === undefined ? [] : [[name, excluded] as const]
  })
  // The service's own constraints, or another member of its group, could ask for just the nodes that are excluded.
  const tied = tiesOf(withoutHostPaths(model, new Map(found))).flatMap(({ services }) => services)
  const isFree = (name: string): boolean => !tied.includes(name) && constraintsOf(model.services[name]).length === 0
  return new Map(found.filter(([name, excluded]) => excluded.length === 0 || isFree(name)))
}

/** @returns undefined if the service belongs on one node, or stays as it is deployed */
function nodesWithout(
  paths: readonly string[],
  name: string,
  service: ServiceModel,
  { found = new Map<string, HostPathStates>(), running, unpinned, first }: HostNodes,
): readonly string[] | undefined {
  const present = running.get(name) ?? []
  const earlier = unpinned?.get(name)
  const answers = [...present, first, ...found.keys()].map((node): HostPathStates => found.get(node) ?? {})
  const reference =
    answers.find(states => paths.every(path => states[path]?.HasFiles)) ??
    answers.find(states => paths.every(path => states[path] !== undefined))
  // Replicas ask for several nodes, whose certificates may well differ, and a deployed service keeps the nodes that it
  // has. Others go only where the files look the same.
  const mayDiffer = (node: string): boolean => !isSingleReplica(service) || earlier?.includes(node) === false
  const hasPaths = (node: string, states: HostPathStates): boolean =>
    paths.every(path => {
      const [own, wanted] = [states[path], reference?.[path]]
      if (own === undefined || wanted === undefined) return false
      return mayDiffer(node) ? own.HasFiles || !wanted.HasFiles : own.HasFiles && own.Digest === wanted.Digest
    })
  const lacking = [...found].flatMap(([node, states]) => (hasPaths(node, states) ? [] : node))
  // A node that did not answer is taken as before.
  const excluded = [...lacking, ...(earlier ?? []).filter(node => !found.has(node))].sort()
  const isCommon = found.size - lacking.length > 1 || (earlier !== undefined && excluded.join() === earlier.join())
  const wouldMove = present.some(node => lacking.includes(node) || (earlier === undefined && !found.has(node)))
  return isCommon && !wouldMove && excluded.length <= EXCLUDED_NODES_MAX ? excluded : undefined
}

/** The model from which pins and groups are derived: the common readers have no host paths in it. */
export function withoutHostPaths(model: StackModel, readers: CommonReaders): StackModel {
  return mapServices(model, (service, name) =>
    readers.has(name)
      ? { ...service, volumes: service.volumes?.filter(mount => hostPathsOf({ volumes: [mount] }).length === 0) }
      : service,
  )
}
