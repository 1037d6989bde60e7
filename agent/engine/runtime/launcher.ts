import { existsSync, lstatSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { Owner } from '../../kernel/id-mapping.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { makeDirectory } from '../../disk/durable-file.ts'
import type { AttachStream } from './attach-stream.ts'
import { exitStatusOf, MonitorProcess, parseState, type ExitStatus, type MonitorState } from './monitor-process.ts'
import { FilterCache } from './filter-cache.ts'
import { joinFile, type JoinedContainer } from './join-file.ts'
import { serializeSpec, type OciProcess, type OciSpec } from './oci-spec.ts'
import type { OciRuntime, OciRuntimes } from './oci-runtime.ts'
import { runtimeFailure } from './runtime-error.ts'
import { fileToHold, linkToMemory, removeFromCopy, withoutVariables } from './secret-env.ts'
import { Trash } from './trash.ts'

export interface StdioOptions {
  readonly tty: boolean
  readonly openStdin: boolean
  readonly stdinOnce: boolean
  /** Clients that are attached before the process starts, so that they miss no output. */
  readonly attachments: readonly AttachStream[]
  /** Owner of the standard streams, so that the process can reopen them; root when absent. */
  readonly owner?: Owner | undefined
}

export interface LogTarget {
  readonly path: string
  readonly bytesMax: number
  readonly filesMax: number
  /** Whether to compress rotated files. */
  readonly compress: boolean
  /** Selects the json-file format, with these attributes as JSON; "" for none. */
  readonly attributes?: string
}

export interface LaunchOptions extends StdioOptions {
  readonly id: string
  /** Name of a runtime; unknown names select the standard one. */
  readonly runtime: string
  readonly spec: OciSpec
  /** Variables of the process that are written to no file. The monitor holds them while the process runs. */
  readonly secretEnv: readonly string[]
  readonly cgroupPath: string
  readonly log: LogTarget | undefined
  /** Descriptors that the monitor keeps open while the container runs, also without the daemon. */
  readonly keeps: readonly number[]
}

export interface ExecOptions extends StdioOptions {
  readonly containerId: string
  readonly execId: string
  readonly process: OciProcess
  /** Whether some of its variables must be written to no file. */
  readonly hasSecrets: boolean
}

/** A process with its monitor. */
export interface Launched {
  readonly pid: number
  readonly monitor: MonitorProcess
  readonly socketPath: string
  readonly exit: Promise<ExitStatus>
}

export type Adopted =
  | { readonly kind: 'running'; readonly launched: Launched }
  | { readonly kind: 'exited'; readonly exit: ExitStatus }
  | { readonly kind: 'lost' }

export interface LauncherOptions {
  readonly kernel: Kernel
  readonly clock: Clock
  readonly runtimes: OciRuntimes
  readonly monitorPath: string
  readonly execRoot: string
}

/**
 * Limit for the run-time directory, because sockaddr_un holds 108 bytes including the rest of a monitor's socket path.
 */
const EXEC_ROOT_MAX = 50
/** Length of the id prefix that names a folder. A socket's path has no room for all 64 characters. */
const ID_LENGTH = 24
const LOST_CODE = 137
/** Attempts over two seconds in total; a cgroup that is busy for longer stays busy. */
const CGROUP_TRIES_MAX = 100
const CGROUP_RETRY_MS = 20

/**
 * Starts containers and execs through a monitor, and finds them again after a restart. Each has a folder in the
 * run-time directory with its bundle, socket `s`, exit file and pid.
 */
export class Launcher {
  readonly #kernel: Kernel
  readonly #clock: Clock
  readonly #runtimes: OciRuntimes
  /** Path of the monitor program, which also serves as the init process for `--init`. */
  readonly monitorPath: string
  readonly #execRoot: string
  readonly #trash: Trash
  readonly #filters: FilterCache
  #sealed: string | undefined

  constructor(options: LauncherOptions) {
    if (options.execRoot.length > EXEC_ROOT_MAX)
      throw new ShoalError(
        'invalid-argument',
        'exec-root-too-long',
        `the run-time directory ${options.execRoot} is longer than ${EXEC_ROOT_MAX} characters, too long for ` +
          'Unix sockets in it',
      )
    this.#kernel = options.kernel
    this.#clock = options.clock
    this.#runtimes = options.runtimes
    this.monitorPath = options.monitorPath
    this.#execRoot = options.execRoot
    this.#filters = new FilterCache(options.clock)
    this.#trash = new Trash(join(options.execRoot, 'gone'))
  }

  #sealedMonitor(): string {
    this.#sealed ??= this.#kernel.processes.sealProgram(this.monitorPath)
    return this.#sealed
  }

  directory(id: string): string {
    return join(this.#execRoot, 'c', id.slice(0, ID_LENGTH))
  }
  /** The spec that a container was launched with; undefined after forget(), or if a crash left it incomplete. */
  specOf(id: string): OciSpec | undefined {
    const path = join(this.directory(id), 'config.json')
    try {
      // A link is left from an interrupted start, and leads to the descriptor of a process that is gone.
      return lstatSync(path).isFile() ? (JSON.parse(readFileSync(path, 'utf8')) as OciSpec) : undefined
    } catch {
      return undefined
    }
  }
  #stateRoot(runtime: OciRuntime): string {
    return join(this.#execRoot, runtime.name)
  }
  /** The runtime that created a container, identified by its state. */
  #runtimeOf(id: string): OciRuntime {
    return (
      this.#runtimes.installed.find(runtime => existsSync(join(this.#stateRoot(runtime), id))) ??
      this.#runtimes.standard
    )
  }

  /** @throws `runtime-failed` with the runtime's reason; the `exitCode` of its cause is the container's */
  async launch(options: LaunchOptions): Promise<Launched> {
    const directory = this.directory(options.id)
    rmSync(directory, { recursive: true, force: true })
    await makeDirectory(directory, 0o700)
    const runtime = this.#runtimes.byName.get(options.runtime) ?? this.#runtimes.standard
    const rules = options.spec.linux['seccomp']
    if (!runtime.cachesSeccomp || rules === undefined) return this.#launchIn(directory, runtime, options)
    return this.#filters.start(rules, join(this.#stateRoot(runtime), options.id, 'seccomp.bpf'), filter =>
      this.#launchIn(directory, runtime, options, filter),
    )
  }

  /** @param filter the compiled seccomp filter in base64 */
  async #launchIn(directory: string, runtime: OciRuntime, options: LaunchOptions, filter?: string): Promise<Launched> {
    const spec: OciSpec =
      filter === undefined
        ? options.spec
        : { ...options.spec, annotations: { ...options.spec.annotations, 'run.oci.seccomp_bpf_data': filter } }
    const { processes } = this.#kernel
    const { secretEnv } = options
    const path = join(directory, 'config.json')
    if (secretEnv.length === 0) {
      writeFileSync(path, serializeSpec(spec))
      return this.#runBundle(directory, runtime, options)
    }
    try {
      using held = fileToHold(processes, secretEnv)
      using _config = linkToMemory(processes, path, serializeSpec(spec))
      return await this.#runBundle(directory, runtime, { ...options, keeps: [...options.keeps, held.fd] })
    } finally {
      removeFromCopy(join(this.#stateRoot(runtime), options.id, 'config.json'), secretEnv)
      writeFileSync(path, serializeSpec(withoutVariables(spec, secretEnv)))
    }
  }

  #runBundle(directory: string, runtime: OciRuntime, options: LaunchOptions): Promise<Launched> {
    const { log } = options
    const oom = this.#kernel.cgroups.filePath(
      options.cgroupPath,
      'memory',
      this.#kernel.cgroups.version === 1 ? 'memory.oom_control' : 'memory.events',
    )
    // The pid file needs an absolute path: crun changes its directory when it creates devices in a user namespace.
    return this.#spawn(
      runtime,
      directory,
      options,
      [
        ...(log === undefined
          ? []
          : [
              '-l',
              log.path,
              '-m',
              String(log.bytesMax),
              '-n',
              String(log.filesMax),
              ...(log.compress ? ['-z'] : []),
              ...(log.attributes === undefined ? [] : ['-j', log.attributes]),
            ]),
        '-o',
        oom,
      ],
      [
        'run',
        '--detach',
        '--bundle',
        '.',
        ...(options.tty ? ['--console-socket', 'console'] : []),
        '--pid-file',
        join(directory, 'pid'),
        options.id,
      ],
      options.spec.process.args[0] ?? '',
      options.keeps,
    )
  }

  /** @throws `runtime-failed` */
  async exec(options: ExecOptions): Promise<Launched> {
    const directory = join(this.directory(options.containerId), options.execId.slice(0, ID_LENGTH))
    await makeDirectory(directory, 0o700)
    const write = (name: string, text: string): Disposable | undefined => {
      if (options.hasSecrets) return linkToMemory(this.#kernel.processes, join(directory, name), text)
      writeFileSync(join(directory, name), text, { mode: 0o600 })
      return undefined
    }
    using _process = write('process.json', serializeSpec(options.process))
    const runtime = this.#runtimeOf(options.containerId)
    const container = options.owner === undefined ? this.#joinable(runtime, options.containerId) : undefined
    const joining = container === undefined ? undefined : joinFile(container, options.process)
    using _join = joining === undefined ? undefined : write('join', joining)
    const args = [
      'exec',
      '--detach',
      '--process',
      'process.json',
      ...(options.tty ? ['--console-socket', 'console'] : []),
      '--pid-file',
      'pid',
      options.containerId,
    ]
    return await this.#spawn(
      runtime,
      directory,
      options,
      joining === undefined ? [] : ['-e', 'join'],
      args,
      options.process.args[0] ?? '',
    )
  }

  /** What crun recorded of a container, for starting execs directly; undefined when the runtime must start them. */
  #joinable(runtime: OciRuntime, id: string): JoinedContainer | undefined {
    if (runtime.name !== 'crun') return undefined
    const folder = join(this.#stateRoot(runtime), id)
    try {
      const status = JSON.parse(readFileSync(join(folder, 'status'), 'utf8')) as Readonly<Record<string, unknown>>
      const { pid, 'process-start-time': startTicks, 'cgroup-path': cgroupPath } = status
      if (typeof pid !== 'number' || typeof startTicks !== 'number' || typeof cgroupPath !== 'string') return undefined
      const seccompPath = join(folder, 'seccomp.bpf')
      return { pid, startTicks, cgroupPath, ...(existsSync(seccompPath) ? { seccompPath } : {}) }
    } catch {
      return undefined // The runtime will report the reason.
    }
  }

  /** Connects to the monitors of running execs that an earlier daemon started. Removes the folders of ended ones. */
  async adoptExecs(
    containerId: string,
  ): Promise<readonly { readonly execId: string; readonly monitor: MonitorProcess }[]> {
    const directory = this.directory(containerId)
    const found = await Promise.all(
      readdirSync(directory, { withFileTypes: true })
        .filter(entry => entry.isDirectory())
        .map(async ({ name: execId }) => {
          const stream = await this.#kernel.processes.connect(join(directory, execId, 's')).catch(() => undefined)
          if (stream !== undefined) return [{ execId, monitor: new MonitorProcess(stream) }]
          this.removeExec(containerId, execId)
          return []
        }),
    )
    return found.flat()
  }

  /** Removes an exec's files. */
  removeExec(containerId: string, execId: string): void {
    rmSync(join(this.directory(containerId), execId.slice(0, ID_LENGTH)), { recursive: true, force: true })
  }

  /** Determines the state of a container that ran when the daemon last saw it. */
  async adopt(id: string): Promise<Adopted> {
    const directory = this.directory(id)
    const socketPath = join(directory, 's')
    // A refused connection means that the monitor has ended. When we lack the resources to connect, the container may
    // still run.
    const stream = await this.#kernel.processes.connect(socketPath).catch((error: unknown) => {
      if (isOutOfResources(error)) throw error
      return undefined
    })
    if (stream !== undefined) {
      const monitor = new MonitorProcess(stream)
      monitor.greet()
      const state = await monitor.started
      if (state.pid !== undefined && state.code === undefined)
        return { kind: 'running', launched: this.#launched(directory, monitor, state.pid) }
      monitor.disconnect()
    }
    const exit = this.#exitFile(directory)
    return exit === undefined ? { kind: 'lost' } : { kind: 'exited', exit }
  }

  /**
   * Removes a container's processes, runtime state and cgroup, whatever its state. Idempotent. Its folder stays, since
   * the exit status in it may not be recorded yet.
   */
  async cleanUp(id: string, cgroupPath: string): Promise<void> {
    const { cgroups, processes } = this.#kernel
    const runtime = this.#runtimeOf(id)
    const state = join(this.#stateRoot(runtime), id)
    // The usual case: all processes ended with the first one, and removing the empty cgroup is all that the runtime's
    // delete would do.
    const isGone = cgroups.pids(cgroupPath).length === 0 && (await cgroups.remove(cgroupPath))
    if (!isGone && existsSync(state)) {
      const { stderr, code } = await processes.run([
        runtime.path,
        '--root',
        this.#stateRoot(runtime),
        'delete',
        '--force',
        id,
      ])
      if (code !== 0 && existsSync(state))
        throw new ShoalError(
          'internal',
          'cleanup-failed',
          `cannot clean up container ${id}: ${stderr.toString().trim()}`,
        )
    }
    // After an aborted start the runtime removes its state, but not always the cgroup.
    if (!isGone) await this.#removeCgroup(cgroupPath)
    this.#trash.take(state)
  }

  /** Removes a cgroup. Retries, because a killed process leaves its cgroup shortly after its parent was notified. */
  async #removeCgroup(cgroupPath: string): Promise<void> {
    for (let tries = 1; !(await this.#kernel.cgroups.remove(cgroupPath)); tries++) {
      if (tries === CGROUP_TRIES_MAX)
        throw new ShoalError(
          'internal',
          'cleanup-failed',
          `cannot remove cgroup ${cgroupPath}: there are processes in it: ` +
            `${this.#kernel.cgroups.pids(cgroupPath).join(' ')}`,
        )
      await this.#clock.sleep(CGROUP_RETRY_MS)
    }
  }

  /** Removes an ended container's folder, with the exit status of the monitor. */
  forget(id: string): void {
    this.#trash.take(this.directory(id))
  }

  /** Cleans up a folder without a container record. Its full id comes from the runtime's state. */
  async cleanUpStray(directoryName: string, cgroupParent: string): Promise<void> {
    const states = this.#runtimes.installed
      .map(runtime => this.#stateRoot(runtime))
      .filter(existsSync)
      .flatMap(root => readdirSync(root))
    const id = states.find(state => state.startsWith(directoryName)) ?? directoryName
    await this.cleanUp(id, this.specOf(id)?.linux.cgroupsPath ?? join(cgroupParent, id))
    this.forget(id)
  }

  async #spawn(
    runtime: OciRuntime,
    directory: string,
    stdio: StdioOptions,
    monitorArgs: readonly string[],
    runtimeArgs: readonly string[],
    command: string,
    keeps: readonly number[] = [],
  ): Promise<Launched> {
    // A single client, the usual case, is passed to the monitor at its start. Several clients connect before the
    // process starts.
    const [only] = stdio.attachments.length === 1 ? stdio.attachments : []
    const waits = stdio.attachments.length > 1
    const hidden = runtime.hiddenMount
    const { control, client } = this.#kernel.processes.spawnMonitor(
      [
        this.monitorPath,
        '-d',
        directory,
        ...monitorArgs,
        ...(stdio.tty ? ['-t'] : []),
        ...(stdio.openStdin ? ['-i'] : []),
        ...(stdio.stdinOnce ? ['-1'] : []),
        ...(waits ? ['-w'] : []),
        ...(only === undefined ? [] : ['-a']),
        ...(hidden === undefined ? [] : ['-u', hidden]),
        ...(stdio.owner === undefined ? [] : ['-c', `${stdio.owner.uid}:${stdio.owner.gid}`]),
        '--',
        runtime.path,
        '--root',
        this.#stateRoot(runtime),
        '--log',
        join(directory, 'runtime.log'),
        '--log-format',
        runtime.logFormat,
        ...runtimeArgs,
      ],
      {
        stderrPath: join(directory, 'monitor.err'),
        withClient: only !== undefined,
        keeps,
        // This program becomes a process of the container, which must not be able to write to the host's file (D-460).
        program: monitorArgs[0] === '-e' ? this.#sealedMonitor() : undefined,
      },
    )
    if (client !== undefined)
      only?.connect(client, (frame, fd) => this.#kernel.processes.sendDescriptor(client, frame, fd))
    const monitor = new MonitorProcess(control)
    if (waits) {
      await monitor.ready
      await Promise.all(stdio.attachments.map(attachment => this.attach(join(directory, 's'), attachment)))
      monitor.go()
    }
    const state = await monitor.started
    if (state.pid !== undefined) return this.#launched(directory, monitor, state.pid)
    throw this.#failure(directory, state, command, runtimeArgs)
  }

  /** Attaches a client. Resolves when it receives all further output. */
  async attach(socketPath: string, attachment: AttachStream): Promise<void> {
    attachment.connect(await this.#kernel.processes.connect(socketPath))
    await attachment.attached
  }

  #launched(directory: string, monitor: MonitorProcess, pid: number): Launched {
    return { pid, monitor, socketPath: join(directory, 's'), exit: this.#exit(directory, monitor, pid) }
  }

  /**
   * Resolves with the exit status. A monitor that ends without a status was killed; its process is then killed too,
   * because it would run unsupervised.
   */
  async #exit(directory: string, monitor: MonitorProcess, pid: number): Promise<ExitStatus> {
    const startedAt = this.#kernel.processes.startTicks(pid)
    const exit = (await monitor.exited) ?? this.#exitFile(directory)
    if (exit !== undefined) return exit
    if (monitor.isReleased) return { code: LOST_CODE, oomKilled: false, atMs: 0, lost: true }
    if (startedAt !== undefined && this.#kernel.processes.startTicks(pid) === startedAt)
      this.#kernel.processes.kill(pid, 9)
    return { code: LOST_CODE, oomKilled: false, atMs: 0, lost: true }
  }

  #exitFile(directory: string): ExitStatus | undefined {
    try {
      return exitStatusOf(parseState(readFileSync(join(directory, 'exit'))))
    } catch (error) {
      if (isOutOfResources(error)) throw error
      return undefined // Missing, or truncated on a full disk.
    }
  }

  #failure(directory: string, state: MonitorState, command: string, runtimeArgs: readonly string[]): RuntimeFailed {
    const text = readText(join(directory, 'runtime.log'))
    const { error, exitCode } = runtimeFailure(text, command, runtimeArgs[0] === 'exec' ? 'exec' : 'create')
    if (text !== '') return new RuntimeFailed(error, exitCode)
    const own = readText(join(directory, 'monitor.err')).trim()
    return new RuntimeFailed(
      new ShoalError('internal', 'runtime-failed', `the container monitor failed (${state.failed}): ${own}`),
      exitCode,
    )
  }
}

/** Whether a system call failed for lack of resources, which does not show the state of its target. */
function isOutOfResources(error: unknown): boolean {
  const { code, cause } = error as NodeJS.ErrnoException & { readonly cause?: NodeJS.ErrnoException }
  return ['EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN', 'ENOBUFS'].includes(cause?.code ?? code ?? '')
}

/** A start that the runtime refused, with the container's exit code. */
export class RuntimeFailed extends Error {
  readonly failure: ShoalError
  readonly exitCode: number
  constructor(failure: ShoalError, exitCode: number) {
    super(failure.message, { cause: failure })
    this.failure = failure
    this.exitCode = exitCode
  }
}

function readText(path: string): string {
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}
