import type { Secret, Task } from '../../src/api/generated/objects.ts'
import type { EndpointMode, EndpointSpec, PortProtocol, PublishMode } from '../../src/api/generated/specs.ts'
import { originOf } from '../../src/api/swarm/one-off.ts'
import { compareTaskStates, isTaskDesired, stateOf } from '../../src/api/swarm/task-state.ts'
import { checkSecretSize } from '../../src/api/swarm/validate-blob-spec.ts'
import { abortable } from '../../src/base/async/abort.ts'
import { delayAfter } from '../../src/base/async/backoff.ts'
import { Limiter } from '../../src/base/async/limiter.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Clock } from '../../src/base/clock.ts'
import { messageOf, ShoalError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { AskSecretPlugin, SecretAnswer, SecretQuestion } from '../../src/base/secret-plugin.ts'
import { blobNameOf } from '../store/blob-versions.ts'
import type { ObjectStore } from '../store/object-store.ts'

/** Concurrent requests to one plugin. */
const CONCURRENCY_MAX = 8
/** Delay before a failed request is repeated; it doubles with each failure, up to the maximum. */
const RETRY_MS = 500
const RETRY_MS_MAX = 16_000

/** The wire format has swarmkit's enum numbers. */
const MODES: Readonly<Record<EndpointMode, number>> = { vip: 0, dnsrr: 1 }
const PROTOCOLS: Readonly<Record<PortProtocol, number>> = { tcp: 0, udp: 1, sctp: 2 }
const PUBLISH_MODES: Readonly<Record<PublishMode, number>> = { ingress: 0, host: 1 }

export interface PluginSecretsDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  /** Absent: there are no plugins. */
  readonly askSecretPlugin?: AskSecretPlugin
  /** Called when the assignments of this node may have changed. */
  readonly wake: (nodeId: string) => void
}

/** A secret that a plugin has to provide for one task. */
interface SecretFetch {
  answer: SecretAnswer | undefined
}

/**
 * Secret values from plugins. Each is requested for one task, kept in the leader's memory only, and dropped once the
 * task's container exists (D-920).
 */
export class PluginSecrets implements AsyncDisposable {
  readonly #deps: PluginSecretsDeps
  readonly #group: TaskGroup
  /** Keyed by task id, then by secret id. */
  readonly #wanted = new Map<string, Map<string, SecretFetch>>()
  /** One for each plugin, so that a plugin that hangs delays no other. */
  readonly #limiters = new Map<string, Limiter>()

  constructor(components: PluginSecretsDeps) {
    this.#deps = components
    this.#group = new TaskGroup(components.logger)
  }

  /**
   * The secret with its value; it has an id of its own if the value is for this task alone. Undefined once the task no
   * longer needs it, and while the plugin is asked: `wake` is called when the value is there.
   */
  valueFor(secret: Secret, task: Task): Secret | undefined {
    if (secret.spec === undefined || !needsSecrets(task)) return undefined
    const ofTask = this.#wanted.get(task.id) ?? new Map<string, SecretFetch>()
    this.#wanted.set(task.id, ofTask)
    const wanted = ofTask.get(secret.id)
    if (wanted === undefined) {
      const asked: SecretFetch = { answer: undefined }
      ofTask.set(secret.id, asked)
      this.#group.run('ask a plugin for a secret', signal => this.#fetchWithRetries(secret, task, asked, signal))
    }
    if (wanted?.answer === undefined) return undefined
    const { data, isForOneTask } = wanted.answer
    return { ...secret, id: isForOneTask ? `${secret.id}.${task.id}` : secret.id, spec: { ...secret.spec, data } }
  }

  /** Drops a task's values once it no longer needs them. */
  observe(task: Task, isRemoved: boolean): void {
    if ((isRemoved || !needsSecrets(task)) && this.#wanted.delete(task.id)) this.#deps.wake(task.nodeId)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #fetchWithRetries(secret: Secret, task: Task, wanted: SecretFetch, signal: AbortSignal): Promise<void> {
    const { clock, logger, wake } = this.#deps
    const plugin = secret.spec?.driver?.name ?? ''
    const isWanted = (): boolean => this.#wanted.get(task.id)?.get(secret.id) === wanted
    let logged = ''
    for (let attempt = 1; isWanted(); attempt++) {
      try {
        wanted.answer = await this.#limiterOf(plugin).run(async () => {
          signal.throwIfAborted()
          return isWanted() ? abortable(this.#fetchOnce(plugin, secret, task), signal) : undefined
        })
        if (isWanted()) wake(task.nodeId)
        return
      } catch (err) {
        signal.throwIfAborted()
        const reason = `secret ${blobNameOf(secret)}: ${messageOf(err)}`
        if (reason !== logged)
          logger.warn('a plugin gives no secret; asking again', { plugin, taskId: task.id, reason })
        logged = reason
        await this.#showReason(task.id, reason, signal)
      }
      await clock.sleep(delayAfter(attempt, { baseMs: RETRY_MS, maxMs: RETRY_MS_MAX }), signal)
    }
  }

  async #fetchOnce(plugin: string, secret: Secret, task: Task): Promise<SecretAnswer> {
    const { askSecretPlugin } = this.#deps
    if (askSecretPlugin === undefined)
      throw new ShoalError('not-found', 'no-such-secret-driver', `plugin "${plugin}" not found: this manager has none`)
    const answer = await askSecretPlugin(plugin, pluginRequest(secret, task))
    checkSecretSize(answer.data)
    return answer
  }

  /** Shows the reason in the task's status, until the agent's next report replaces it. */
  async #showReason(taskId: string, reason: string, signal: AbortSignal): Promise<void> {
    await this.#deps.store.update(tx => {
      const task = tx.get('task', taskId)
      if (task?.status === undefined || !needsSecrets(task) || task.status.err === reason) return
      tx.update('task', { ...task, status: { ...task.status, err: reason } })
    }, signal)
  }

  #limiterOf(plugin: string): Limiter {
    const limiter = this.#limiters.get(plugin) ?? new Limiter(CONCURRENCY_MAX)
    this.#limiters.set(plugin, limiter)
    return limiter
  }
}

/**
 * Whether the task still needs its secrets' values. From state `ready` on it does not: the container exists, with the
 * secrets in its files.
 */
function needsSecrets(task: Task): boolean {
  return isTaskDesired(task) && compareTaskStates(stateOf(task), 'ready') < 0
}

/** The request for a secret's value, as Docker sends it to secret plugins. */
function pluginRequest(secret: Secret, task: Task): SecretQuestion {
  const container = task.spec?.container
  const endpoint = task.endpoint?.spec
  return {
    SecretName: blobNameOf(secret),
    SecretLabels: secret.spec?.annotations?.labels ?? {},
    ServiceHostname: container?.hostname ?? '',
    ServiceID: originOf(task),
    ServiceName: task.serviceAnnotations?.name ?? '',
    ServiceLabels: task.serviceAnnotations?.labels ?? {},
    TaskID: task.id,
    TaskName: task.annotations?.name ?? '',
    TaskImage: container?.image ?? '',
    NodeID: task.nodeId,
    ...(endpoint !== undefined && { ServiceEndpointSpec: endpointOf(endpoint) }),
  }
}

function endpointOf({ mode, ports }: EndpointSpec): SecretQuestion['ServiceEndpointSpec'] {
  return {
    Mode: MODES[mode],
    Ports: ports.map(port => ({
      Name: port.name,
      Protocol: PROTOCOLS[port.protocol],
      TargetPort: port.targetPort,
      PublishedPort: port.publishedPort,
      PublishMode: PUBLISH_MODES[port.publishMode],
    })),
  }
}
