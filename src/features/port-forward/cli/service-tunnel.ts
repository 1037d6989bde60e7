import type { Http2Stream } from 'node:http2'
import type { Task } from '../../../api/engine/swarm-json.ts'
import { poll } from '../../../base/async/poll.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { Tunnel } from '../../../platform/tunnel/tunnel.ts'

/** How long a new connection waits for a task: one that has crashed is back after some seconds. */
const TASK_WAIT_MS = 30_000
const RETRY_MS = 500
/** Answers that no waiting changes. */
const PERMANENT_ERROR = /needs the role|swarm-task-access|to forward ports|page not found/

interface TaskTunnel {
  readonly taskId: string
  /** As `db.1`. */
  readonly name: string
  readonly tunnel: Tunnel
}

/** A tunnel to one task of a service, and to another when that one is gone. */
export class ServiceTunnel implements Disposable {
  readonly #context: CliContext
  /** A name, which outlasts the removal of a stack. */
  readonly #service: string
  #target: TaskTunnel | undefined
  /** Shared by all connections that wait. */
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
        const isClosedPort = hasCode(error, 'port-unreachable') && /TCP port/.test(messageOf(error))
        // The managers hear of a container's end a moment later.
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
        if (PERMANENT_ERROR.test(messageOf(error))) throw error
        if (why === '') printError(this.#context, `Waiting: ${messageOf(error)}`)
        why = messageOf(error)
        return undefined
      }
    }
    const target = await poll(attempt, { clock, signal, intervalMs: RETRY_MS, timeoutMs: TASK_WAIT_MS })
    if (target === undefined) throw new ShoalError('unavailable', 'no-running-task', why)
    return target
  }

  /** Stays with its task while that runs: the replicas of a database do not have the same data. */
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
    const tasks = await this.#context.api().json<readonly Task[]>('GET', '/tasks', {
      query: { filters },
      signal: AbortSignal.any([this.#context.signal, AbortSignal.timeout(TASK_WAIT_MS)]),
    })
    // The filter takes the name of a removed service for the beginning of another's id.
    const serviceTasks = tasks.filter(({ Name }) => Name?.startsWith(`${this.#service}.`))
    const wanted = serviceTasks.filter(({ DesiredState }) => DesiredState === 'running' || DesiredState === 'complete')
    const running = wanted.filter(({ Status }) => Status?.State === 'running')
    // One that never turns healthy is worth a look too.
    return running.length > 0 ? running : wanted.filter(({ Status }) => Status?.State === 'starting')
  }

  async #openTo(task: Task): Promise<TaskTunnel> {
    const [taskId, name] = [task.ID ?? '', this.#nameOf(task)]
    // By its whole name, which the audit log then has.
    const path = `/shoal/tasks/${encodeURIComponent(task.Name || taskId)}/port-forward`
    const connection = await this.#context.api().hijack(path, { signal: this.#context.signal }, 'h2c')
    return { taskId, name, tunnel: new Tunnel(connection, this.#context.clock) }
  }

  #nameOf({ Slot, NodeID }: Task): string {
    return `${this.#service}.${Slot || NodeID}`
  }
}
