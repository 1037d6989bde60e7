import { LeaderLink } from '../../agent/csi/leader-link.ts'
import { NodePlugins } from '../../agent/csi/node-plugins.ts'
import { NodeVolumes } from '../../agent/csi/node-volumes.ts'
import { VolumeMounter } from '../../agent/csi/volume-mounter.ts'
import { withClusterVolumes } from '../../agent/csi/with-cluster-volumes.ts'
import type { LocalEngine } from '../../agent/engine/local-engine.ts'
import type { Controller } from '../../agent/exec/controller.ts'
import type { Kernel } from '../../agent/kernel/kernel.ts'
import type { NodeDescription, Task } from '../api/generated/objects.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import type { Random } from '../base/random.ts'
import type { RpcDialer } from '../base/rpc.ts'
import type { KvStore } from '../base/storage.ts'
import { callCsi } from '../platform/rpc/call-csi.ts'

/** How long a shutdown waits to release cluster volumes, which otherwise stay blocked until this node returns. */
const RELEASE_WAIT_MS = 10_000

export interface NodeCsiDeps {
  readonly engine: Pick<LocalEngine, 'plugins' | 'containers'>
  readonly kernel: Pick<Kernel, 'mounts'>
  readonly kv: KvStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** This node's side of cluster volumes. */
export interface NodeCsi extends AsyncDisposable {
  /** Adds the CSI plugins to the node's description. */
  describe(description: NodeDescription): Promise<NodeDescription>
  wrapController(task: Task, controller: Controller): Controller
  /** Unmounts all volumes when the node leaves the cluster. Call it after the tasks were removed. */
  leave(): Promise<void>
  /** Waits for the volumes' release when the machine shuts down. Call it after the tasks have stopped. */
  goDown(): Promise<void>
}

/** @param managerAddress returns the manager address of the agent's last session */
export async function createNodeCsi(
  { engine, kernel, kv, clock, random, logger }: NodeCsiDeps,
  dialer: RpcDialer,
  managerAddress: () => string,
): Promise<NodeCsi> {
  const plugins = engine.plugins.enabled
  const nodePlugins = new NodePlugins({ plugins, callCsi, clock, logger })
  const mounter = new VolumeMounter({ plugins, callCsi, mounts: kernel.mounts, kv })
  await mounter.load()
  const leader = new LeaderLink(dialer, managerAddress)
  const runningTasks = async (volumeId: string): Promise<readonly string[]> =>
    (await engine.containers.list({}))
      .filter(({ Mounts }) => Mounts?.some(({ Source }) => Source?.endsWith(`/${volumeId}`)))
      .map(({ Labels }) => Labels?.['com.docker.swarm.task.id'] ?? '')
  const volumes = new NodeVolumes({ leader, mounter, runningTasks, clock, random, logger })
  return {
    describe: async description => {
      if (mounter.ids().length > 0 || plugins.list('csinode').length > 0) volumes.startPolling()
      const csi = await nodePlugins.describe()
      return csi === undefined ? description : { ...description, csi }
    },
    wrapController: (task, controller) => withClusterVolumes(task, controller, volumes),
    leave: () => volumes.unmountAll(),
    goDown: () => volumes.untilReleased(RELEASE_WAIT_MS),
    async [Symbol.asyncDispose]() {
      for (const part of [volumes, nodePlugins, leader]) await part[Symbol.asyncDispose]()
    },
  }
}
