import type { Clock } from '../../../../src/base/clock.ts'
import { createHexId } from '../../../../src/base/ids.ts'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import type { Random } from '../../../../src/base/random.ts'
import type { TaskGroup } from '../../../../src/base/async/task-group.ts'
import { rootOf } from '../../../kernel/id-mapping.ts'
import type { Kernel } from '../../../kernel/kernel.ts'
import type { ExecConfig } from '../../../../src/api/engine/engine-calls.ts'
import type { Attachment, Execs } from '../../engine.ts'
import { ConfinedRoot } from '../../files/confined-root.ts'
import { AttachStream } from '../../runtime/attach-stream.ts'
import { RuntimeFailed, type Launched, type Launcher } from '../../runtime/launcher.ts'
import { FrameParser } from '../../runtime/monitor-frames.ts'
import type { MonitorProcess } from '../../runtime/monitor-process.ts'
import type { OciProcess } from '../../runtime/oci-spec.ts'
import { interpreterFailure } from '../../runtime/runtime-error.ts'
import type { Container } from '../record/container.ts'
import { detachKeysOf } from '../create/container-create.ts'
import type { ContainerRecord } from '../record/container-record.ts'
import { bridgeLinks } from '../record/bridge-links.ts'
import { linkEnvironment } from './link-environment.ts'
import type { ContainerTable } from '../record/container-table.ts'
import { hangUp } from './hang-up.ts'
import { HEALTH_OUTPUT_MAX } from './health.ts'
import { missingInterpreter } from './missing-interpreter.ts'
import { checkExecUser, planExec } from './start-plan.ts'

const SIGKILL = 9
/** Exit code of a command that the engine could not start. */
const CANNOT_START = 126
/** Limit on ended execs that can be inspected; the oldest are dropped. */
const ENDED_MAX = 1000
/** How long an inspection waits for the command's end. After a longer command, another round trip hardly matters. */
const END_WAIT_MS = 2000

interface Exec {
  readonly id: string
  readonly container: Container
  readonly config: ExecConfig
  state: 'created' | 'running' | 'ended'
  /** Settles when the start succeeded or failed. */
  starting: Promise<void>
  launched: Launched | undefined
  exitCode: number | null
  pid: number
  /** Wakes the inspections that wait for the end. */
  readonly waiters: Set<() => void>
}

export interface LocalExecsOptions {
  readonly table: ContainerTable
  readonly launcher: Launcher
  readonly kernel: Kernel
  readonly clock: Clock
  readonly random: Random
  readonly tasks: TaskGroup
  readonly publish: (container: Container, action: string, more: Readonly<Record<string, string>>) => void
}

/** Execs in running containers. They outlive the daemon, but the next daemon does not list them. */
export class LocalExecs implements Execs {
  readonly #options: LocalExecsOptions
  readonly #execs = new Map<string, Exec>()
  #ended: readonly string[] = []
  /** Monitors of execs that an earlier daemon started. Clients cannot inspect those. */
  readonly #adopted = new Set<MonitorProcess>()

  constructor(options: LocalExecsOptions) {
    this.#options = options
  }

  async create(containerRef: string, config: ExecConfig): Promise<{ readonly Id: string }> {
    const container = this.#options.table.get(containerRef)
    requireRunning(container)
    if (config.cmd.length === 0) throw new ShoalError('invalid-argument', 'no-command', 'No exec command specified')
    if (config.detachKeys !== undefined) detachKeysOf(config.detachKeys, 'escape')
    if (config.user !== undefined && config.user !== '') await checkExecUser(container.record.state.pid, config.user)
    const exec: Exec = {
      id: createHexId(this.#options.random),
      container,
      config,
      state: 'created',
      starting: Promise.resolve(),
      launched: undefined,
      exitCode: null,
      pid: 0,
      waiters: new Set(),
    }
    this.#execs.set(exec.id, exec)
    container.execIds.add(exec.id)
    this.#publish(exec, 'create', commandText(config))
    return { Id: exec.id }
  }

  async start(
    id: string,
    options: {
      readonly detach: boolean
      readonly tty: boolean
      readonly size?: { readonly height: number; readonly width: number }
    },
  ): Promise<Attachment | undefined> {
    const exec = this.#get(id)
    requireRunning(exec.container)
    if (exec.state === 'running')
      throw new ShoalError('conflict', 'exec-running', `Error: Exec command ${id} is already running`)
    if (exec.state === 'ended')
      throw new ShoalError('conflict', 'exec-ended', `Error: Exec command ${id} has already run`)
    const { config } = exec
    // The start request selects the framing. An unframed stream cannot separate stdout and stderr, so it omits stderr,
    // as in Docker.
    const stream = options.detach
      ? undefined
      : new AttachStream({
          stdin: config.attachStdin,
          stdout: config.attachStdout,
          stderr: config.attachStderr && !options.tty,
          tty: options.tty,
          endClosesStdin: !config.tty,
          detachKeys: canDetach(config) ? detachKeysOf(config.detachKeys) : [],
        })
    const starting = this.#launch(exec, stream, { size: options.size, isProbe: false })
    exec.starting = starting.then(
      () => undefined,
      () => undefined,
    )
    if (stream === undefined) {
      await starting
      return undefined
    }
    // As in Docker, an attached client gets its stream before the command starts (D-446). A failed start is therefore
    // reported in that stream and by the exit code.
    this.#options.tasks.run('start an exec', async () => {
      try {
        await starting
      } catch (error) {
        stream.endWith(messageOf(error))
        if (!(error instanceof ShoalError)) throw error
      }
    })
    if (config.endsWithClient === true) stream.once('close', () => this.#hangUp(exec))
    return { tty: options.tty, stream }
  }

  #hangUp(exec: Exec): void {
    const { kernel, clock, tasks } = this.#options
    tasks.run('hang up an exec', async signal => {
      await exec.starting
      if (exec.launched !== undefined) await hangUp(exec.launched, kernel, clock, signal)
    })
  }

  /** Variables for links to containers that still exist. */
  #linkEnvironment(record: ContainerRecord): readonly string[] {
    return linkEnvironment(
      record,
      bridgeLinks(record).flatMap(({ target, alias }) => {
        const found = this.#options.table.find(target)
        return found === undefined ? [] : [{ alias, target: found.record }]
      }),
    )
  }

  async inspect(id: string, { wait } = { wait: false }): Promise<Readonly<Record<string, unknown>>> {
    const exec = this.#get(id)
    if (wait && exec.state !== 'ended') await this.#awaitEnd(exec)
    const { config, container, state, exitCode, pid } = exec
    const [entrypoint = '', ...args] = config.cmd
    return {
      ID: id,
      Running: state === 'running',
      ExitCode: exitCode,
      ...(wait && { Ended: state === 'ended' }),
      ContainerID: container.id,
      Pid: pid,
      CanRemove: false,
      DetachKeys: config.detachKeys ?? '',
      OpenStdin: config.attachStdin,
      OpenStdout: config.attachStdout,
      OpenStderr: config.attachStderr,
      ProcessConfig: {
        tty: config.tty,
        entrypoint,
        arguments: args,
        privileged: config.privileged,
        ...(config.user === undefined ? {} : { user: config.user }),
      },
    }
  }

  #awaitEnd({ waiters }: Exec): Promise<void> {
    return new Promise(resolve => {
      const wake = (): void => {
        limit.cancel()
        waiters.delete(wake)
        resolve()
      }
      const limit = this.#options.clock.after(END_WAIT_MS, wake)
      waiters.add(wake)
    })
  }

  async resize(id: string, size: { readonly height: number; readonly width: number }): Promise<void> {
    const exec = this.#get(id)
    await exec.starting
    const { launched } = exec
    if (launched === undefined) throw new ShoalError('not-found', 'no-such-exec', 'no such exec')
    launched.monitor.resize(size.height, size.width)
  }

  /** Runs a health probe and returns its output. An abort kills the probe and returns the output so far. */
  async run(
    container: Container,
    cmd: readonly string[],
    signal: AbortSignal,
  ): Promise<{ readonly exitCode: number; readonly output: string }> {
    const { Id } = await this.create(container.id, {
      cmd,
      attachStdin: false,
      attachStdout: true,
      attachStderr: true,
      tty: false,
      env: [],
      privileged: false,
    })
    const exec = this.#get(Id)
    const stream = new AttachStream({
      stdin: false,
      stdout: true,
      stderr: true,
      tty: false,
      endClosesStdin: false,
      detachKeys: [],
    })
    const output = collect(stream)
    const launched = await this.#launch(exec, stream, { size: undefined, isProbe: true })
    const onAbort = (): void => launched.monitor.signal(SIGKILL)
    signal.addEventListener('abort', onAbort, { once: true })
    if (signal.aborted) onAbort()
    try {
      // Waits for the stream too: it ends with the monitor, after the last output, while the exit may be reported
      // earlier.
      const [{ code }, text] = await Promise.all([launched.exit, output])
      return { exitCode: code, output: text }
    } finally {
      signal.removeEventListener('abort', onAbort)
      stream.destroy()
    }
  }

  /** Drops the execs of a removed container. */
  forget(container: Container): void {
    for (const id of container.execIds) this.#execs.delete(id)
    container.execIds.clear()
  }

  /** Removes the files of execs that an earlier daemon started, when they end. */
  async adopt(container: Container): Promise<void> {
    const { launcher, tasks } = this.#options
    for (const { execId, monitor } of await launcher.adoptExecs(container.id)) {
      this.#adopted.add(monitor)
      tasks.run('exec of an earlier daemon', async () => {
        await monitor.closed
        this.#adopted.delete(monitor)
        if (!monitor.isReleased) launcher.removeExec(container.id, execId)
      })
    }
  }

  /** Disconnects from running execs, which continue without the daemon. */
  stopWatching(): void {
    for (const exec of this.#execs.values()) exec.launched?.monitor.disconnect()
    for (const monitor of this.#adopted) monitor.disconnect()
  }

  async #launch(
    exec: Exec,
    stream: AttachStream | undefined,
    {
      size,
      isProbe,
    }: { readonly size: { readonly height: number; readonly width: number } | undefined; readonly isProbe: boolean },
  ): Promise<Launched> {
    const { launcher, kernel, tasks } = this.#options
    const { container, config } = exec
    exec.state = 'running'
    this.#publish(exec, 'start', commandText(config))
    try {
      const process = await planExec(container.record, container.state.pid, kernel, {
        ...config,
        linkEnv: this.#linkEnvironment(container.record),
        secretEnv: container.secretEnv,
      })
      // Skipped for health probes: on a network mount that hangs, each lookup would block a thread of the daemon.
      if (!isProbe) await refuseWithoutInterpreter(container.state.pid, process)
      const launched = await launcher.exec({
        owner: exec.container.record.ids === undefined ? undefined : rootOf(exec.container.record.ids),
        containerId: container.id,
        execId: exec.id,
        process: size === undefined || size.height === 0 ? process : { ...process, consoleSize: size },
        hasSecrets: container.secretEnv.length > 0,
        tty: config.tty,
        openStdin: config.attachStdin && stream !== undefined,
        stdinOnce: true,
        attachments: stream === undefined ? [] : [stream],
      })
      exec.launched = launched
      exec.pid = launched.pid
      tasks.run('exec', () => this.#watch(exec, launched))
      return launched
    } catch (error) {
      this.#end(exec, error instanceof RuntimeFailed ? error.exitCode : CANNOT_START)
      throw error instanceof RuntimeFailed ? error.failure : error
    }
  }

  async #watch(exec: Exec, launched: Launched): Promise<void> {
    const { code } = await launched.exit
    if (launched.monitor.isReleased) return
    this.#end(exec, code)
    this.#publish(exec, 'die', '', { exitCode: String(code) })
    await launched.monitor.closed
    this.#options.launcher.removeExec(exec.container.id, exec.id)
  }

  #end(exec: Exec, code: number): void {
    exec.state = 'ended'
    exec.exitCode = code
    exec.pid = 0
    exec.launched = undefined
    for (const wake of exec.waiters) wake()
    exec.container.execIds.delete(exec.id)
    this.#ended = [...this.#ended, exec.id]
    for (const id of this.#ended.slice(0, -ENDED_MAX)) this.#execs.delete(id)
    this.#ended = this.#ended.slice(-ENDED_MAX)
  }

  #publish(exec: Exec, action: string, detail: string, more: Readonly<Record<string, string>> = {}): void {
    this.#options.publish(exec.container, `exec_${action}${detail}`, { execID: exec.id, ...more })
  }

  /** @throws `no-such-exec` (not-found) */
  #get(id: string): Exec {
    const exec = this.#execs.get(id)
    if (exec === undefined) throw new ShoalError('not-found', 'no-such-exec', `No such exec instance: ${id}`)
    return exec
  }
}

/** Refuses a script with a missing interpreter, as at a start: the kernel would report the script itself as missing. */
async function refuseWithoutInterpreter(pid: number, process: OciProcess): Promise<void> {
  await using root = await ConfinedRoot.open(`/proc/${pid}/root`, { writable: false })
  const interpreter = await missingInterpreter(root, process)
  if (interpreter === undefined) return
  const { error, exitCode } = interpreterFailure(process.args[0] ?? '', interpreter, 'exec')
  throw new RuntimeFailed(error, exitCode)
}

/** The command in events, as in dockerd: program, blank, arguments. */
function commandText({ cmd: [program = '', ...args] }: ExecConfig): string {
  return `: ${program} ${args.join(' ')}`
}

function canDetach({ tty, detachKeys, endsWithClient }: ExecConfig): boolean {
  return endsWithClient !== true && (tty || detachKeys !== undefined)
}

function requireRunning(container: Container): void {
  if (container.state.status === 'paused')
    throw new ShoalError(
      'conflict',
      'paused',
      `Container ${container.record.name} is paused, unpause the container before exec`,
    )
  if (container.state.status !== 'running')
    throw new ShoalError('conflict', 'not-running', `container ${container.id} is not running`)
}

async function collect(stream: AttachStream): Promise<string> {
  const parser = new FrameParser()
  let text = ''
  try {
    for await (const chunk of stream) {
      for (const frame of parser.push(chunk as Buffer))
        if (text.length < HEALTH_OUTPUT_MAX) text += frame.body.toString()
    }
  } catch {
    return text.slice(0, HEALTH_OUTPUT_MAX)
  }
  return text.slice(0, HEALTH_OUTPUT_MAX)
}
