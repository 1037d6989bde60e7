import type { Duplex, Readable } from 'node:stream'
import type { ContainerInspectResponse, ContainerWaitResponse } from '../../../api/engine/engine-json.ts'
import type { OneOffJson } from '../model.ts'
import { messageOf, type ShoalError } from '../../../base/errors.ts'
import { jsonLines } from '../../../base/text/json-lines.ts'
import { poll } from '../../../base/async/poll.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { forwardSignals } from '../../../cli/terminal/signals.ts'
import { talk } from '../../../cli/terminal/talk.ts'
import { followWindow } from '../../../cli/terminal/window.ts'
import { failure, hasEnded, OUTAGE_LIMIT_MS, RETRY_MS, type OneOff } from './one-off.ts'

/** They end a terminal. Docker's ctrl-p,ctrl-q would hold back the key for a console's history. */
const ESCAPE_KEYS = 'ctrl-],ctrl-],ctrl-]'
const EXIT_HUNG_UP = 129

export interface Streams {
  readonly hasTerminal: boolean
  readonly hasInput: boolean
}

export interface Outcome {
  readonly exitCode: number
  /** The connection broke: output may be missing, and input without a terminal has ended there. */
  readonly wasCut: boolean
}

interface Attachment {
  readonly stream: Duplex
  readonly hasInput: boolean
  /** Undefined if the connection broke. */
  readonly exitCode: Promise<number | undefined>
  readonly close: () => void
}

/** A client's stay with its one-off task. Disposal removes the task, unless its command may be under way. */
export class Attendance implements AsyncDisposable {
  readonly #context: CliContext
  readonly #task: OneOff
  readonly #streams: Streams
  readonly #life = new AbortController()
  readonly #kept: Promise<void>
  /** API route of the container. */
  #path = ''
  #isUnderWay = false

  constructor(context: CliContext, task: OneOff, streams: Streams) {
    this.#context = context
    this.#task = task
    this.#streams = streams
    this.#kept = task.keep(this.#life.signal)
  }

  /**
   * Attaches, starts the task, and stays until its command ends.
   * @throws ShoalError `one-off-failed`
   */
  async run(): Promise<Outcome> {
    const [context, api] = [this.#context, this.#context.api()]
    const ready = await this.#task.untilState('ready', context.signal)
    if (hasEnded(ready)) throw failureOf(ready)
    const path = (this.#path = `/containers/${ready.ContainerID}`)
    const first = await this.#attach('next-exit', this.#streams.hasInput)
    const started = this.#start().catch((error: unknown) => {
      first.close()
      throw error
    })
    using _window = this.#streams.hasTerminal
      ? followWindow(context, size => api.post(`${path}/resize`, undefined, size))
      : undefined
    const isAtTerminal = [context.stdin, context.stdout, context.stderr].some(({ isTTY }) => isTTY === true)
    using _signals = forwardSignals(context, async signal => {
      // The user's window or login has gone, which must not end a migration.
      if (signal === 'SIGHUP' && isAtTerminal && !this.#streams.hasTerminal) process.exit(EXIT_HUNG_UP)
      await started
      await api.post(`${path}/kill`, undefined, { signal })
    })
    using _notice = this.#streams.hasTerminal ? undefined : this.#noticeAtExit()
    // Output flows while the managers still hear of the start.
    const [start, end] = await Promise.allSettled([started, this.#converse(first)])
    if (start.status === 'rejected') throw start.reason
    if (end.status === 'rejected') throw end.reason
    return end.value === undefined ? await this.#recover() : { exitCode: end.value, wasCut: false }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#life.abort(new Error('the client leaves'))
    await this.#kept
    if (!this.#isUnderWay) await this.#task.remove()
  }

  /** For an exit in the middle, as when the reader of the output has gone. */
  #noticeAtExit(): Disposable {
    const { name } = this.#task
    const tell = (status: number): void => {
      if (status !== EXIT_HUNG_UP)
        printError(this.#context, `${name} runs to its end. To stop it: shoal task rm ${name}`)
    }
    process.once('exit', tell)
    return { [Symbol.dispose]: () => void process.off('exit', tell) }
  }

  /** Until the command has begun, ctrl-C gives the task up. */
  async #start(): Promise<void> {
    const { signal } = this.#context
    try {
      await this.#task.start(signal)
      const task = await this.#task.untilState('running', signal)
      if (hasEnded(task) && task.ExitCode === undefined) throw failureOf(task)
    } catch (error) {
      const state = await this.#state().catch(() => undefined)
      if ((state?.Status ?? 'created') === 'created') throw error
    }
  }

  /** @returns the exit status; undefined if the connection broke */
  async #converse({ stream, hasInput, exitCode, close }: Attachment): Promise<number | undefined> {
    const options = { ...this.#streams, hasInput, detachKeys: ESCAPE_KEYS }
    const talked = talk(this.#context, stream, options).catch(() => 'broken' as const)
    // An earlier attachment has paused it.
    if (hasInput) this.#context.stdin.resume()
    const end = await talked
    const status = end === 'ended' ? await exitCode : undefined
    close()
    if (end === 'detached') throw failure(`${this.#task.name} was ended by the escape keys`)
    return status
  }

  /** Attaches again after each break. Without a terminal, the break has ended the input. */
  async #recover(): Promise<Outcome> {
    const { hasInput, hasTerminal } = this.#streams
    for (;;) {
      this.#isUnderWay = true
      printError(this.#context, `The connection to ${this.#task.name} broke; attaching again.`)
      const found = await this.#find(hasInput && hasTerminal)
      this.#isUnderWay = false
      const exitCode = typeof found === 'number' ? found : await this.#converse(found)
      if (exitCode !== undefined) return { exitCode, wasCut: true }
    }
  }

  /** @returns the exit status if the command has ended meanwhile */
  async #find(hasInput: boolean): Promise<Attachment | number> {
    const [{ clock }, { signal }] = [this.#context, this.#life]
    let last: unknown
    const attempt = async (): Promise<Attachment | number | undefined> => {
      let attachment: Attachment | undefined
      try {
        // In this order, because an attachment to a container that has ended waits for its next start.
        attachment = await this.#attach('not-running', hasInput)
        const state = await this.#state()
        if (state?.Running === true) return attachment
        attachment.close()
        return state?.ExitCode ?? 0
      } catch (error) {
        attachment?.close()
        last = error
        const task = await this.#task.look(signal)
        if (hasEnded(task) && task.ExitCode === undefined) throw failureOf(task)
        return task.ExitCode
      }
    }
    await clock.sleep(RETRY_MS)
    const found = await poll(attempt, { clock, intervalMs: RETRY_MS, timeoutMs: OUTAGE_LIMIT_MS, signal })
    if (found !== undefined) return found
    throw failure(`${messageOf(last)}\n${this.#task.name} may still run: \`shoal task ls\` shows it`)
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
    return (await this.#context.api().get<ContainerInspectResponse>(`${this.#path}/json`)).State
  }
}

async function exitCodeIn(answer: Readable): Promise<number | undefined> {
  for await (const { StatusCode, Error: error } of jsonLines<ContainerWaitResponse>(answer))
    return error?.Message ? undefined : StatusCode
  return undefined
}

function failureOf({ Name, State, Error: error }: OneOffJson): ShoalError {
  return failure(error || `${Name} was stopped: its state is ${State}`)
}
