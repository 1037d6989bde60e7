import { NODE_RPC } from '../../src/api/generated/csi/methods.ts'
import type { CsiPlugins, NodePluginInfo } from '../../src/api/generated/cluster-volumes.ts'
import type { Clock } from '../../src/base/clock.ts'
import { CSI_QUERY_TIMEOUT_MS, type CallCsi } from '../../src/base/csi-call.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { Wakeup } from '../../src/base/async/wakeup.ts'
import type { EnabledPlugin, EnabledPlugins } from '../engine/plugin/enabled-plugins.ts'

/**
 * How long describe() waits for NodeGetInfo, so that a slow plugin does not delay the node's session. A late response
 * goes into a later description.
 */
const DESCRIBE_WAIT_MS = 1_000

export interface NodePluginsDeps {
  readonly plugins: Pick<EnabledPlugins, 'list'>
  readonly callCsi: CallCsi
  readonly clock: Clock
  readonly logger: Logger
}

interface Entry {
  readonly version: string
  isAsking: boolean
  hasFailed: boolean
  info?: NodePluginInfo
}

/** The CSI plugins of this host for the node's description. NodeGetInfo is called once for each version of a plugin. */
export class NodePlugins implements AsyncDisposable {
  readonly #deps: NodePluginsDeps
  readonly #tasks: TaskGroup
  readonly #answered: Wakeup
  /** By plugin name. */
  #entries = new Map<string, Entry>()

  constructor(deps: NodePluginsDeps) {
    this.#deps = deps
    this.#tasks = new TaskGroup(deps.logger)
    this.#answered = new Wakeup(deps.clock)
  }

  /** @returns undefined without any CSI plugin */
  async describe(): Promise<CsiPlugins | undefined> {
    const { plugins, clock } = this.#deps
    this.#entries = new Map(plugins.list('csinode').map(plugin => [plugin.name, this.#entryOf(plugin)]))
    const entries = [...this.#entries.values()]
    const endMs = clock.monotonicMs() + DESCRIBE_WAIT_MS
    while (entries.some(entry => entry.isAsking && !entry.hasFailed) && clock.monotonicMs() < endMs)
      await this.#answered.wait(this.#tasks.signal, endMs - clock.monotonicMs())
    const nodes = entries.flatMap(({ info }) => info ?? [])
    const controllers = plugins.list('csicontroller').map(({ name, socketPath }) => ({ name, socket: socketPath }))
    return nodes.length + controllers.length === 0 ? undefined : { nodes, controllers }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tasks[Symbol.asyncDispose]()
  }

  #entryOf(plugin: EnabledPlugin): Entry {
    const known = this.#entries.get(plugin.name)
    const entry =
      known?.version === plugin.version ? known : { version: plugin.version, isAsking: false, hasFailed: false }
    if (entry.info === undefined && !entry.isAsking)
      this.#tasks.run('NodeGetInfo', signal => this.#ask(plugin, entry, signal))
    return entry
  }

  async #ask({ name, socketPath }: EnabledPlugin, entry: Entry, signal: AbortSignal): Promise<void> {
    const { callCsi, logger } = this.#deps
    entry.isAsking = true
    try {
      const info = await callCsi(socketPath, NODE_RPC.nodeGetInfo, {}, { signal, timeoutMs: CSI_QUERY_TIMEOUT_MS })
      entry.info = {
        name,
        nodeId: info.nodeId,
        volumesMax: Math.max(0, info.maxVolumesPerNode),
        topology: info.accessibleTopology,
      }
    } catch (error) {
      if (!entry.hasFailed && !signal.aborted)
        logger.warn('a CSI plugin does not describe this node, trying again', { plugin: name, err: messageOf(error) })
      entry.hasFailed = true
    } finally {
      entry.isAsking = false
      this.#answered.wake()
    }
  }
}
