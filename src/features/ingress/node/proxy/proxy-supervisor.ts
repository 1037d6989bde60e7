import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import { poll } from '../../../../base/async/poll.ts'
import type { Clock } from '../../../../base/clock.ts'
import type { IngressFiles } from './ingress-files.ts'

const PORTS = [80, 443]
const SIGHUP = 1
const SIGKILL = 9
const SIGTERM = 15
const POLL_MS = 10
/** How long to wait for the supervisor to exit; longer than it waits for HAProxy (agent/monitor/listen.c). */
const STOP_TIMEOUT_MS = 6_000
const RECORD_FILE = 'keeper.json'
const PROXY_PID_FILE = 'haproxy.pid'

/** Identifies the running supervisor. Saved to a file, so that a restarted daemon finds the process. */
interface SupervisorRecord {
  readonly netns: string
  readonly pid: number
  readonly startTicks: number
  /** The supervisor collects the access log. Shoal 0.2.0 to 0.4.0 replace one without this. */
  readonly collectsLog?: true
  /** Whether it counts requests; absent if a version before 0.5.0 started it. */
  readonly countsRequests?: true
}

interface ProxySupervisorOptions {
  readonly processes: Pick<KernelProcesses, 'spawnMonitor' | 'kill' | 'startTicks'>
  readonly files: IngressFiles
  readonly monitorPath: string
  readonly clock: Clock
}

/**
 * Controls the supervisor process (agent/monitor/listen.c), which holds the listening sockets and runs HAProxy. That
 * process outlives the daemon.
 */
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

  /**
   * Starts the supervisor.
   * @param hasProxy an orphaned HAProxy is still running, which the new supervisor adopts
   */
  async start(netns: string, hasProxy: boolean): Promise<void> {
    const { processes, files, monitorPath } = this.#options
    const [config, pidFile] = [files.path('haproxy.cfg'), files.path(PROXY_PID_FILE)]
    const adopted = hasProxy ? ['--adopt', String(files.read(PROXY_PID_FILE))] : []
    // Without -dMglobal, large buffers go back to the kernel and are faulted in again, costing a tenth of the CPU time.
    const program = ['haproxy', '-W', '-db', '-dMglobal', '-p', pidFile, '-f', config]
    const { pid, control } = processes.spawnMonitor(
      [monitorPath, '--listen', netns, ...PORTS.map(String), ...adopted, '--log', files.folder, '--', ...program],
      { stderrPath: files.path('haproxy.log') },
    )
    // The supervisor sends one byte once it handles signals. The connection closes if it exits.
    const started = new Promise(resolve => control.on('error', resolve).once('data', resolve).once('close', resolve))
    this.#record = { netns, pid, startTicks: processes.startTicks(pid) ?? 0, collectsLog: true, countsRequests: true }
    await files.write({ [RECORD_FILE]: JSON.stringify(this.#record) })
    await started
  }

  /** Kills a supervisor from an earlier Shoal version. HAProxy keeps serving, and the next `start` adopts it. */
  async killOutdated(): Promise<void> {
    const { processes, clock } = this.#options
    const record = this.#record
    if (record === undefined || record.countsRequests === true || !this.#isAlive(record)) return
    processes.kill(record.pid, SIGKILL)
    await poll(() => !this.#isAlive(record), { clock, intervalMs: POLL_MS, timeoutMs: STOP_TIMEOUT_MS })
  }

  /** Makes HAProxy reload its configuration. Returns false if the supervisor is not running. */
  reload(): boolean {
    return this.isRunning() && this.#options.processes.kill(this.#record?.pid ?? 0, SIGHUP)
  }

  /** Stops the supervisor and HAProxy, and waits for the exit. */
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
