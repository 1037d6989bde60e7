import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { CallStreamClient } from '../../../src/api/calls/call-stream-client.ts'
import type { RpcClient, RpcMethod } from '../../../src/base/rpc.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { createInsecureDialer } from '../../../src/platform/rpc/grpc-dialer.ts'
import { PROBE_RPC, type Look } from './probe-methods.ts'
import { Trunk } from './trunk.ts'

/** With fewer, heartbeats would wait behind the assignments of other nodes. */
export const TRUNKS = 12
const LOOK_MS = 250
const PROBE_TIMEOUT_MS = 300_000
const TICKS_PER_SECOND = 100

/** A manager process, as the benchmark sees it. */
export class WatchedManager {
  /** For the nodes. */
  readonly trunks: readonly Trunk[]
  /** As the daemon of its host calls it. */
  readonly caller: RpcClient
  /** The newest; undefined once the process is killed. */
  look: Look | undefined
  /** The longest stall that began or ended while it led. */
  leaderStallMs = 0
  leaderStallCpuMs = 0
  readonly #pid: number
  readonly #probe: RpcClient
  #isKilled = false
  #stallMs = 0

  constructor(pid: number, address: string) {
    const path = `${address.slice('unix:'.length)}.trunk`
    this.#pid = pid
    this.trunks = Array.from({ length: TRUNKS }, () => new Trunk(path))
    this.#probe = new Trunk(path).clientOf('')
    this.caller = new CallStreamClient(createInsecureDialer(), address, new SystemClock())
  }

  /** Processor time of all its threads. */
  get cpuMs(): number {
    return 1_000 * Number(cpuSeconds(`${this.#pid}`))
  }

  ask<Req, Res>(method: RpcMethod<Req, Res>, request: Req): Promise<Res> {
    return this.#probe.unary(method, request, { timeoutMs: PROBE_TIMEOUT_MS })
  }

  /** Keeps `look` fresh. Rejects if the process ends by itself. */
  async watch(): Promise<void> {
    try {
      for (; ; await sleep(LOOK_MS)) {
        const look = await this.ask(PROBE_RPC.look, null)
        if (this.#isKilled) return
        if (look.isLeader || this.look?.isLeader) {
          this.leaderStallMs = Math.max(this.leaderStallMs, look.stallMs)
          this.leaderStallCpuMs = Math.max(this.leaderStallCpuMs, look.stallCpuMs)
        }
        this.look = look
        this.#stallMs = Math.max(this.#stallMs, look.stallMs)
      }
    } catch (error) {
      if (!this.#isKilled) throw error
    }
  }

  kill(): void {
    this.#isKilled = true
    this.look = undefined
    process.kill(this.#pid, 'SIGKILL')
  }

  /** Its use of the machine since its start, and the longest stall since the last call. */
  describe(): string {
    if (this.look === undefined) return 'killed'
    const { isLeader, heapBytes, snapshots } = this.look
    const status = readFileSync(`/proc/${this.#pid}/status`, 'utf8')
    const mib = (field: string): number =>
      Math.round(Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024)
    const written = Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${this.#pid}/io`, 'utf8'))?.[1])
    const stallMs = Math.round(this.#stallMs)
    this.#stallMs = 0
    return (
      `${isLeader ? 'leader  ' : 'follower'} cpu ${cpuSeconds(`${this.#pid}`)} s ` +
      `(main thread ${cpuSeconds(`${this.#pid}/task/${this.#pid}`)}), peak ${mib('VmHWM')} MiB ` +
      `(now ${mib('RssAnon')} + ${mib('RssFile')} of files, heap ${Math.round(heapBytes / 2 ** 20)}), ` +
      `stall ${stallMs} ms, snapshots ${snapshots}, wrote ${(written / 1e9).toFixed(2)} GB`
    )
  }
}

/** @param folder of a process or thread in /proc */
export function cpuSeconds(folder: string): string {
  const fields = readFileSync(`/proc/${folder}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? []
  return ((Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND).toFixed(1)
}
