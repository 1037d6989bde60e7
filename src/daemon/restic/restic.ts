import { readFileSync, readlinkSync } from 'node:fs'
import { mkdir, stat } from 'node:fs/promises'
import { hostname } from 'node:os'
import { Readable } from 'node:stream'
import { whyTooOld } from '../../../agent/kernel/host-programs.ts'
import type { KernelProcesses } from '../../../agent/kernel/kernel.ts'
import type { BackupSettings } from '../../api/swarm/volume/backup-settings.ts'
import { abortable } from '../../base/async/abort.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import { hasCode } from '../../base/errors.ts'
import { proxyUnlessPrivate, type Proxies } from '../../system/proxy-rules.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { TEXT as PREPARE_SCRIPT } from './prepare-stage.sh.js'
import {
  isPermanentFailure,
  resticError,
  resticFailedError,
  retriedOperation,
  unreachableError,
  VanishedLockError,
} from './restic-errors.ts'
import { readProcessUsage, watchForStall, type Usage } from './stall-watch.ts'

const LOCK_RETRY_MS = 3_000
export const LOCKED_ERROR_CODE = 'backup-repository-locked'
const SIGINT = 2
const SIGKILL = 9
/** Time for restic to remove its lock after SIGINT. */
const STOP_GRACE_MS = 3_000
const KILL_WAIT_MS = 10_000
/** The commands whose lock keeps all others out. */
const EXCLUSIVE_COMMANDS = ['check', 'forget', 'prune', 'tag']
const UNLOCK_MS = 10_000
const STARTS_MAX = 5
const OUTPUT_BYTES_MAX = 64 * 2 ** 20
const ERROR_LINES_MAX = 100
const LINE_LENGTH_MAX = 64 * 1024
/** Multiplies the stall timeout for repositories in a local folder: a healthy disk may take minutes to flush. */
const LOCAL_STALL_TIMEOUT_FACTOR = 10
/** What restic's commands do, for the error of a stall. */
const PHASES: Readonly<Record<string, string>> = {
  backup: 'the upload',
  restore: 'the download',
  dump: 'the download',
  snapshots: 'the listing',
  forget: 'the removal of old backups',
  prune: 'the removal of old backups',
}

interface ResticTimeouts {
  /** restic is stopped when one operation has failed for this long; it would go on for 1 to 15 minutes. */
  readonly retryMs: number
  /** restic is stopped when it has done nothing for this long; TCP would wait for 15 minutes or for ever. */
  readonly stallMs: number
  /** Longest wait for the lock of another restic. */
  readonly lockMs: number
  /** Replaces `retryMs` and `stallMs` in a restore, which may have taken hours and cannot be resumed. */
  readonly restoreMs?: number
}
export const RESTIC_TIMEOUTS: ResticTimeouts = { retryMs: 20_000, stallMs: 60_000, lockMs: 60_000, restoreMs: 600_000 }

export interface ResticDeps {
  readonly processes: Pick<KernelProcesses, 'run' | 'kill'>
  readonly clock: Clock
  readonly folders: ResticFolders
  readonly program: string
  readonly proxies?: Proxies
  readonly limits: ResticTimeouts
}

interface ResticRunOptions extends ResticWorkdirContents {
  /** Receives the lines of the standard output, which is not returned then. */
  readonly onLine?: (line: string) => void
  readonly onErrorLine?: (line: string) => void
  /** Accept restic's exit status 3, which means that some files could not be read. */
  readonly allowsIncomplete?: boolean
}

interface ResticResult {
  readonly code: number
  readonly stdout: Buffer
  /** The last lines. */
  readonly stderr: readonly string[]
}

/** Runs restic against one repository, and stops it early when it stalls or keeps retrying. */
export class Restic {
  /** The dependencies for running restic on this machine. The repository's server is in `settings`. */
  readonly host: ResticDeps
  readonly settings: BackupSettings
  #whyTooOld: Promise<string | undefined> | undefined

  constructor(host: ResticDeps, settings: BackupSettings) {
    this.host = host
    this.settings = settings
  }

  /** Runs one restic command. @throws ShoalError as resticError() */
  async run(args: readonly string[], signal: AbortSignal, options: ResticRunOptions = {}): Promise<ResticResult> {
    for (let starts = 1; ; starts++) {
      try {
        return await this.#runOnce(args, signal, options)
      } catch (error) {
        if (!(error instanceof VanishedLockError)) throw error
        if (args[0] !== 'unlock') await this.#removeDeadLocks()
        if (starts === STARTS_MAX) throw error
      }
    }
  }

  async #runOnce(args: readonly string[], signal: AbortSignal, options: ResticRunOptions): Promise<ResticResult> {
    const { processes, clock, folders, program } = this.host
    const { restoreMs } = this.host.limits
    const usesRestoreTimeout = args[0] === 'restore' && restoreMs !== undefined
    const limits = { ...this.host.limits, ...(usesRestoreTimeout && { retryMs: restoreMs, stallMs: restoreMs }) }
    const refusal = await (this.#whyTooOld ??= whyTooOld(processes, 'restic', program))
    if (refusal !== undefined) throw resticFailedError(refusal)
    for (const folder of [folders.stage, folders.cache]) await mkdir(folder, { recursive: true, mode: 0o700 })
    const { argv, env, input } = resticCommand(program, folders, this.settings, args, options)
    const proxy = await this.#proxy()
    signal.throwIfAborted()
    const watchdog = new ResticWatchdog({ ...this.host, limits }, this.settings, args[0] ?? '')
    const errors: string[] = []
    const output: Uint8Array[] = []
    const firstFailureMsByOperation = new Map<string, number>()
    let outputBytes = 0
    const onErrorLine = (line: string): void => {
      options.onErrorLine?.(line)
      if (errors.push(line) > ERROR_LINES_MAX) errors.shift()
      const operation = retriedOperation(line)
      if (operation === undefined) return
      if (firstFailureMsByOperation.size > ERROR_LINES_MAX) firstFailureMsByOperation.clear()
      const sinceMs = firstFailureMsByOperation.get(operation) ?? clock.monotonicMs()
      firstFailureMsByOperation.set(operation, sinceMs)
      if (isPermanentFailure(line, args[0] ?? '') || clock.monotonicMs() - sinceMs >= limits.retryMs)
        watchdog.stop(resticError([line], this.settings))
    }
    const keepOutput = (chunk: Uint8Array): void => {
      outputBytes += chunk.length
      if (outputBytes <= OUTPUT_BYTES_MAX) output.push(chunk)
      else watchdog.stop(resticFailedError(`restic ${args[0]} printed more than ${OUTPUT_BYTES_MAX / 2 ** 20} MiB`))
    }
    const onAbort = (): void => watchdog.stop(signal.reason as Error)
    signal.addEventListener('abort', onAbort)
    try {
      const onStdout = options.onLine === undefined ? keepOutput : splitLines(options.onLine)
      const onStderr = splitLines(onErrorLine)
      const running = processes.run(argv, {
        env: { ...proxy, ...env },
        input: Readable.from([input]),
        onSpawn: pid => watchdog.start(pid),
        onStdout: chunk => onStdout(watchdog.notePrinted(chunk)),
        onStderr: chunk => onStderr(watchdog.notePrinted(chunk)),
      })
      const { code } = await abortable(running, watchdog.abandoned)
      watchdog.end()
      onStderr(Buffer.from('\n'))
      if (signal.aborted && EXCLUSIVE_COMMANDS.includes(args[0] ?? '')) await this.#removeDeadLocks()
      if (watchdog.reason !== undefined) throw watchdog.reason
      if (code !== 0 && !(code === 3 && options.allowsIncomplete === true)) throw resticError(errors, this.settings)
      return { code, stdout: Buffer.concat(output), stderr: errors }
    } finally {
      signal.removeEventListener('abort', onAbort)
      watchdog.end()
    }
  }

  /**
   * restic leaves its lock behind if it is stopped just after writing it. Only this host can tell that the process is
   * dead, so the backups of all others would fail for 30 minutes.
   */
  async #removeDeadLocks(): Promise<void> {
    const limit = new AbortController()
    const timer = this.host.clock.after(UNLOCK_MS, () => limit.abort(new Error('restic unlock took too long')))
    // The caller gets the reason for the interruption, whatever happens here.
    await Promise.allSettled([this.run(['unlock', '-q'], limit.signal)])
    timer.cancel()
  }

  /** The daemon's proxy for an S3 server. One in the repository's settings takes precedence. */
  async #proxy(): Promise<Readonly<Record<string, string>>> {
    const address = this.settings.repository.replace(/^s3:(?:\/\/)?/, '')
    const url = address.includes('://') ? address : `https://${address}`
    if (this.settings.place.kind !== 's3' || !URL.canParse(url)) return {}
    const proxy = await proxyUnlessPrivate(new URL(url), this.host.proxies ?? {})
    return proxy === undefined ? {} : { HTTP_PROXY: proxy, HTTPS_PROXY: proxy }
  }
}

/** Repeats `work` while the repository is locked. `restic unlock` removes only the locks of dead processes. */
export async function retryWhileLocked<T>(
  restic: Restic,
  work: (attempt: number) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const { clock, limits } = restic.host
  const endMs = clock.monotonicMs() + limits.lockMs
  for (let attempt = 0; ; attempt++) {
    try {
      return await work(attempt)
    } catch (error) {
      if (!hasCode(error, LOCKED_ERROR_CODE) || (attempt > 0 && clock.monotonicMs() >= endMs)) throw error
    }
    if (attempt > 0) await clock.sleep(LOCK_RETRY_MS, signal)
    // A key that may not delete fails here. The next attempt shows whether a lock is still in the way.
    await restic.run(['unlock', '-q'], signal).catch(() => signal.throwIfAborted())
  }
}

/**
 * Runs `restic restore` with a shared lock, which keeps a prune from deleting the packs that it reads. Falls back to no
 * lock if it cannot take one: a read-only key, a full repository or a lost host's lock must not block a recovery.
 */
export async function restoreSnapshot(
  restic: Restic,
  args: readonly string[],
  volumes: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<void> {
  const run = (stop: AbortSignal, ...more: string[]): Promise<unknown> =>
    restic.run(['restore', '-q', '--target', '.', ...more, ...args], stop, { volumes, isWritable: true })
  // The trial runs beside the restore, since each start of restic takes half a second to derive its key.
  const refused = new AbortController()
  const stop = AbortSignal.any([signal, refused.signal])
  const [locked] = await Promise.allSettled([
    retryWhileLocked(restic, () => run(stop), stop),
    readsOnlyWithoutLock(restic, signal).then(isRefused => isRefused && refused.abort(new Error('no lock'))),
  ])
  if (locked.status === 'fulfilled') return
  if (!refused.signal.aborted && !hasCode(locked.reason, LOCKED_ERROR_CODE)) throw locked.reason
  await run(signal, '--no-lock')
}

/**
 * Tries the same read with and without a lock, since each server refuses a write in its own words. It first waits for
 * the lock of another restic, which restic looks for before it writes its own.
 */
async function readsOnlyWithoutLock(restic: Restic, signal: AbortSignal): Promise<boolean> {
  const succeeds = (read: Promise<unknown>): Promise<boolean> =>
    read.then(
      () => true,
      () => (signal.throwIfAborted(), false),
    )
  const read = (...more: string[]): Promise<unknown> => restic.run(['cat', 'config', ...more], signal)
  return !(await succeeds(retryWhileLocked(restic, () => read(), signal))) && succeeds(read('--no-lock'))
}

/** Whether the repository is a folder on the file system of this host's data, and so would be lost with it. */
export async function isOnSameDisk({ settings, host }: Restic): Promise<boolean> {
  if (settings.place.kind !== 'folder') return false
  return (await stat(settings.repository.replace(/^local:/, ''))).dev === (await stat(host.folders.cache)).dev
}

/** Stops a restic process on request, or when it has stalled. */
class ResticWatchdog {
  reason: Error | undefined
  readonly #deps: ResticDeps
  readonly #settings: BackupSettings
  readonly #command: string
  readonly #abandon = new AbortController()
  #pid: number | undefined
  #printedBytes = 0
  #watch: Disposable | undefined
  #timer: Timer | undefined

  constructor(host: ResticDeps, settings: BackupSettings, command: string) {
    this.#deps = host
    this.#settings = settings
    this.#command = command
  }

  /** Aborts if the process outlives SIGKILL, as it does on a disk that hangs. */
  get abandoned(): AbortSignal {
    return this.#abandon.signal
  }

  start(pid: number): void {
    this.#pid = pid
    const { clock, limits } = this.#deps
    const stallMs = limits.stallMs * (this.#settings.place.kind === 'folder' ? LOCAL_STALL_TIMEOUT_FACTOR : 1)
    const measure = (): Usage | undefined => {
      const usage = readProcessUsage(pid)
      return usage && { ...usage, bytes: usage.bytes - this.#printedBytes }
    }
    const phase = PHASES[this.#command] ?? `restic ${this.#command}`
    this.#watch = watchForStall(clock, stallMs, measure, idleMs =>
      this.stop(unreachableError(this.#settings, `${phase} has made no progress for ${Math.round(idleMs / 1000)} s`)),
    )
  }

  /** Keeps restic's own messages from counting as progress. */
  notePrinted(chunk: Uint8Array): Uint8Array {
    this.#printedBytes += chunk.length
    return chunk
  }

  stop(reason: Error): void {
    const pid = this.#pid
    if (this.reason !== undefined || pid === undefined) return
    const { clock, processes } = this.#deps
    this.reason = reason
    this.end()
    processes.kill(pid, SIGINT)
    this.#timer = clock.after(STOP_GRACE_MS, () => {
      processes.kill(pid, SIGKILL)
      this.#timer = clock.after(KILL_WAIT_MS, () => this.#abandon.abort(reason))
    })
  }

  end(): void {
    this.#watch?.[Symbol.dispose]()
    this.#timer?.cancel()
  }
}

function splitLines(onLine: (line: string) => void): (chunk: Uint8Array) => void {
  const decoder = new TextDecoder()
  let rest = ''
  return chunk => {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n')
    rest = (lines.pop() ?? '').slice(0, LINE_LENGTH_MAX)
    for (const line of lines) onLine(line.replace(/^(?:\r|.\[2K)+|\r$/g, ''))
  }
}

/** Name of the list of sparse files at the root of a backup: their paths, each ended by a zero byte. */
export const SPARSE_LIST_FILE_NAME = '.sparse-files'

interface ResticFolders {
  /** An empty folder; restic runs in a tmpfs that is mounted there. */
  readonly stage: string
  readonly cache: string
}

interface ResticWorkdirContents {
  /**
   * Host folders to mount in restic's working directory, by the name under which they appear. Mounts give stable paths,
   * let one snapshot hold several volumes, and keep each folder's owner and mode, which restic omits for the root.
   */
  readonly volumes?: ReadonlyMap<string, string>
  /** Folders that cover others within the volumes, outer ones first: real paths, by the path that each one covers. */
  readonly layers?: ReadonlyMap<string, string> | undefined
  readonly isWritable?: boolean
  readonly sparseList?: Uint8Array
}

interface ResticCommand {
  readonly argv: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly input: Uint8Array
}

/** SSH options for SFTP. They ignore the node's own SSH configuration, and drop a dead connection after 20 s. */
const SSH_OPTIONS = [
  'BatchMode=yes',
  'IdentitiesOnly=yes',
  'IdentityAgent=none',
  'IdentityFile=.settings/key',
  'StrictHostKeyChecking=yes',
  'UserKnownHostsFile=.settings/known_hosts',
  'GlobalKnownHostsFile=/dev/null',
  'UpdateHostKeys=no',
  'ConnectTimeout=20',
  'ServerAliveInterval=5',
  'ServerAliveCountMax=4',
]

/**
 * Builds the command that runs restic in namespaces of its own. Each wrapper execs the next, so the pid ends up being
 * restic's. The process is killed when the daemon dies.
 */
function resticCommand(
  program: string,
  folders: ResticFolders,
  settings: BackupSettings,
  args: readonly string[],
  workdirContents: ResticWorkdirContents,
): ResticCommand {
  const files = {
    password: settings.passphrase,
    key: settings.sshKey,
    known_hosts: settings.knownHosts,
    ca: settings.caCertificate,
    // Capture ssh's stderr directly: restic may exit before forwarding the last line, which names the cause.
    // The prefix tells a server's banner from a warning of restic.
    ssh: 'mkfifo .settings/$$; sed "s/^/ssh says: /" <.settings/$$ >&3 2>&3 & exec ssh "$@" 2>.settings/$$',
  }
  const lines = Object.entries(files).map(([name, text]) => `${name} ${Buffer.from(`${text}\n`).toString('base64')}\n`)
  return {
    argv: [
      ...['setpriv', '--pdeathsig', 'KILL', 'unshare', '--mount', '--uts', '--propagation', 'slave'],
      ...[
        'sh',
        '-c',
        PREPARE_SCRIPT,
        'sh',
        folders.stage,
        lockHostname(),
        workdirContents.isWritable === true ? 'rw' : 'ro',
        SPARSE_LIST_FILE_NAME,
      ],
      ...[...(workdirContents.volumes ?? []), ...(workdirContents.layers ?? [])].flat(),
      ...['--', program, '--cleanup-cache', ...connectionOptions(settings), ...args],
    ],
    env: {
      ...settings.environment,
      RESTIC_REPOSITORY: settings.repository,
      RESTIC_PASSWORD_FILE: '.settings/password',
      RESTIC_CACHE_DIR: folders.cache,
      RESTIC_PROGRESS_FPS: '1',
      TMPDIR: folders.cache,
      TZ: 'UTC',
    },
    input: Buffer.concat([Buffer.from(`${lines.join('')}\n`), workdirContents.sparseList ?? Buffer.alloc(0)]),
  }
}

/**
 * The host name in restic's locks. restic takes a lock for dead if it has this name, and its process does not exist
 * here. So the name stands for one set of process ids, which neither a host of the same name nor a clone shares.
 */
function lockHostname(): string {
  const processIds = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8') + readlinkSync('/proc/self/ns/pid')
  return `${hostname().slice(0, 50)}-${sha256Hex(processIds).slice(0, 12)}`
}

function connectionOptions({ place, caCertificate }: BackupSettings): readonly string[] {
  if (place.kind !== 'sftp') return caCertificate === '' ? [] : ['--cacert', '.settings/ca']
  const { user, host, port } = place.server
  const options = SSH_OPTIONS.map(option => `-o ${option}`).join(' ')
  return ['-o', `sftp.command=sh .settings/ssh -F /dev/null ${options} -l ${user} -p ${port} -s ${host} sftp`]
}
