import { writeFileSync } from 'node:fs'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { howToInstall } from '../../../../../agent/kernel/host-programs.ts'
import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import type { Clock, Timer } from '../../../../base/clock.ts'
import { streamOf } from '../../../../base/rpc.ts'
import { transferFailedError } from './source.ts'

const RSYNC_MODULE = 'volume'
const RSYNC_USER = 'shoal'
/** rsync options for an exact copy: numeric owners, hard links, ACLs, extended attributes and nanosecond times. */
const PRESERVE_OPTIONS = ['--archive', '--hard-links', '--acls', '--xattrs', '--numeric-ids', '--modify-window=-1']
/**
 * SELinux labels belong to the host, whose kernel refuses to remove them. Any such filter replaces rsync's default one,
 * which is for `system.*`.
 */
const XATTR_FILTERS = ['--filter=-x security.selinux', '--filter=-x system.*']
/** Exit codes for "some files were not transferred" and "some files vanished". */
const PARTIAL_TRANSFER_EXIT_CODES = [23, 24]
/** Matches rsync's messages about files that a running service changed during the pass. The next pass copies them. */
const FILE_CHANGED_MESSAGE =
  /vanished|No such file or dir|No data available|failed verification|a directory|skipping file deletion|get_acl: /
const ERROR_SUMMARY_LINE = /^rsync (?:error|warning): /

/** @throws ShoalError `volume-transfer-failed` if rsync is not installed */
export async function requireRsync(processes: Pick<KernelProcesses, 'run'>, hostname: string): Promise<void> {
  await processes.run(['rsync', '--version']).catch((cause: unknown) => {
    throw transferFailedError(`node ${hostname} has no rsync: ${howToInstall('rsync')}`, cause)
  })
}

/**
 * Starts an rsync daemon for one connection, as over a remote shell. It can only read, and only below its chroot, so a
 * container that swaps a folder for a symbolic link gets no file of the host into its volume.
 */
export function serveRsync(
  processes: Pick<KernelProcesses, 'spawnMonitor'>,
  { folder, password, configFolder, name }: Readonly<Record<'folder' | 'password' | 'configFolder' | 'name', string>>,
): Duplex {
  const [config, secrets] = [join(configFolder, `${name}.conf`), join(configFolder, `${name}.secret`)]
  writeFileSync(secrets, `${RSYNC_USER}:${password.replace(/\W/g, '')}\n`, { mode: 0o600 })
  const settings = [
    ...['log file = /dev/null', 'reverse lookup = no', `[${RSYNC_MODULE}]`, `path = ${folder}`, 'read only = yes'],
    ...['use chroot = yes', 'uid = 0', 'gid = 0', 'numeric ids = yes', 'munge symlinks = no'],
    ...[`auth users = ${RSYNC_USER}`, `secrets file = ${secrets}`],
  ]
  writeFileSync(config, `${settings.join('\n')}\n`, { mode: 0o600 })
  // Without --server, rsync 3.5 does not accept a Unix socket as its connection, and listens on port 873 instead.
  const argv = ['/bin/sh', '-c', 'exec rsync --server --daemon --config="$0" . <&3 >&3 3>&-', config]
  return processes.spawnMonitor(argv, { stderrPath: '/dev/null' }).control.on('error', () => undefined)
}

interface PullOptions {
  readonly connection: Duplex
  readonly clock: Clock
  readonly password: string
  readonly options: readonly string[]
  readonly into: string
  /** The source's files may change meanwhile. */
  readonly isLive: boolean
  readonly onBytes: (count: number) => void
}

/**
 * Runs rsync against the daemon behind the connection, which it ends. rsync reaches it by a port on the loopback
 * interface; the password keeps other users of the host from taking its place.
 * @throws ShoalError `volume-transfer-failed`
 */
export async function pullWithRsync(
  processes: Pick<KernelProcesses, 'run'>,
  { connection, clock, password, options, into, isLive, onBytes }: PullOptions,
  signal: AbortSignal,
): Promise<void> {
  let client: Socket | undefined
  const server = createServer({ noDelay: true }, socket => {
    server.close()
    if (client !== undefined) return void socket.destroy()
    client = socket
    pipeBothWays(socket, connection, clock)
    connection.on('data', (chunk: Buffer) => onBytes(chunk.length))
  })
  try {
    await new Promise<void>((resolve, reject) => server.once('error', reject).listen(0, '127.0.0.1', resolve))
    const url = `rsync://${RSYNC_USER}@127.0.0.1:${(server.address() as AddressInfo).port}/${RSYNC_MODULE}/`
    const argv = ['rsync', ...PRESERVE_OPTIONS, ...XATTR_FILTERS, ...options, '--password-file=-', url, `${into}/`]
    const { code, stderr } = await processes.run(argv, { signal, input: streamOf(Buffer.from(`${password}\n`)) })
    const lines = stderr
      .toString()
      .split('\n')
      .filter(line => line !== '')
    const errors = lines.filter(line => !ERROR_SUMMARY_LINE.test(line) && !(isLive && FILE_CHANGED_MESSAGE.test(line)))
    if (code === 0 || (isLive && PARTIAL_TRANSFER_EXIT_CODES.includes(code) && errors.length === 0)) return
    throw transferFailedError(explainRsyncError([...errors, ...lines], code))
  } finally {
    server.close()
    client?.destroy()
    connection.destroy()
  }
}

function explainRsyncError(lines: readonly string[], code: number): string {
  const all = lines.join('\n')
  if (/No space left on device|Disk quota exceeded/.test(all)) return 'the disk is full'
  if (/connection unexpectedly closed|Connection reset|Broken pipe|did not see server greeting/.test(all))
    return 'the connection between the nodes broke'
  return lines[0] ?? `rsync ended with ${code}`
}

/**
 * Size of batched writes. TLS yields 16 KiB at a time, and a system call for each would cost more than the encryption.
 */
const BATCH_BYTES = 256 * 1024
const BATCH_MS = 1
const BUFFER_BYTES_MAX = 4 * BATCH_BYTES

/** Pipes two connections into each other. When one closes, the other is flushed and ended. */
export function pipeBothWays(a: Duplex, b: Duplex, clock: Clock): void {
  pipeBatched(a, b, clock)
  pipeBatched(b, a, clock)
}

function pipeBatched(from: Duplex, to: Duplex, clock: Clock): void {
  let batch: { bytes: number; readonly timer: Timer } | undefined
  const flush = (): void => {
    batch?.timer.cancel()
    batch = undefined
    to.uncork()
  }
  const end = (): void => {
    flush()
    to.end().resume()
  }
  if (from.destroyed) return void to.destroy()
  to.on('drain', () => from.resume())
  from
    .on('error', () => to.destroy())
    .once('end', end)
    .once('close', end)
  from.on('data', (chunk: Buffer) => {
    if (!to.writable) return
    if (batch === undefined) to.cork()
    batch ??= { bytes: 0, timer: clock.after(BATCH_MS, flush) }
    batch.bytes += chunk.length
    to.write(chunk)
    if (batch.bytes >= BATCH_BYTES) flush()
    if (to.writableLength > BUFFER_BYTES_MAX) from.pause()
  })
  from.resume()
}
