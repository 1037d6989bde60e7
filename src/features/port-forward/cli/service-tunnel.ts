import type { Http2Stream } from 'node:http2'
import type { Task } from '../../../api/engine/swarm-json.ts'
import { poll } from '../../../base/async/poll.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { hasRemoteCode, isUnknownRoute } from '../../../client/api-client.ts'
import { hasText } from '../../../client/error-text.ts'
import { Tunnel } from '../../../platform/tunnel/tunnel.ts'

/** How long a new connection waits for a running task. A crashed task is replaced within seconds. */
const TASK_WAIT_MS = 30_000
const RETRY_MS = 500
/** The codes of API errors that retrying cannot fix. */
const PERMANENT_ERRORS = ['role-too-low', 'task-access-off', 'node-too-old'] as const

interface TaskTunnel {
  readonly taskId: string
  /** Service name and slot, such as `db.1`. */
  readonly name: string
  readonly tunnel: Tunnel
}

/** A tunnel to one task of a service, which fails over to another task when the first is gone. */
export class ServiceTunnel implements Disposable {
  readonly #context: CliContext
  /** The service's name. Unlike the id, it stays valid if the stack is removed and deployed again. */
  readonly #service: string
  #target: TaskTunnel | undefined
  /** The task lookup in progress, shared by all waiting connections. */
  #search: Promise<TaskTunnel> | undefined

  constructor(context: CliContext, service: string) {
    this.#context = context
    this.#service = service
  }

  /** @throws ShoalError `no-running-task`, or the daemon's refusal */
  async open(): Promise<void> {
    await this.#find()
  }

  /** @throws ShoalError as open(), `port-unreachable`, `tunnel-broken` */
  async connect(port: number): Promise<Http2Stream> {
    const endMs = this.#context.clock.monotonicMs() + TASK_WAIT_MS
    let target = this.#target?.tunnel.isOpen === true ? this.#target : await this.#find()
    for (;;) {
      try {
        return await target.tunnel.connect(port)
      } catch (error) {
        const isClosedPort = hasCode(error, 'port-unreachable') && hasText(error, 'portClosed')
        // Wait before the next lookup, because managers learn of a container's exit with a short delay.
        if (!isClosedPort) await this.#context.clock.sleep(RETRY_MS, this.#context.signal)
        const next = await this.#find()
        if ((next === target && isClosedPort) || this.#context.clock.monotonicMs() > endMs)
          throw new ShoalError('unavailable', 'port-unreachable', `task ${target.name}: ${messageOf(error)}`)
        target = next
      }
    }
  }

  [Symbol.dispose](): void {
    this.#target?.tunnel.destroy()
  }

  #find(): Promise<TaskTunnel> {
    return (this.#search ??= this.#waitForTask().finally(() => (this.#search = undefined)))
  }

  async #waitForTask(): Promise<TaskTunnel> {
    const { clock, signal } = this.#context
    let why = ''
    const attempt = async (): Promise<TaskTunnel | undefined> => {
      try {
        return await this.#choose()
      } catch (error) {
        signal.throwIfAborted()
        if (isUnknownRoute(error) || PERMANENT_ERRORS.some(code => hasRemoteCode(error, code))) throw error
        if (why === '') printError(this.#context, `Waiting: ${messageOf(error)}`)
        why = messageOf(error)
        return undefined
      }
    }
    const target = await poll(attempt, { clock, signal, intervalMs: RETRY_MS, timeoutMs: TASK_WAIT_MS })
    if (target === undefined) throw new ShoalError('unavailable', 'no-running-task', why)
    return target
  }

  /** Picks a task and opens a tunnel. Keeps the current task while it runs, since database replicas differ in data. */
  async #choose(): Promise<TaskTunnel> {
    const [tasks, old] = [await this.#runningTasks(), this.#target]
    if (old?.tunnel.isOpen === true && tasks.some(({ ID }) => ID === old.taskId)) return old
    const rank = (task: Task): number => (this.#nameOf(task) === old?.name ? -1 : (task.Slot ?? 0))
    let failure: unknown = new ShoalError('unavailable', 'no-running-task', `${this.#service} has no running task`)
    for (const task of tasks.toSorted((a, b) => rank(a) - rank(b))) {
      try {
        const target = (this.#target = await this.#openTo(task))
        old?.tunnel.retire()
        if (old?.taskId !== target.taskId)
          printError(this.#context, `Connections go to task ${target.name}.${target.taskId}`)
        return target
      } catch (error) {
        failure = error
      }
    }
    throw failure
  }

  async #runningTasks(): Promise<readonly Task[]> {
    const filters = JSON.stringify({ service: [this.#service] })
    const tasks = await this.#context.api().json('GET', '/tasks', {
      query: { filters },
      signal: AbortSignal.any([this.#context.signal, AbortSignal.timeout(TASK_WAIT_MS)]),
    })
    // Check the names too: if the service was removed, the filter treats its name as an id prefix of other services.
    const serviceTasks = tasks.filter(({ Name }) => Name?.startsWith(`${this.#service}.`))
    const wanted = serviceTasks.filter(({ DesiredState }) => DesiredState === 'running' || DesiredState === 'complete')
    const running = wanted.filter(({ Status }) => Status?.State === 'running')
    // Fall back to starting tasks, so that a task that never becomes healthy can be debugged.
    return running.length > 0 ? running : wanted.filter(({ Status }) => Status?.State === 'starting')
  }

  async #openTo(task: Task): Promise<TaskTunnel> {
    const [taskId, name] = [task.ID ?? '', this.#nameOf(task)]
    // Address the task by its full name, so that the name appears in the audit log.
    const path = `/shoal/tasks/${encodeURIComponent(task.Name || taskId)}/port-forward`
    const connection = await this.#context.api().hijack(path, { signal: this.#context.signal }, 'h2c')
    return { taskId, name, tunnel: new Tunnel(connection, this.#context.clock) }
  }

  #nameOf({ Slot, NodeID }: Task): string {
    return `${this.#service}.${Slot || NodeID}`
  }
}
