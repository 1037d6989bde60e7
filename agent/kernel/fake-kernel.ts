import { readFileSync, writeFileSync } from 'node:fs'
import type { Duplex } from 'node:stream'
import { ShoalError } from '../../src/base/errors.ts'
import { PROGRAMS } from '../../src/base/host-needs.ts'
import { sha256Hex } from '../../src/system/sha256.ts'
import { CAPABILITIES } from './capabilities.ts'
import { FakeMonitor } from './fake-monitor.ts'
import type {
  DiskFigures,
  CgroupController,
  Kernel,
  KernelCgroups,
  KernelHost,
  KernelMounts,
  KernelProcesses,
  MemoryFile,
  OverlayMount,
  RunOptions,
  RunResult,
  SpawnedMonitor,
} from './kernel.ts'
import { MONITOR_PROTOCOL } from './monitor-protocol.ts'

const SIGKILL = 9
const CGROUP_ROOT = '/fake/cgroup'

export interface FakeKernelOptions {
  /** Handles a signal to a process; default: only SIGKILL ends it. */
  readonly onSignal?: (monitor: FakeMonitor, signal: number) => void
  /** The runtime's exit status for a start that fails. */
  readonly failStart?: (argv: readonly string[]) => number | undefined
}

/** A model of Linux for tests without privileges: records mounts and cgroups, and models container monitors. */
export class FakeKernel implements Kernel {
  readonly mounts = new FakeMounts()
  readonly cgroups = new FakeCgroups()
  readonly processes: FakeProcesses
  readonly host: KernelHost = {
    capabilities: () => new Set(CAPABILITIES),
    hasSeccomp: true,
    hasAppArmor: false,
    appArmorProfiles: () => new Set(),
    openFilesMax: 524_288,
    cpuCount: 4,
    memoryBytes: 8 * 2 ** 30,
    availableMemoryBytes: () => 6 * 2 ** 30,
    tasksMax: 32_768,
    release: '6.1.0',
    clockTicksPerSecond: 100,
    systemCpuNanos: () => 0,
  }

  constructor(options: FakeKernelOptions = {}) {
    this.processes = new FakeProcesses(options)
  }
}

export class FakeMounts implements KernelMounts {
  /** Mount point -> mounted source. */
  readonly table = new Map<string, string>()

  overlay(mount: OverlayMount): void {
    this.#add(mount.target, `overlay:${mount.lower.join(':')}`)
  }
  bind(source: string, target: string): void {
    this.#add(target, `bind:${source}`)
  }
  async bindMapped(source: string, target: string): Promise<void> {
    this.#add(target, `mapped:${source}`)
  }
  async mount(source: string, target: string, type: string, options: string): Promise<void> {
    this.#add(target, `${type}:${source}:${options}`)
  }
  async probe(_target: string): Promise<void> {}
  async measure(): Promise<DiskFigures> {
    return { bsize: 0, blocks: 0, bfree: 0, bavail: 0, files: 0, ffree: 0 }
  }
  list(): readonly [] {
    return []
  }
  readLink(): undefined {
    return undefined
  }
  hasServers(): boolean {
    return false
  }
  restrictions(): readonly [] {
    return []
  }
  async unmount(target: string): Promise<void> {
    this.table.delete(target)
  }
  /** Mount points with shared propagation; all others are private. */
  readonly shared = new Set<string>()
  share(target: string): void {
    this.shared.add(target)
  }
  propagation(path: string): { readonly mountPoint: string; readonly isShared: boolean; readonly isSlave: boolean } {
    const mountPoint = [...this.shared].find(point => path === point || path.startsWith(`${point}/`)) ?? '/'
    return { mountPoint, isShared: this.shared.has(mountPoint), isSlave: false }
  }
  under(prefix: string): readonly string[] {
    return [...this.table.keys()]
      .filter(point => point === prefix || point.startsWith(`${prefix}/`))
      .sort((a, b) => b.length - a.length)
  }
  /** Paths that were synced, oldest first. */
  readonly synced: string[] = []
  async sync(path: string): Promise<void> {
    this.synced.push(path)
  }
  /** Path and name of an attribute -> its value. */
  readonly #attributes = new Map<string, Buffer>()
  attribute(path: string, name: string): Buffer | undefined {
    return this.#attributes.get(`${path} ${name}`)
  }
  attributes(path: string | Buffer): ReadonlyMap<string, Buffer> {
    const prefix = `${path.toString()} `
    const own = [...this.#attributes].filter(([key]) => key.startsWith(prefix))
    return new Map(own.map(([key, value]) => [key.slice(prefix.length), value] as const).sort())
  }
  setAttribute(path: string, name: string, value: Buffer): void {
    this.#attributes.set(`${path} ${name}`, value)
  }
  makeNode(path: string, mode: number, device: { readonly major: number; readonly minor: number }): void {
    this.table.set(path, `node:${mode.toString(8)}:${device.major}:${device.minor}`)
  }

  #add(target: string, what: string): void {
    if (this.table.has(target))
      throw new ShoalError('internal', 'mount-failed', `cannot mount ${what} at ${target}: EBUSY`)
    this.table.set(target, what)
  }
}

export class FakeCgroups implements KernelCgroups {
  readonly version = 2
  readonly hybridMount: string | undefined = undefined
  readonly hasBlockWeight = true
  readonly hasSwapLimit = true
  /** Path of a file -> its text. */
  readonly files = new Map<string, string>()

  has = (_controller: CgroupController): boolean => true
  filePath(cgroup: string, _controller: CgroupController, file: string): string {
    return `${CGROUP_ROOT}${cgroup}/${file}`
  }
  read(cgroup: string, controller: CgroupController, file: string): string | undefined {
    return this.files.get(this.filePath(cgroup, controller, file))
  }

  write(cgroup: string, controller: CgroupController, file: string, text: string): void {
    this.files.set(this.filePath(cgroup, controller, file), text)
    if (file === 'cgroup.freeze')
      this.files.set(this.filePath(cgroup, controller, 'cgroup.events'), `populated 1\nfrozen ${text}\n`)
  }

  memoryKills(): number {
    return [...this.files.values()].reduce((sum, text) => sum + Number(/^oom_kill (\d+)/m.exec(text)?.[1] ?? 0), 0)
  }

  pids(): readonly number[] {
    return []
  }

  async writeSlowly(cgroup: string, controller: CgroupController, file: string, text: string): Promise<void> {
    this.write(cgroup, controller, file, text)
  }
  create(): void {}
  async prepareMove(): Promise<void> {}
  async remove(cgroup: string): Promise<boolean> {
    for (const path of this.files.keys()) if (path.startsWith(`${CGROUP_ROOT}${cgroup}/`)) this.files.delete(path)
    return true
  }
}

export class FakeProcesses implements KernelProcesses {
  /** Every monitor ever started, oldest first. */
  readonly monitors: FakeMonitor[] = []
  /** Commands passed to run(). */
  readonly runs: (readonly string[])[] = []
  readonly #options: FakeKernelOptions
  #nextPid = 1000

  constructor(options: FakeKernelOptions) {
    this.#options = options
  }

  spawnMonitor(argv: readonly string[], options: { readonly withClient?: boolean } = {}): SpawnedMonitor {
    const pid = this.#nextPid++
    const onSignal =
      this.#options.onSignal ??
      ((monitor, signal) => {
        if (signal === SIGKILL) monitor.exit(137)
      })
    const monitor = new FakeMonitor({ argv, pid, onSignal, failure: this.#options.failStart?.(argv) })
    this.monitors.push(monitor)
    const control = monitor.start()
    return { pid: pid + 1_000_000, control, ...(options.withClient === true ? { client: monitor.connect() } : {}) }
  }

  preferShortTurns(): void {}
  raisePriority(): void {}

  findProgram(): undefined {}
  readParentsMemoryFile(): undefined {}

  memoryFile(): MemoryFile {
    return { fd: -1, path: '/dev/null', [Symbol.dispose]: () => {} }
  }

  sealProgram(name: string): string {
    return name
  }

  /** Consumes the input and succeeds. The monitor is of the current version, runtimes of the least one. */
  async run(argv: readonly string[], options: RunOptions = {}): Promise<RunResult> {
    this.runs.push(argv)
    if (argv[1] === '--unpack') return keepTar(argv[WHOLE_TAR] ?? '', options.input)
    for await (const chunk of options.input ?? []) if (chunk.length < 0) break
    if (argv[1] === '--unpack-file') {
      const tar = [readFileSync(`/proc/self/fd/${options.fd}`)]
      const result = await keepTar(argv[argv.indexOf('--unpack') - 1 + WHOLE_TAR] ?? '', tar)
      options.onStdout?.(result.stdout)
      return { ...result, stdout: Buffer.alloc(0) }
    }
    const least = argv[0] === 'crun' || argv[0] === 'runc' ? PROGRAMS[argv[0]].least : undefined
    const version = least ? `${argv[0]} version ${least}` : `shoal-monitor ${MONITOR_PROTOCOL}`
    const stdout = Buffer.from(argv[1] === '--version' ? `${version}\n` : '')
    return { code: 0, stdout, stderr: Buffer.alloc(0) }
  }

  async *filter(argv: readonly string[], input: AsyncIterable<Uint8Array> | undefined): AsyncIterable<Uint8Array> {
    this.runs.push(argv)
    yield* input ?? []
  }

  async connect(path: string): Promise<Duplex> {
    const monitor = this.monitors.findLast(candidate => !candidate.isEnded && `${candidate.directory}/s` === path)
    if (monitor === undefined)
      throw new ShoalError('unavailable', 'connect-failed', `cannot connect to ${path}: ENOENT`)
    return monitor.connect()
  }

  userNamespaceOf(): undefined {
    return undefined
  }
  connectDatagram(): undefined {
    return undefined
  }
  takeDescriptors(): undefined {
    return undefined
  }

  sendDescriptor(): boolean {
    return false
  }

  kill(pid: number, signal: number): boolean {
    const monitor = this.monitors.find(candidate => candidate.pid === pid && !candidate.isEnded)
    if (signal === SIGKILL) monitor?.exit(137)
    return monitor !== undefined
  }

  startTicks(pid: number): number | undefined {
    return this.monitors.some(monitor => monitor.pid === pid && !monitor.isEnded) ? pid : undefined
  }
}

/** Argument of agent/trees/unpack.c. */
const WHOLE_TAR = 10

/** Unpacks nothing, but keeps a layer's tar and reports on it as agent/trees/unpack.c does. */
async function keepTar(path: string, input: RunOptions['input'] | readonly Uint8Array[]): Promise<RunResult> {
  const chunks: Uint8Array[] = []
  for await (const chunk of input ?? []) chunks.push(chunk)
  const tar = Buffer.concat(chunks)
  if (path !== '') writeFileSync(path, tar)
  const digest = sha256Hex(tar)
  return { code: 0, stdout: Buffer.from(`${digest} ${tar.length} 0\n`), stderr: Buffer.alloc(0) }
}
