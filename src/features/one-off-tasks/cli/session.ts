import type { Duplex, Readable } from 'node:stream'
import type { ContainerInspectResponse, ContainerWaitResponse } from '../../../api/engine/engine-json.ts'
import { poll } from '../../../base/async/poll.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { jsonLines } from '../../../base/text/json-lines.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { forwardSignals } from '../../../cli/terminal/signals.ts'
import { relayStdio } from '../../../cli/terminal/relay-stdio.ts'
import { forwardResizes } from '../../../cli/terminal/window.ts'
import type { OneOffJson } from '../model.ts'

/** Key sequence that ends a terminal session. Docker's ctrl-p,ctrl-q would delay ctrl-p, the shell's history key. */
const ESCAPE_KEYS = 'ctrl-],ctrl-],ctrl-]'
const EXIT_HUNG_UP = 129
/** Intervals for renewing the lease: short while waiting for a state change, long otherwise. */
const STATE_POLL_INTERVAL_MS = 100
const LEASE_RENEWAL_INTERVAL_MS = 5_000
const RETRY_MS = 500
/** How long failed API calls are retried; well above the seconds that a leader election takes. */
const API_OUTAGE_TIMEOUT_MS = 60_000
/** How long a task may stay blocked by an error. Exceeds the default stop grace period of a task being replaced. */
const TASK_BLOCKED_TIMEOUT_MS = 15_000
const PROGRESS_DELAY_MS = 2_000
const REMOVAL_TIMEOUT_MS = 5_000
const LIVE_STATES = ['new', 'pending', 'assigned', 'accepted', 'preparing', 'ready', 'starting', 'running']

export interface StreamOptions {
  readonly hasTerminal: boolean
  readonly hasInput: boolean
}

export interface Outcome {
  readonly exitCode: number
  /** Whether the connection broke at some point. Output may then be missing, and non-TTY input was cut off. */
  readonly wasInterrupted: boolean
}

interface Attachment {
  readonly stream: Duplex
  readonly hasInput: boolean
  /** The container's exit status; undefined if the connection broke. */
  readonly exitCode: Promise<number | undefined>
  readonly close: () => void
}

/**
 * A client's attached session with a one-off task. Disposal removes the task, unless its command may still be running.
 */
export class OneOffSession implements AsyncDisposable {
  readonly #context: CliContext
  readonly #task: OneOffClient
  readonly #streams: StreamOptions
  readonly #abort = new AbortController()
  readonly #renewing: Promise<void>
  /** API route of the container. */
  #path: `/containers/${string}` = '/containers/'
  #mayBeRunning = false

  constructor(context: CliContext, task: OneOffClient, streams: StreamOptions) {
    this.#context = context
    this.#task = task
    this.#streams = streams
    this.#renewing = task.keepAlive(this.#abort.signal)
  }

  /**
   * Attaches, starts the task, and waits until its command exits.
   * @throws ShoalError `one-off-failed`
   */
  async run(): Promise<Outcome> {
    const [context, api] = [this.#context, this.#context.api()]
    const ready = await this.#task.waitForState('ready', context.signal)
    if (hasEnded(ready)) throw taskFailureError(ready)
    const path = (this.#path = `/containers/${ready.ContainerID}`)
    const first = await this.#attach('next-exit', this.#streams.hasInput)
    const started = this.#start().catch((error: unknown) => {
      first.close()
      throw error
    })
    using _window = this.#streams.hasTerminal
      ? forwardResizes(context, size => api.post(`${path}/resize`, undefined, size))
      : undefined
    const isAtTerminal = [context.stdin, context.stdout, context.stderr].some(({ isTTY }) => isTTY === true)
    using _signals = forwardSignals(context, async signal => {
      // The user's terminal has closed. Exit without forwarding SIGHUP, which could abort a database migration.
      if (signal === 'SIGHUP' && isAtTerminal && !this.#streams.hasTerminal) process.exit(EXIT_HUNG_UP)
      await started
      await api.post(`${path}/kill`, undefined, { signal })
    })
    using _notice = this.#streams.hasTerminal ? undefined : this.#noticeAtExit()
    // Stream output right away, without waiting for the managers to see the task as running.
    const [start, end] = await Promise.allSettled([started, this.#pipeStreams(first)])
    if (start.status === 'rejected') throw start.reason
    if (end.status === 'rejected') throw end.reason
    return end.value === undefined ? await this.#recover() : { exitCode: end.value, wasInterrupted: false }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort(new Error('the client leaves'))
    await this.#renewing
    if (!this.#mayBeRunning) await this.#task.remove()
  }

  /** Prints that the task keeps running if this process exits early, for example on a broken pipe. */
  #noticeAtExit(): Disposable {
    const { name } = this.#task
    const printNotice = (status: number): void => {
      if (status !== EXIT_HUNG_UP)
        printError(this.#context, `${name} runs to its end. To stop it: shoal task rm ${name}`)
    }
    process.once('exit', printNotice)
    return { [Symbol.dispose]: () => void process.off('exit', printNotice) }
  }

  /** Starts the task and waits until it runs. Until the command has started, ctrl-C cancels the task. */
  async #start(): Promise<void> {
    const { signal } = this.#context
    try {
      await this.#task.start(signal)
      const task = await this.#task.waitForState('running', signal)
      if (hasEnded(task) && task.ExitCode === undefined) throw taskFailureError(task)
    } catch (error) {
      const state = await this.#state().catch(() => undefined)
      if ((state?.Status ?? 'created') === 'created') throw error
    }
  }

  /** Connects local input and output to the container. @returns the exit status; undefined if the connection broke */
  async #pipeStreams({ stream, hasInput, exitCode, close }: Attachment): Promise<number | undefined> {
    const options = { ...this.#streams, hasInput, detachKeys: ESCAPE_KEYS }
    const piped = relayStdio(this.#context, stream, options).catch(() => 'broken' as const)
    // An earlier attachment may have paused stdin.
    if (hasInput) this.#context.stdin.resume()
    const end = await piped
    const status = end === 'ended' ? await exitCode : undefined
    close()
    if (end === 'detached') throw oneOffError(`${this.#task.name} was ended by the escape keys`)
    return status
  }

  /** Reattaches after each disconnect. Without a TTY, the disconnect has closed the container's stdin for good. */
  async #recover(): Promise<Outcome> {
    const { hasInput, hasTerminal } = this.#streams
    for (;;) {
      this.#mayBeRunning = true
      printError(this.#context, `The connection to ${this.#task.name} broke; attaching again.`)
      const found = await this.#reattach(hasInput && hasTerminal)
      this.#mayBeRunning = false
      const exitCode = typeof found === 'number' ? found : await this.#pipeStreams(found)
      if (exitCode !== undefined) return { exitCode, wasInterrupted: true }
    }
  }

  /** Retries attaching. Returns the exit status instead if the command has exited meanwhile. */
  async #reattach(hasInput: boolean): Promise<Attachment | number> {
    const [{ clock }, { signal }] = [this.#context, this.#abort]
    let last: unknown
    const attempt = async (): Promise<Attachment | number | undefined> => {
      let attachment: Attachment | undefined
      try {
        // Attach first and then check the state, because attaching to an exited container waits for its next start.
        attachment = await this.#attach('not-running', hasInput)
        const state = await this.#state()
        if (state?.Running === true) return attachment
        attachment.close()
        return state?.ExitCode ?? 0
      } catch (error) {
        attachment?.close()
        last = error
        const task = await this.#task.renewLease(signal)
        if (hasEnded(task) && task.ExitCode === undefined) throw taskFailureError(task)
        return task.ExitCode
      }
    }
    await clock.sleep(RETRY_MS)
    const found = await poll(attempt, { clock, intervalMs: RETRY_MS, timeoutMs: API_OUTAGE_TIMEOUT_MS, signal })
    if (found !== undefined) return found
    throw oneOffError(`${messageOf(last)}\n${this.#task.name} may still run: \`shoal task ls\` shows it`)
  }

  async #attach(condition: 'next-exit' | 'not-running', hasInput: boolean): Promise<Attachment> {
    const api = this.#context.api()
    const detachKeys = this.#streams.hasTerminal ? ESCAPE_KEYS : undefined
    const query = { stream: true, stdout: true, stderr: true, stdin: hasInput, detachKeys }
    const stream = await api.hijack(`${this.#path}/attach`, { query })
    stream.on('error', () => undefined)
    try {
      // After the response headers the daemon watches the container, so even an immediate exit is noticed.
      const waiting = await api.stream('POST', `${this.#path}/wait`, { query: { condition } })
      const close = (): void => [stream, waiting].forEach(each => each.destroy())
      return { stream, hasInput, exitCode: exitCodeIn(waiting).catch(() => undefined), close }
    } catch (error) {
      stream.destroy()
      throw error
    }
  }

  async #state(): Promise<ContainerInspectResponse['State']> {
    return (await this.#context.api().get(`${this.#path}/json`)).State
  }
}

async function exitCodeIn(answer: Readable): Promise<number | undefined> {
  for await (const { StatusCode, Error: error } of jsonLines<ContainerWaitResponse>(answer))
    return error?.Message ? undefined : StatusCode
  return undefined
}

function taskFailureError({ Name, State, Error: error }: OneOffJson): ShoalError {
  return oneOffError(error || `${Name} was stopped: its state is ${State}`)
}

function hasEnded({ State }: OneOffJson): boolean {
  return !LIVE_STATES.includes(State)
}

/** API client for one one-off task. Each status request also renews the task's lease. */
export class OneOffClient {
  readonly name: string
  readonly #context: CliContext
  readonly #path: `/shoal/one-offs/${string}`

  constructor(context: CliContext, { ID, Name }: OneOffJson) {
    this.#context = context
    this.#path = `/shoal/one-offs/${ID}`
    this.name = Name
  }

  async start(signal: AbortSignal): Promise<void> {
    await this.#call('start', signal)
  }

  async renewLease(signal: AbortSignal): Promise<OneOffJson> {
    return this.#call('renew', signal)
  }

  /**
   * Waits until the task reaches `state` or ends, and prints the reason for any delay.
   * @throws ShoalError `one-off-failed` if the task stays blocked
   */
  async waitForState(state: 'ready' | 'running', signal: AbortSignal): Promise<OneOffJson> {
    const { clock } = this.#context
    const beganMs = clock.monotonicMs()
    let [clearMs, printed] = [beganMs, '']
    for (; ; await clock.sleep(STATE_POLL_INTERVAL_MS, signal)) {
      const task = await this.renewLease(signal)
      if (hasEnded(task) || LIVE_STATES.indexOf(task.State) >= LIVE_STATES.indexOf(state)) return task
      const nowMs = clock.monotonicMs()
      if (task.Error === '') clearMs = nowMs
      if (nowMs - clearMs > TASK_BLOCKED_TIMEOUT_MS) throw oneOffError(task.Error)
      const reason = task.Error || (task.State === 'preparing' ? 'its node is pulling the image' : printed)
      if (reason !== printed && nowMs - beganMs > PROGRESS_DELAY_MS)
        printError(this.#context, `Waiting: ${(printed = reason)}`)
    }
  }

  /** Renews the lease periodically until the signal aborts, ignoring errors. */
  async keepAlive(signal: AbortSignal): Promise<void> {
    const renew = async (): Promise<false> => this.renewLease(signal).then(returnFalse, returnFalse)
    await poll(renew, { clock: this.#context.clock, intervalMs: LEASE_RENEWAL_INTERVAL_MS, signal }).catch(returnFalse)
  }

  /** Removes the task, best effort. On failure, the leader removes it when its lease expires. */
  async remove(): Promise<void> {
    const signal = AbortSignal.timeout(REMOVAL_TIMEOUT_MS)
    await this.#context.api().json('DELETE', this.#path, { signal }).catch(returnFalse)
  }

  /** Calls the API with retries. Both actions are idempotent, so they can be retried across a leader change. */
  async #call(action: 'start' | 'renew', signal: AbortSignal): Promise<OneOffJson> {
    let last: unknown
    const attempt = async (): Promise<OneOffJson | undefined> => {
      try {
        return await this.#context.api().json('POST', `${this.#path}/${action}`, { signal })
      } catch (error) {
        signal.throwIfAborted()
        if (error instanceof ShoalError && error.kind === 'not-found') throw oneOffError(`${this.name} was removed`)
        last = error
        return undefined
      }
    }
    const task = await poll(attempt, {
      clock: this.#context.clock,
      intervalMs: RETRY_MS,
      timeoutMs: API_OUTAGE_TIMEOUT_MS,
      signal,
    })
    if (task !== undefined) return task
    throw oneOffError(`${messageOf(last)}\n${this.name} may still run: \`shoal task ls\` shows it`)
  }
}

function oneOffError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'one-off-failed', message)
}

function returnFalse(): false {
  return false
}
