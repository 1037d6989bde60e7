import type { Task } from '../../src/api/generated/objects.ts'
import { hasCode } from '../../src/base/errors.ts'
import type { Engine } from '../engine/engine.ts'
import { checkNetworks } from './check-networks.ts'
import { isRetryable, type Controller, type Observation, type TaskLogEntry } from './controller.ts'
import type { NetworkProgrammer } from './network-programmer.ts'
import type { PlainAttachments } from './plain-attachments.ts'

export interface AttachmentSurroundings {
  readonly networks: NetworkProgrammer
  readonly attachments: PlainAttachments
  readonly engine: {
    readonly containers: Pick<Engine['containers'], 'inspect'>
    readonly networks: Pick<Engine['networks'], 'disconnect'>
  }
}

/**
 * Attachment task: represents a plain container on a cluster network. It starts nothing, and runs as long as the
 * container exists (D-263).
 */
export class AttachmentController implements Controller {
  readonly #around: AttachmentSurroundings
  #task: Task

  constructor(task: Task, around: AttachmentSurroundings) {
    this.#task = task
    this.#around = around
  }

  update(task: Task): void {
    this.#task = task
  }

  async prepare(): Promise<void> {
    try {
      checkNetworks(this.#task, this.#around.networks)
    } catch (error) {
      if (!isRetryable(error)) this.#around.attachments.refused(this.#task.id, error)
      // A container that has given up needs no network, and its task would keep the network from being removed.
      else if (!this.#around.attachments.isWanted(this.#task.id, this.#containerId)) return
      throw error
    }
  }

  async start(): Promise<void> {
    this.#around.attachments.started(this.#task.id)
  }

  async wait(signal: AbortSignal): Promise<void> {
    await this.#around.attachments.untilReleased(
      { taskId: this.#task.id, containerId: this.#containerId, networkId: this.#networkId },
      () => this.#isThere(),
      signal,
    )
  }

  /** Disconnects the container, because its address is no longer reserved. */
  async shutdown(): Promise<void> {
    if (!this.#around.attachments.isHeld(this.#task.id)) return
    try {
      await this.#around.engine.networks.disconnect(this.#networkId, this.#containerId, true)
    } catch (error) {
      if (!hasCode(error, 'no-such-container', 'not-connected', 'no-such-network')) throw error
    }
  }

  async remove(): Promise<void> {
    await this.shutdown()
    this.#around.attachments.ended(this.#task.id)
  }

  async observe(): Promise<Observation> {
    return { container: { containerId: this.#containerId, pid: 0, exitCode: 0 }, hostPorts: [] }
  }

  async *logs(): AsyncIterable<readonly TaskLogEntry[]> {}

  get #containerId(): string {
    return this.#task.spec?.attachment?.containerId ?? ''
  }
  get #networkId(): string {
    return this.#task.networks[0]?.networkId ?? ''
  }

  async #isThere(): Promise<boolean> {
    try {
      const { State: state, NetworkSettings: settings } = await this.#around.engine.containers.inspect(
        this.#containerId,
      )
      return (
        state?.Running === true &&
        Object.values(settings?.Networks ?? {}).some(endpoint => endpoint.NetworkID === this.#networkId)
      )
    } catch (error) {
      if (hasCode(error, 'no-such-container')) return false
      throw error
    }
  }
}
