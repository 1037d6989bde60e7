import { join } from 'node:path'
import { KeyedMutex } from '../base/async/keyed-mutex.ts'
import { diskMarksOf } from '../daemon/config/disk-marks.ts'
import type { NodeFeature, NodeHooks } from '../daemon/node-feature.ts'
import { BLOB_FOLDER, BlobFolder } from '../platform/files/blob-folder.ts'
import { ACCESS_NODE } from './access/node/feature.ts'
import { CLUSTER_BACKUPS_NODE } from './cluster-backups/node/feature.ts'
import { PUSHED_IMAGES_NODE } from './pushed-images/node/feature.ts'
import { HostBuilds } from './pushed-images/node/host-builds.ts'
import { ImageBlobs } from './pushed-images/node/image-blobs.ts'
import { DIAGNOSIS_NODE } from './diagnosis/node/feature.ts'
import { DiskPressureManager } from './disk-cleanup/node/disk-pressure-manager.ts'
import { IMAGE_UPDATES_NODE } from './image-updates/node/feature.ts'
import { FOLLOW_NODE } from './follow/node/feature.ts'
import { createProxyController } from './ingress/node/agent-ingress.ts'
import { INGRESS_NODE } from './ingress/node/feature.ts'
import { ingressPaths, LocalIngressDiagnostics } from './ingress/node/local-ingress.ts'
import { KEPT_LOGS_NODE } from './kept-logs/node/feature.ts'
import { LocalLogs, type NodeLogs } from './kept-logs/node/node-logs.ts'
import { PORT_FORWARD_NODE } from './port-forward/node.ts'
import { PREVIEWS_NODE } from './previews/node.ts'
import type { FolderHost } from './volumes/node/folders/while-frozen.ts'
import { VOLUMES_NODE } from './volumes/node/volume-file-routes.ts'

/** The features that work on each node. */
export const NODE_FEATURES: readonly NodeFeature[] = [
  ACCESS_NODE,
  CLUSTER_BACKUPS_NODE,
  DIAGNOSIS_NODE,
  PUSHED_IMAGES_NODE,
  FOLLOW_NODE,
  IMAGE_UPDATES_NODE,
  INGRESS_NODE,
  KEPT_LOGS_NODE,
  PORT_FORWARD_NODE,
  PREVIEWS_NODE,
  VOLUMES_NODE,
]

/** The objects that the `node` and `api` sides of features share. The daemon itself uses only `builds.backend`. */
export interface SharedServices {
  readonly imageBlobs: ImageBlobs
  readonly ingress: LocalIngressDiagnostics
  readonly ownLogs: NodeLogs
  readonly builds: HostBuilds
  readonly folderHost: FolderHost
}

export const NODE_HOOKS: NodeHooks = {
  createSharedServices: ({ live, engine, kernel, sockets, clock, logger, own }) => {
    const { dataRoot, execRoot } = live.current
    const { containers, keptLogs } = engine
    return {
      imageBlobs: new ImageBlobs(new BlobFolder(join(dataRoot, 'swarm', BLOB_FOLDER)), clock),
      ingress: new LocalIngressDiagnostics({ ...ingressPaths(execRoot), sockets, containers, clock, logger }),
      ownLogs: new LocalLogs({ kept: keptLogs, processes: kernel.processes, folder: execRoot, clock }),
      builds: own(new HostBuilds(engine, { config: live.current, clock, logger })),
      folderHost: {
        engine,
        kernel,
        clock,
        logger,
        freezeLocks: new KeyedMutex(),
        updateLocks: new KeyedMutex(),
        runFolder: join(execRoot, 'sticky-volumes'),
      },
    }
  },
  createDiskPressureManager: (deps, { swarm, agent }) => {
    const diskPressureManager: DiskPressureManager = new DiskPressureManager({
      ...deps,
      dataRoot: deps.live.current.dataRoot,
      marks: () => diskMarksOf(deps.live.current),
      clean: async (request, signal) => {
        const { cleanDisk } = await import('./disk-cleanup/node/clean-disk.ts')
        return cleanDisk({ ...deps, swarm: swarm(), diskPressureManager, agent }, request, signal)
      },
    })
    return diskPressureManager
  },
  openDashboard: async (address, deps) => {
    const { openTeamAccess } = await import('./access/node/team-access.ts')
    return openTeamAccess(address, { ...deps, record: deps.audit.record })
  },
  adoptProxy: createProxyController,
}
