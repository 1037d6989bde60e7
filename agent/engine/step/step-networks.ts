import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '../../../src/base/clock.ts'
import type { TaskGroup } from '../../../src/base/async/task-group.ts'
import { extraHostLines } from '../../network/container-files.ts'
import type { ContainerNetworks, ContainerSandbox } from '../../network/container-networks.ts'
import { networkedContainer } from '../container/record/networked-container.ts'
import type { MappedFolders } from '../files/mapped-folders.ts'
import type { LayerStore } from '../image/layer-store.ts'
import type { StepMount, StepRequest } from './step-request.ts'

/** How long an idle network is kept for another step. */
const IDLE_MS = 500
/** An older network is not reused, so that steps pick up changes to the host's DNS servers. */
const AGE_MS_MAX = 30_000

export interface StepNetworksOptions {
  readonly networks: ContainerNetworks
  readonly layers: Pick<LayerStore, 'temporaryDirectory' | 'discard'>
  readonly mapped: MappedFolders | undefined
  readonly clock: Clock
  readonly tasks: TaskGroup
}

export interface StepNetwork {
  readonly sandbox: ContainerSandbox
  /** /etc/hosts and /etc/resolv.conf, read-only as with BuildKit. */
  readonly files: readonly StepMount[]
}

interface AttachedNetwork extends StepNetwork {
  readonly id: string
  /** The settings that the network was created with. Only a step with the same key may reuse it. */
  readonly key: string
  readonly folder: string
  readonly sinceMs: number
}

type NetworkRequest = Pick<StepRequest, 'config' | 'hostConfig'> & { readonly id: string }

/**
 * A pool of network namespaces for steps. Creating and removing one costs as much as a short step, so it is reused
 * unless the last step may have left traces: it was privileged, or opened a TCP connection, whose port stays taken for
 * a while.
 */
export class StepNetworks {
  readonly #options: StepNetworksOptions
  /** Idle networks, each with the controller that cancels its idle timer. */
  readonly #idle = new Map<AttachedNetwork, AbortController>()

  constructor(options: StepNetworksOptions) {
    this.#options = options
  }

  /** @param work must leave no process in the namespace */
  async use<T>(step: NetworkRequest, work: (network: StepNetwork) => Promise<T>): Promise<T> {
    const { networks, clock } = this.#options
    const { NetworkMode, ExtraHosts, Privileged } = step.hostConfig
    const key = JSON.stringify([step.config.Hostname, NetworkMode, ExtraHosts])
    const attached = this.#takeIdle(key) ?? (await this.#attach(step, key))
    let isReusable = false
    try {
      const result = await work(attached)
      isReusable =
        Privileged !== true &&
        clock.monotonicMs() - attached.sinceMs < AGE_MS_MAX &&
        networks.hasOpenedTcp?.(attached.id) === false
      return result
    } finally {
      this.#release(attached, isReusable)
    }
  }

  #takeIdle(key: string): AttachedNetwork | undefined {
    const [attached, waiting] = [...this.#idle].find(([each]) => each.key === key) ?? []
    if (attached !== undefined) this.#idle.delete(attached)
    waiting?.abort()
    return attached
  }

  #release(attached: AttachedNetwork, isReusable: boolean): void {
    const { networks, layers, clock, tasks } = this.#options
    tasks.run('network of a build step', async ending => {
      if (isReusable) {
        const taken = new AbortController()
        const end = (): void => taken.abort()
        this.#idle.set(attached, taken)
        ending.addEventListener('abort', end)
        await clock.sleep(IDLE_MS, taken.signal).catch(() => undefined)
        ending.removeEventListener('abort', end)
        if (this.#idle.get(attached) !== taken) return
        this.#idle.delete(attached)
      }
      await networks.detach(attached.id)
      await layers.discard(attached.folder)
    })
  }

  async #attach(step: NetworkRequest, key: string): Promise<AttachedNetwork> {
    const { networks, layers, mapped, clock } = this.#options
    const { id, config, hostConfig } = step
    const folder = await layers.temporaryDirectory()
    try {
      const sandbox = await networks.attach(
        networkedContainer({ ...step, name: id, endpoints: {} }),
        mapped === undefined ? undefined : { ids: mapped.ids },
      )
      const hosts = stepHosts(config.Hostname ?? '', hostConfig.ExtraHosts ?? [], sandbox.hosts)
      const files = Object.entries({ hosts, 'resolv.conf': sandbox.resolvConf }).map(([name, text]) => {
        const path = join(folder, name)
        writeFileSync(path, text)
        chmodSync(path, 0o644)
        return { target: `/etc/${name}`, source: mapped?.view(path) ?? path, readOnly: true }
      })
      return { id, key, folder, sandbox, files, sinceMs: clock.monotonicMs() }
    } catch (error) {
      await networks.detach(id)
      await layers.discard(folder)
      throw error
    }
  }
}

/**
 * A step's /etc/hosts. It omits the step's own address, so that nothing about this host leaks into an image.
 * @param containerHosts the file that a container would get, in which "host-gateway" is resolved
 */
function stepHosts(hostname: string, extraHosts: readonly string[], containerHosts: string): string {
  const known = containerHosts.split('\n').map(line => line.split('\t'))
  const extra = extraHosts.flatMap(entry => {
    const [name] = entry.split(/[:=]/, 1)
    return extraHostLines(
      entry,
      known.flatMap(([address = '', names]) => (names === name ? [address] : [])),
    )
  })
  return [`127.0.0.1\tlocalhost ${hostname}`, '::1\tlocalhost ip6-localhost ip6-loopback', ...extra, ''].join('\n')
}
