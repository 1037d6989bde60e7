import { existsSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { Faults } from '../load/faults.ts'
import type { ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import type { SopsFiles } from '../sops/sops-files.ts'
import { withOverlays } from './adapt-networks.ts'
import { keepsImageVolumes, withComposeDefaults, withAnonymousVolumesNamed } from './adapt-services.ts'
import { checkConversion, checkPortability, type ClusterFacts } from './check-project.ts'
import { clusterKey, withClusterNames } from './cluster-names.ts'
import { findCommonReaders, withoutHostPaths } from './common-paths.ts'
import { withContainersAsServices } from './container-names.ts'
import { withBoundFolders, withDataVolumes, type DataFolder } from './data-folders.ts'
import { withConstraint, withHostNodes, type HostNodes } from './host-data.ts'
import { withGatewayNode } from './host-gateway.ts'
import { isWithin } from './local-tree.ts'
import { mapServices } from './map-services.ts'
import { writtenSources } from './relative-mounts.ts'
import { reporterAt } from './reporter.ts'
import { withGroups } from './service-groups.ts'
import { MountShipper, type ShippedFolder } from './ship-mounts.ts'
import { hostPathsOf } from './ties.ts'
import { splitVolumesFrom, withInheritedMounts, type VolumesFrom } from './volumes-from.ts'
import { foldersKeptAsCopies, isWritten, type DeployedCopies } from './written-mounts.ts'

export interface ProjectOptions extends ClusterFacts {
  readonly stack: string
  /** The folder of the first Compose file. */
  readonly folder: string
  /** Adapts only the mounts; everything else behaves as with `stack deploy`. */
  readonly usesStackSemantics?: boolean | undefined
  /** Decrypts mounted files. If set, call adaptProject() inside `sops.run()`. */
  readonly sops?: SopsFiles | undefined
  /** The nodes to pin services with host paths or devices to. Absent: they are not pinned. */
  readonly hostNodes?: HostNodes | undefined
  /** Services that keep the behaviour of an earlier Shoal version, because replacing their tasks would lose data. */
  readonly unchanged?: ReadonlySet<string> | undefined
  /** The keys of the volumes that the deployed stack mounts. */
  readonly deployedVolumes?: ReadonlySet<string> | undefined
  /** The host paths that the deployed stack writes. */
  readonly deployedPaths?: readonly string[] | undefined
  readonly deployedCopies?: DeployedCopies | undefined
  /** The copies that stand for a missing folder. No other mount of a deployed service may become empty. */
  readonly emptyFolders?: DeployedCopies | undefined
}
export interface Project {
  readonly stack: string
  /** The adapted model. Before deploying it, store `folders` in the cluster and apply `withStoredFolders()`. */
  readonly model: StackModel
  /** Mounted files and folders that are sent to the cluster as images. */
  readonly folders: readonly ShippedFolder[]
  /** Local data folders and files that became volumes. */
  readonly data: readonly DataFolder[]
  /** The services whose images' VOLUME paths should get named volumes; see `withImageVolumes()`. */
  readonly keepsImageVolumes: readonly string[]
  /** Already applied to `model`, except for the VOLUME paths of images. */
  readonly volumesFrom?: VolumesFrom
  /** A line of the plan for each group of services that share a node. */
  readonly groups?: readonly string[]
  readonly warnings: readonly string[]
}

/**
 * Turns a model that was written for Compose on one computer into one that does the same on a cluster.
 * @throws ShoalError `bad-stack-file` listing everything that the user must change
 */
export function adaptProject(loaded: StackModel, options: ProjectOptions): Project {
  const faults = new Faults()
  const root = rootOf(realpathSync.native(options.folder))
  const copies = foldersKeptAsCopies(loaded, options.deployedCopies)
  const shipper = new MountShipper({ ...options, root, copies }, faults)
  const adapted =
    options.usesStackSemantics === true
      ? { model: shipper.ship(loaded, writtenSources(loaded)), data: [], keepsImageVolumes: [] }
      : applyComposeSemantics(loaded, { ...options, root, copies }, shipper, faults)
  checkConversion(adapted.model, options.stack, faults)
  faults.throwAny()
  return { stack: options.stack, ...adapted, folders: shipper.folders, warnings: faults.warnings }
}

function applyComposeSemantics(
  loaded: StackModel,
  options: ProjectOptions & { readonly root: string; readonly copies: ReadonlySet<string> },
  shipper: MountShipper,
  faults: Faults,
): Pick<Project, 'model' | 'data' | 'keepsImageVolumes' | 'groups' | 'volumesFrom'> {
  const { stack, root, localNode } = options
  const mayChange = (name: string): boolean => options.unchanged?.has(name) !== true
  const resolved = withContainersAsServices(loaded, faults)
  checkPortability(resolved, root, options, faults)
  const named = withInheritedMounts(withAnonymousVolumesNamed(withOverlays(resolved, faults), faults))
  const { model: withVolumes, folders: data } =
    localNode === undefined
      ? withDataVolumes(withBoundFolders(named, options, faults), options, faults)
      : { model: named, folders: [] }
  const { model: grouped, lines: groups } = place(withVolumes, options, faults, mayChange)
  const placed = withGatewayNode(withVolumes, grouped, options, faults)
  const written = writtenSources(named, mount => isWritten(mount, options.copies))
  return {
    ...splitVolumesFrom(withClusterNames(withComposeDefaults(shipper.ship(placed, written), mayChange), stack)),
    data,
    groups: options.nodeCount > 1 ? groups : [],
    keepsImageVolumes: Object.entries(loaded.services).flatMap(([name, service]) =>
      mayChange(name) && keepsImageVolumes(service) ? clusterKey(stack, name) : [],
    ),
  }
}

/** Adds the constraints and labels that keep each service with what it needs of a machine. */
function place(
  model: StackModel,
  options: ProjectOptions,
  faults: Faults,
  mayChange: (name: string) => boolean,
): ReturnType<typeof withGroups> {
  const { hostNodes } = options
  if (hostNodes === undefined) return withGroups(model, model, options, faults)
  const readers = findCommonReaders(model, hostNodes)
  const tied = withoutHostPaths(model, readers)
  const grouped = withGroups(tied, withHostNodes(tied, hostNodes, { faults, mayChange }), options, faults)
  const placed = mapServices(grouped.model, (service, name) => {
    const excluded = readers.get(name)
    if (excluded?.length) {
      const paths = hostPathsOf(model.services[name] ?? {})
        .map(({ path }) => path)
        .join(', ')
      reporterAt(model, faults, ['services', name, 'volumes']).warn(
        [],
        `the service stays off ${excluded.join(', ')}, where the files of ${paths} are missing or differ`,
      )
    }
    const constraints = excluded?.map(node => `node.hostname!=${node}`)
    return (
      constraints?.reduce<ServiceModel>(withConstraint, { ...service, volumes: model.services[name]?.volumes }) ??
      service
    )
  })
  return { ...grouped, model: placed }
}

/**
 * The project's root: the enclosing git checkout, so that `../nginx.conf` works. Never the home folder or one above it,
 * which would expose the user's keys.
 */
function rootOf(folder: string): string {
  for (
    let ancestor = folder;
    !isWithin(ancestor, homedir()) && dirname(ancestor) !== ancestor;
    ancestor = dirname(ancestor)
  )
    if (existsSync(join(ancestor, '.git'))) return ancestor
  return folder
}
