import type { SshHost } from '../ssh/ssh-host.ts'
import { TEXT as SCRIPT } from '../scripts/host-facts.sh.js'

/** What the checks need to know of a host, read with one command that changes nothing. */
export interface HostFacts {
  /** Such as `Debian GNU/Linux 12 (bookworm)`. */
  readonly system: string
  /** Debian's name for it; empty on a system without dpkg and apt. */
  readonly architecture: string
  /** Kernel features and programs that Shoal needs. */
  readonly missing: readonly string[]
  /** Differs between hosts, also between clones of one image. */
  readonly bootId: string
  readonly freeMib: number
  /** Global ones, without those of containers' networks. */
  readonly addresses: readonly string[]
  /** Version of the package; empty: not, or not completely, installed. */
  readonly shoalVersion: string
  readonly hasDockerd: boolean
  /** Containers of a dockerd that runs. */
  readonly dockerContainers: number
}

export async function readFacts(host: SshHost): Promise<HostFacts> {
  const lines = (await host.run(SCRIPT)).split('\n')
  const all = (key: string): readonly string[] =>
    lines.flatMap(line => (line.startsWith(`${key}=`) ? [line.slice(key.length + 1)] : []))
  const one = (key: string): string => all(key)[0] ?? ''
  return {
    system: one('system'),
    architecture: one('architecture'),
    missing: all('missing'),
    bootId: one('boot'),
    freeMib: Math.floor(Math.min(...all('free').map(Number)) / 1024),
    addresses: all('address'),
    shoalVersion: one('shoal'),
    hasDockerd: one('dockerd') !== '',
    dockerContainers: Number(one('containers')),
  }
}
