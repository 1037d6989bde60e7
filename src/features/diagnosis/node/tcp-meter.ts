import { readFile, readlink } from 'node:fs/promises'

export interface TcpCounts {
  readonly segments: number
  readonly retransmits: number
}

/** Counts the TCP segments that tasks send, and those that they send again because a packet was lost. */
export class TcpMeter {
  readonly #proc: string
  #before = new Map<number, TcpCounts>()

  constructor(proc = '/proc') {
    this.#proc = proc
  }

  /** What the network namespace of each process has sent since the last call. A new process has no entry yet. */
  async measure(pids: readonly number[]): Promise<ReadonlyMap<number, TcpCounts>> {
    const before = this.#before
    const sent = new Map<number, TcpCounts>()
    const hostNetwork = await this.#networkOf('self')
    this.#before = new Map()
    for (const pid of pids) {
      // The host's counters are not the task's: they include all traffic with visitors.
      const now = (await this.#networkOf(pid)) === hostNetwork ? undefined : await this.#countsOf(pid)
      if (now === undefined) continue
      this.#before.set(pid, now)
      const last = before.get(pid)
      if (last === undefined || now.segments <= last.segments) continue
      const retransmits = Math.max(0, now.retransmits - last.retransmits)
      sent.set(pid, { segments: now.segments - last.segments, retransmits })
    }
    return sent
  }

  async #networkOf(process: number | 'self'): Promise<string> {
    return readlink(`${this.#proc}/${process}/ns/net`).catch(() => '')
  }

  /** Leaves out repeated handshakes, which a full backlog or a stopped server causes too. */
  async #countsOf(pid: number): Promise<TcpCounts | undefined> {
    const read = (file: string): Promise<string> =>
      readFile(`${this.#proc}/${pid}/net/${file}`, 'latin1').catch(() => '')
    const [snmp, netstat] = await Promise.all([read('snmp'), read('netstat')])
    const segments = counterIn(snmp, 'Tcp', 'OutSegs')
    const retransmits = counterIn(snmp, 'Tcp', 'RetransSegs') - counterIn(netstat, 'TcpExt', 'TCPSynRetrans')
    return Number.isNaN(segments + retransmits) ? undefined : { segments, retransmits }
  }
}

/** Each group of counters has a line of names and a line of values. NaN if the counter is missing. */
function counterIn(table: string, group: string, name: string): number {
  const [names = [], values = []] = table
    .split('\n')
    .filter(line => line.startsWith(`${group}: `))
    .map(line => line.split(' '))
  return Number(values[names.indexOf(name)])
}
