import { basename, join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { Clock, Timer } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { RecordFiles } from '../../disk/record-files.ts'
import type { KernelProcesses } from '../../kernel/kernel.ts'
import type { ResolverSockets } from './dns-server.ts'

const SIGTERM = 15
const RETRY_MS = 1_000

interface ProcessId {
  readonly pid: number
  readonly startTicks: number
}

export interface HeldResolver {
  readonly netns: string
  /** The descriptors have the same numbers in the daemon and in the holder. */
  readonly sockets: ResolverSockets
  readonly hasExternalAccess: boolean
}

export interface ResolverRecord extends HeldResolver {
  readonly holder: ProcessId
}

export interface SocketHolderOptions {
  readonly processes: Pick<
    KernelProcesses,
    'spawnMonitor' | 'sendDescriptor' | 'takeDescriptors' | 'kill' | 'startTicks'
  >
  readonly monitorPath: string
  /** The command that runs the standby resolver. */
  readonly standby: readonly string[]
  readonly execRoot: string
  readonly clock: Clock
  readonly logger: Logger
}

export function resolverRecords(execRoot: string, logger: Logger, isReadOnly = false): RecordFiles<ResolverRecord> {
  return new RecordFiles<ResolverRecord>(join(execRoot, 'resolvers'), {
    durable: false,
    isReadOnly,
    logger,
    isSound: (_, record) => typeof record.holder === 'object' && typeof record.sockets === 'object',
  })
}

/**
 * Keeps the resolvers' sockets open beyond this daemon (D-966). One small process holds copies of them
 * (agent/monitor/hold.c), and becomes the standby resolver when the daemon ends. The next daemon takes them back.
 */
export class SocketHolder implements Disposable {
  readonly #options: SocketHolderOptions
  readonly #files: RecordFiles<ResolverRecord>
  /** What the holders of earlier daemons have, by namespace. */
  readonly #inherited: Map<string, ResolverRecord>
  readonly #resolvers = new Map<string, HeldResolver>()
  /** The namespaces whose sockets the holder does not have yet. */
  readonly #unsent = new Set<string>()
  #process: { readonly id: ProcessId; readonly control: Duplex } | undefined
  #retry: Timer | undefined

  constructor(options: SocketHolderOptions) {
    this.#options = options
    this.#files = resolverRecords(options.execRoot, options.logger)
    this.#inherited = new Map([...this.#files.load().values()].map(record => [record.netns, record]))
  }

  /** Copies a namespace's sockets from the standby resolver, with the queries that wait in them. */
  take(netns: string): ResolverSockets | undefined {
    const { holder, sockets } = this.#inherited.get(netns) ?? {}
    if (holder === undefined || sockets === undefined || !this.#isAlive(holder)) return undefined
    const [udp, tcp] = this.#options.processes.takeDescriptors(holder.pid, [sockets.udp.fd, sockets.tcp.fd]) ?? []
    if (udp === undefined || tcp === undefined) return undefined
    return { udp: { ...sockets.udp, fd: udp }, tcp: { ...sockets.tcp, fd: tcp } }
  }

  /** Stops the standby resolvers, whose names would soon be outdated. Call it when all resolvers are open. */
  endTakeover(): void {
    const holders = new Map([...this.#inherited.values()].map(({ holder }) => [holder.pid, holder]))
    for (const holder of holders.values()) if (this.#isAlive(holder)) this.#options.processes.kill(holder.pid, SIGTERM)
    for (const netns of this.#inherited.keys()) if (!this.#resolvers.has(netns)) this.#files.remove(basename(netns))
    this.#inherited.clear()
  }

  /** Adds or updates a resolver. It never throws, since a container works without the holder. */
  hold(resolver: HeldResolver): void {
    this.#resolvers.set(resolver.netns, resolver)
    this.#unsent.add(resolver.netns)
    if (this.#retry === undefined) this.#send()
  }

  release(netns: string): void {
    const sockets = this.#resolvers.get(netns)?.sockets
    if (sockets === undefined) return
    this.#resolvers.delete(netns)
    this.#unsent.delete(netns)
    this.#files.remove(basename(netns))
    for (const { fd } of [sockets.udp, sockets.tcp]) this.#process?.control.write(numberMessage(fd))
  }

  /** Lets the holder become the standby resolver. */
  [Symbol.dispose](): void {
    const control = this.#process?.control
    this.#process = undefined
    this.#retry?.cancel()
    control?.destroy()
  }

  #send(): void {
    const { processes, logger } = this.#options
    try {
      for (const netns of this.#unsent) {
        const resolver = this.#resolvers.get(netns) as HeldResolver
        const { id, control } = (this.#process ??= this.#spawn())
        const { udp, tcp } = resolver.sockets
        // The connection takes only some hundred messages at once.
        if (![udp, tcp].every(({ fd }) => processes.sendDescriptor(control, numberMessage(fd), fd))) break
        this.#files.write(basename(netns), { ...resolver, holder: id })
        this.#unsent.delete(netns)
      }
    } catch (err) {
      logger.warn('name lookups of containers would fail without the daemon, will try again', { err })
    }
    if (this.#unsent.size > 0) this.#sendLater()
  }

  #sendLater(): void {
    this.#retry ??= this.#options.clock.after(RETRY_MS, () => {
      this.#retry = undefined
      this.#send()
    })
  }

  #spawn(): { readonly id: ProcessId; readonly control: Duplex } {
    const { processes, monitorPath, standby, execRoot } = this.#options
    const { pid, control } = processes.spawnMonitor([monitorPath, '--hold', ...standby], {
      stderrPath: join(execRoot, 'standby-resolver.log'),
    })
    control.on('error', () => control.destroy()).resume()
    control.once('close', () => {
      if (this.#process?.control !== control) return
      this.#process = undefined
      for (const netns of this.#resolvers.keys()) this.#unsent.add(netns)
      this.#sendLater()
    })
    return { id: { pid, startTicks: processes.startTicks(pid) ?? 0 }, control }
  }

  #isAlive({ pid, startTicks }: ProcessId): boolean {
    return this.#options.processes.startTicks(pid) === startTicks
  }
}

function numberMessage(fd: number): Buffer {
  return Buffer.from(Int32Array.of(fd).buffer)
}
