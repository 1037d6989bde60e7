import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import { poll } from '../../../../base/async/poll.ts'
import type { Clock } from '../../../../base/clock.ts'
import type { IngressFiles } from './ingress-files.ts'

const PORTS = [80, 443]
const SIGHUP = 1
const SIGKILL = 9
const SIGTERM = 15
const POLL_MS = 10
/** More than the keeper waits for its proxy (agent/monitor/listen.c). */
const STOP_TIMEOUT_MS = 6_000
const RECORD_FILE = 'keeper.json'
const PROXY_PID = 'haproxy.pid'

/** What a restarted daemon must know. */
interface SupervisorRecord {
  readonly netns: string
  readonly pid: number
  readonly startTicks: number
  /** Absent for a keeper of 0.1.0. */
  readonly collectsLog?: true
}

interface ProxySupervisorOptions {
  readonly processes: Pick<KernelProcesses, 'spawnMonitor' | 'kill' | 'startTicks'>
  readonly files: IngressFiles
  readonly monitorPath: string
  readonly clock: Clock
}

/** The process that keeps the listening sockets and runs HAProxy (agent/monitor/listen.c). It outlives the daemon. */
export class ProxySupervisor {
  readonly #options: ProxySupervisorOptions
  #record: SupervisorRecord | undefined

  constructor(options: ProxySupervisorOptions) {
    this.#options = options
    this.#record = options.files.read(RECORD_FILE) as SupervisorRecord | undefined
  }

  /** Namespace in which the proxy is to run; undefined after `stop`. */
  get netns(): string | undefined {
    return this.#record?.netns
  }

  isRunning(): boolean {
    return this.#record !== undefined && this.#isAlive(this.#record)
  }

  /** @param hasProxy a proxy still runs without its keeper: the new one adopts it */
  async start(netns: string, hasProxy: boolean): Promise<void> {
    const { processes, files, monitorPath } = this.#options
    const [config, pidFile] = [files.path('haproxy.cfg'), files.path(PROXY_PID)]
    const adopted = hasProxy ? ['--adopt', String(files.read(PROXY_PID))] : []
    // Without shared pools, large buffers go back to the kernel and are faulted in again, for a tenth of the CPU time.
    const program = ['haproxy', '-W', '-db', '-dMglobal', '-p', pidFile, '-f', config]
    const { pid, control } = processes.spawnMonitor(
      [monitorPath, '--listen', netns, ...PORTS.map(String), ...adopted, '--log', files.folder, '--', ...program],
      { stderrPath: files.path('haproxy.log') },
    )
    // The keeper sends one byte when it takes signals, and the connection closes when it ends.
    const started = new Promise(resolve => control.on('error', resolve).once('data', resolve).once('close', resolve))
    this.#record = { netns, pid, startTicks: processes.startTicks(pid) ?? 0, collectsLog: true }
    await files.write({ [RECORD_FILE]: JSON.stringify(this.#record) })
    await started
  }

  /** Kills a keeper of an earlier version. Its proxy serves on, and the next `start` adopts it. */
  async killOutdated(): Promise<void> {
    const { processes, clock } = this.#options
    const record = this.#record
    if (record === undefined || record.collectsLog === true || !this.#isAlive(record)) return
    processes.kill(record.pid, SIGKILL)
    await poll(() => !this.#isAlive(record), { clock, intervalMs: POLL_MS, timeoutMs: STOP_TIMEOUT_MS })
  }

  /** Lets the proxy read its files again. Returns false if no keeper runs. */
  reload(): boolean {
    return this.isRunning() && this.#options.processes.kill(this.#record?.pid ?? 0, SIGHUP)
  }

  /** Ends the proxy and resolves when it is gone. */
  async stop(): Promise<void> {
    const { processes, clock } = this.#options
    const record = this.#record
    this.#record = undefined
    if (record === undefined || !this.#isAlive(record)) return
    processes.kill(record.pid, SIGTERM)
    await poll(() => !this.#isAlive(record), { clock, intervalMs: POLL_MS, timeoutMs: STOP_TIMEOUT_MS })
  }

  #isAlive({ pid, startTicks }: SupervisorRecord): boolean {
    return this.#options.processes.startTicks(pid) === startTicks
  }
}
