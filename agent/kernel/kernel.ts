import type { Duplex } from 'node:stream'
import type { IdMapping } from './id-mapping.ts'

/** Linux operations for containers. Real: linux/linux-kernel.ts (koffi), twin: fake-kernel.ts. */
export interface Kernel {
  readonly mounts: KernelMounts
  readonly processes: KernelProcesses
  readonly cgroups: KernelCgroups
  readonly host: KernelHost
}

export interface OverlayMount {
  /** Topmost first. */
  readonly lower: readonly string[]
  readonly upper: string
  readonly work: string
  readonly target: string
  /** Never flushes, which its unmount would do for the whole file system. It cannot be mounted a second time. */
  readonly isVolatile?: boolean
}

export interface KernelMounts {
  /** @throws `mount-failed` with the errno's name in the message */
  overlay(mount: OverlayMount): void
  /** @throws `mount-failed` */
  bind(source: string, target: string): void
  /** Gives a mount and those below it shared propagation. @throws `mount-failed` */
  share(target: string): void
  /**
   * Bind-mounts `source`, without its submounts, at `target` with mapped owners: id 0 on disk appears as the host id of
   * the namespace's root, and new files of that user are stored with id 0.
   * @throws `mount-failed` if the kernel or the file system does not support it (mount_setattr(2), MOUNT_ATTR_IDMAP)
   */
  bindMapped(source: string, target: string, ids: IdMapping): Promise<void>
  /**
   * mount(2) for other file system types; `options` as for mount -o. Runs on another thread.
   * @param timeoutMs for file systems with a server: runs in a process, which ends after this time
   * @throws `mount-failed` in Docker's words, without passwords; its cause's `code` is the errno's name, or TIMEOUT
   */
  mount(source: string, target: string, type: string, options: string, timeoutMs?: number): Promise<void>
  /**
   * Detaches a mount; idempotent. Runs on another thread, because an overlay is synced first.
   * @param timeoutMs as for mount()
   * @throws `unmount-failed`
   */
  unmount(target: string, timeoutMs?: number): Promise<void>
  /** Checks in a process that the server of a mounted file system answers. @throws as mount() */
  probe(target: string, timeoutMs: number): Promise<void>
  /**
   * statfs(2). Runs on another thread.
   * @param timeoutMs as for mount()
   */
  measure(path: string, timeoutMs?: number): Promise<DiskFigures>
  /** All mounts, in the kernel's order. */
  list(): readonly HostMount[]
  /** The target of a symbolic link; undefined for other files, and for a missing one. */
  readLink(path: string): string | undefined
  /** Whether any file system is mounted whose calls wait for a server: NFS, SMB, FUSE and the like. */
  hasServers(): boolean
  /** Propagation of the mount that holds `path`; undefined if the path does not exist. */
  propagation(path: string): MountPropagation | undefined
  /** Active flags among ro, nosuid, nodev and noexec of the mount that holds `path`; empty if it does not exist. */
  restrictions(path: string): readonly MountRestriction[]
  /** Mount points at or below `prefix`, deepest first. */
  under(prefix: string): readonly string[]
  /**
   * syncfs(2): makes all writes to the file system of `path` durable. Runs on another thread.
   * @throws `sync-failed` if some data could not be written
   */
  sync(path: string): Promise<void>
  /**
   * Extended attribute of a file; undefined if it does not exist. Follows links, so that paths below /proc/self/fd
   * work.
   */
  attribute(path: string, name: string): Buffer | undefined
  /** All extended attributes of a file, in order of names. Follows no link at the path's end. */
  attributes(path: string | Buffer): ReadonlyMap<string, Buffer>
  /** @throws `attribute-failed` */
  setAttribute(path: string, name: string, value: Buffer): void
  /** mknod(2); `mode` with the type's bits. @throws `mknod-failed` */
  makeNode(path: string, mode: number, device: { readonly major: number; readonly minor: number }): void
}

export type MountRestriction = 'ro' | 'nosuid' | 'nodev' | 'noexec'

export interface HostMount {
  readonly mountPoint: string
  /** "MAJOR:MINOR", the same for all mounts of one file system. */
  readonly device: string
  readonly type: string
  readonly isReadOnly: boolean
  /** Whether its calls wait for a server. */
  readonly hasServer: boolean
}

/** The figures of statfs(2). */
export interface DiskFigures {
  readonly bsize: number
  readonly blocks: number
  readonly bfree: number
  readonly bavail: number
  readonly files: number
  readonly ffree: number
}

export interface MountPropagation {
  readonly mountPoint: string
  readonly isShared: boolean
  readonly isSlave: boolean
}

export interface SpawnedMonitor {
  readonly pid: number
  /** Connection to the monitor's descriptor 3. It ends with the monitor. */
  readonly control: Duplex
  /** Connection to its descriptor 4, if requested. */
  readonly client?: Duplex
}

export interface DatagramSender {
  /**
   * Returns false if the reader's buffer is full: retry later.
   * @throws `log-send-failed` (unavailable) if the reader is gone or the message is too long
   */
  send(bytes: Uint8Array): boolean
  close(): void
}

export interface HeldPath {
  readonly path: string
  close(): void
}

export interface RunResult {
  readonly code: number
  readonly stdout: Buffer
  readonly stderr: Buffer
}

export interface RunOptions {
  readonly input?: AsyncIterable<Uint8Array>
  readonly signal?: AbortSignal
  readonly cwd?: string
  /** A descriptor of this process that the tool gets as its number 3. */
  readonly fd?: number
  /** Receives the tool's output as it is printed; `stdout` of the result is then empty. */
  readonly onStdout?: (chunk: Uint8Array) => void
  /** The same for `stderr`. */
  readonly onStderr?: (chunk: Uint8Array) => void
  /** Variables beside PATH. */
  readonly env?: Readonly<Record<string, string>>
  readonly onSpawn?: (pid: number) => void
}

/** A file in anonymous memory. It ends with its last descriptor. */
export interface MemoryFile extends Disposable {
  readonly fd: number
  /** Where other processes of root open it, until disposal. */
  readonly path: string
}

export interface KernelProcesses {
  /** Path of the file that a program of this name is run from; undefined if there is none. */
  findProgram(name: string): string | undefined
  /**
   * Copies a program into sealed memory.
   * @param name path, or a name to look up in PATH
   * @returns a path that can be executed while this process lives
   * @throws `spawn-failed` if the program does not exist
   */
  sealProgram(name: string): string
  /** @throws `spawn-failed` */
  memoryFile(name: string, text: string): MemoryFile
  /** The text of the memory file of this name that a process's parent holds; undefined without one. */
  readParentsMemoryFile(pid: number, name: string): string | undefined
  /**
   * Starts a process in its own session, which outlives this process. Its descriptor 3 is connected to `control`, and
   * stderr goes to a file.
   * @throws `spawn-failed`
   */
  spawnMonitor(
    argv: readonly string[],
    options: {
      readonly stderrPath: string
      /** Also pass a client's connection, as descriptor 4. */
      readonly withClient?: boolean
      /** Program to execute, if it differs from the first argument. */
      readonly program?: string | undefined
      /** Descriptors of this process that the new one holds open without using them. */
      readonly keeps?: readonly number[] | undefined
    },
  ): SpawnedMonitor
  /**
   * Lets a process run soon after it is woken, in short turns, with the same share of the processor: Linux 6.12 and
   * later; earlier ones ignore it. Not for threads and children that it starts later.
   */
  preferShortTurns(pid: number): void
  /**
   * Gives the leader of a session a larger share of a busy processor, unless its nice value was set already. Does
   * nothing where that is not permitted.
   */
  raisePriority(pid: number): void
  /** Runs a tool and waits for its exit. For rare use only: forking a large process is slow. */
  run(argv: readonly string[], options?: RunOptions): Promise<RunResult>
  /** Pipes `input` through a tool and yields its standard output. Fails with `tool-failed` if the tool does. */
  filter(argv: readonly string[], input?: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>
  /** Connects to a Unix stream socket. @throws `connect-failed` */
  connect(path: string): Promise<Duplex>
  /**
   * Sends bytes with a copy of a descriptor of this process on a Unix stream socket. Returns false if earlier bytes are
   * still on their way, or the peer takes none now.
   */
  sendDescriptor(connection: Duplex, bytes: Uint8Array, fd: number): boolean
  /** Copies descriptors of another process, which the caller then owns. All or none; Linux before 5.6 gives none. */
  takeDescriptors(pid: number, fds: readonly number[]): readonly number[] | undefined
  /** Connects to a Unix datagram socket, which Node does not support; undefined if there is no listener. */
  connectDatagram(path: string): DatagramSender | undefined
  /**
   * Path of the user namespace that owns a network namespace, valid while held; undefined if it is this process's own.
   */
  userNamespaceOf(netnsPath: string): HeldPath | undefined
  /** Signal 0 only checks for existence. Returns false if the process does not exist. */
  kill(pid: number, signal: number): boolean
  /** Start time of a process in clock ticks since boot. Together with the pid it identifies the process uniquely. */
  startTicks(pid: number): number | undefined
}

export type CgroupController = 'memory' | 'cpu' | 'cpuacct' | 'pids' | 'blkio' | 'freezer' | 'cpuset' | 'devices'

/** `cgroup` is an absolute cgroup path such as /shoal/<id>. */
export interface KernelCgroups {
  readonly version: 1 | 2
  /** The second cgroup hierarchy of a hybrid machine. crun refuses such machines, so it is hidden from the runtime. */
  readonly hybridMount: string | undefined
  has(controller: CgroupController): boolean
  /** False with I/O schedulers that do not support weights. */
  readonly hasBlockWeight: boolean
  /** The kernel accounts swap, so that it can be limited. */
  readonly hasSwapLimit: boolean
  filePath(cgroup: string, controller: CgroupController, file: string): string
  /** Undefined if the cgroup or the file does not exist. */
  read(cgroup: string, controller: CgroupController, file: string): string | undefined
  /** @throws `cgroup-write-failed` */
  write(cgroup: string, controller: CgroupController, file: string, text: string): void
  /** As write(), on another thread: for a lower memory limit the kernel first frees memory. */
  writeSlowly(cgroup: string, controller: CgroupController, file: string, text: string): Promise<void>
  /** Creates a cgroup and its parents with these controllers. One that exists is fine. */
  create(cgroup: string, controllers: readonly CgroupController[]): void
  /** How many processes the kernel has killed for memory since it started, in any cgroup. */
  memoryKills(): number
  /** Processes in the cgroup and its descendants, which a container may create. */
  pids(cgroup: string): readonly number[]
  /**
   * Lets the next process enter a cgroup without a wait: the first of several moves waits for an RCU grace period, some
   * ten milliseconds. Runs on another thread.
   */
  prepareMove(): Promise<void>
  /**
   * Removes the cgroup from all hierarchies. Returns false if it still has processes. Runs on another thread, because
   * the kernel takes milliseconds for each.
   */
  remove(cgroup: string): Promise<boolean>
}

export interface KernelHost {
  /** Capabilities in this machine's bounding set, as CAP_… names. */
  capabilities(): ReadonlySet<string>
  readonly hasSeccomp: boolean
  /** Whether AppArmor is enabled. */
  readonly hasAppArmor: boolean
  /** Names of loaded profiles; empty if the kernel does not list them. */
  appArmorProfiles(): ReadonlySet<string>
  /** Hard limit of open files for each process; containers cannot exceed it. */
  readonly openFilesMax: number
  readonly cpuCount: number
  readonly memoryBytes: number
  /** Memory that programs can get now without swapping. */
  availableMemoryBytes(): number
  /** Limit on processes and threads of the whole machine. */
  readonly tasksMax: number
  /** Kernel release, such as "6.1.0". */
  readonly release: string
  readonly clockTicksPerSecond: number
  /**
   * Total processor time of the machine in nanoseconds (user, nice, system, idle, …), as Docker counts
   * system_cpu_usage.
   */
  systemCpuNanos(): number
}
