import { mkdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock } from '../../../src/base/clock.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { removeTree } from '../../disk/remove-tree.ts'
import { RuntimeFailed, type Launched, type Launcher } from '../runtime/launcher.ts'
import type { ExitStatus } from '../runtime/monitor-process.ts'
import { PluginContent } from './plugin-content.ts'
import { notStarted, pluginSpec, type PluginPaths } from './plugin-spec.ts'
import type { PluginRecord, PluginStore } from './plugin-store.ts'

export interface PluginProcessesOptions {
  readonly store: PluginStore
  readonly launcher: Launcher
  readonly kernel: Kernel
  readonly clock: Clock
  readonly execRoot: string
  readonly cgroupParent: string
}

/** Time between SIGTERM and SIGKILL, as in dockerd. */
const STOP_MS = 10_000
const SOCKET_POLL_MS = 50
/** sockaddr_un holds 108 bytes with the final zero. */
const SOCKET_PATH_MAX = 107
const LOG = { bytesMax: 1024 * 1024, filesMax: 2, compress: false, attributes: '' }
/** Characters of a plugin's last output in an error message. */
const OUTPUT_SHOWN = 500

/** Runs plugins as runtime containers. They have a monitor like other containers, and so outlive the daemon. */
export class PluginProcesses {
  readonly #options: PluginProcessesOptions

  constructor(options: PluginProcessesOptions) {
    this.#options = options
  }

  paths(record: PluginRecord): PluginPaths & { readonly socket: string; readonly log: string } {
    const { store, execRoot, cgroupParent } = this.#options
    const sockets = join(execRoot, 'plugins', record.id.slice(0, 12))
    return {
      rootfs: new PluginContent(store.contentFolder(record)).rootfs,
      sockets,
      socket: join(sockets, record.config.Interface.Socket),
      propagatedMount: join(store.folder(record.id), 'propagated-mount'),
      log: join(store.folder(record.id), 'plugin.log'),
      state: store.stateFolder(),
      cgroupPath: join('/', cgroupParent, record.id),
    }
  }

  /** Reconnects to the plugin's process, if it is still running from an earlier start. */
  async adopt({ id }: PluginRecord): Promise<Launched | undefined> {
    const adopted = await this.#options.launcher.adopt(id)
    return adopted.kind === 'running' ? adopted.launched : undefined
  }

  /**
   * Starts a plugin and waits until its socket accepts connections. After a failure the process may still run.
   * @throws `plugin-not-started`
   */
  async start(record: PluginRecord, timeoutMs: number, signal: AbortSignal): Promise<Launched> {
    const { socket, log } = this.paths(record)
    if (Buffer.byteLength(socket) > SOCKET_PATH_MAX)
      throw notStarted(record.name, `${socket} is too long for a Unix socket; use a shorter --exec-root`)
    await this.#endProcess(record)
    const logStart = (await stat(log).catch(() => undefined))?.size ?? 0
    const launched = await this.#launch(record)
    try {
      const fault = await this.#awaitSocket(socket, launched, timeoutMs, signal)
      if (fault === undefined) return launched
      const output = await outputOf(log, logStart)
      throw notStarted(record.name, `${fault}${output === '' ? '' : `; its last output: ${output}`}`)
    } catch (error) {
      launched.monitor.disconnect()
      throw error
    }
  }

  /** Ends the process if there is one, and detaches what the plugin has mounted. */
  async stop(record: PluginRecord): Promise<void> {
    await this.#endProcess(record)
    await this.#options.store.unmount(this.paths(record).propagatedMount)
  }

  async #endProcess(record: PluginRecord): Promise<void> {
    const { launcher, clock } = this.#options
    const { cgroupPath, sockets } = this.paths(record)
    const running = await this.adopt(record)
    if (running !== undefined) {
      running.monitor.signal(15)
      const timer = clock.after(STOP_MS, () => running.monitor.signal(9))
      await running.exit
      timer.cancel()
    }
    await launcher.cleanUp(record.id, cgroupPath)
    launcher.forget(record.id)
    await removeTree(sockets)
  }

  async #launch(record: PluginRecord): Promise<Launched> {
    const { launcher, kernel } = this.#options
    const paths = this.paths(record)
    for (const folder of [paths.sockets, paths.state]) await mkdir(folder, { recursive: true, mode: 0o700 })
    const spec = pluginSpec(record, paths, kernel)
    if (record.config.PropagatedMount !== '') {
      // A shared bind mount propagates the plugin's mounts to the host. It survives a crash, with all mounts in it.
      const path = paths.propagatedMount
      await mkdir(path, { recursive: true, mode: 0o755 })
      if (!kernel.mounts.under(path).includes(path)) kernel.mounts.bind(path, path)
      kernel.mounts.share(path)
    }
    try {
      return await launcher.launch({
        id: record.id,
        runtime: '',
        spec,
        secretEnv: [],
        cgroupPath: paths.cgroupPath,
        log: { path: paths.log, ...LOG },
        keeps: [],
        tty: false,
        openStdin: false,
        stdinOnce: false,
        attachments: [],
      })
    } catch (error) {
      throw error instanceof RuntimeFailed ? notStarted(record.name, error.message, error) : error
    }
  }

  /** @returns undefined once the socket accepts connections; otherwise the reason why it does not */
  async #awaitSocket(
    socket: string,
    launched: Launched,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { kernel, clock } = this.#options
    const endMs = clock.monotonicMs() + timeoutMs
    const exited = launched.exit.catch((): Pick<ExitStatus, 'code'> => ({ code: 255 }))
    while (clock.monotonicMs() < endMs) {
      const connection = await kernel.processes.connect(socket).catch(() => undefined)
      connection?.destroy()
      if (connection !== undefined) return undefined
      const exit = await Promise.race([exited, clock.sleep(SOCKET_POLL_MS, signal)])
      if (exit !== undefined) return `it exited with status ${exit.code} before it listened on its socket`
    }
    return `it does not listen on ${socket} after ${timeoutMs / 1000} s`
  }
}

/** The end of a json-file log from an offset on, as one line. */
async function outputOf(path: string, start: number): Promise<string> {
  const bytes = await readFile(path).catch(() => Buffer.alloc(0))
  const lines = bytes
    .subarray(start <= bytes.length ? start : 0)
    .toString()
    .split('\n')
  const texts = lines.flatMap(line => {
    try {
      return (JSON.parse(line) as { readonly log: string }).log.trim()
    } catch {
      return [] // The last line is empty or unfinished.
    }
  })
  return texts.join(' ').slice(-OUTPUT_SHOWN)
}
