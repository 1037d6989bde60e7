import type { Family } from '../../base/host-needs.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { TEXT as FACTS } from '../scripts/host-facts.sh.js'
import { TEXT as INSTALLED_VERSION } from '../scripts/installed-version.sh.js'
import { checkHostScript } from './check-host.ts'

/** What the checks need to know of a host, read with one command that changes nothing. */
export interface HostFacts {
  /** Such as `Debian GNU/Linux 12 (bookworm)`. */
  readonly system: string
  /** Undefined on a system with neither package manager. */
  readonly family: Family | undefined
  /** The CPU architecture by Debian's name, such as `amd64`. */
  readonly architecture: string
  /** Why Shoal cannot run on this system, each with its remedy. */
  readonly problems: readonly string[]
  /** Features that will not work on this host, each with its remedy. */
  readonly notes: readonly string[]
  /** Differs between hosts, also between clones of one image. */
  readonly bootId: string
  readonly freeMib: number
  /** The host's IP addresses of global scope, without those of container networks. */
  readonly addresses: readonly string[]
  /** The version of the Shoal package; empty if it is missing or only partly installed. */
  readonly shoalVersion: string
  /** The data root, if it has the state of a cluster. It outlives the package. */
  readonly clusterData?: string | undefined
  readonly hasDockerd: boolean
  /** The number of dockerd's containers, if dockerd is running. */
  readonly dockerContainers: number
}

/** Reads a script's KEY=VALUE lines. @returns the function that gives all values of a key */
export function valuesIn(output: string): (key: string) => readonly string[] {
  const lines = output.split('\n')
  return key => lines.flatMap(line => (line.startsWith(`${key}=`) ? [line.slice(key.length + 1)] : []))
}

export async function readFacts(host: Pick<SshHost, 'run'>): Promise<HostFacts> {
  const all = valuesIn(await host.run([checkHostScript(), INSTALLED_VERSION, FACTS].join('\n')))
  const one = (key: string): string => all(key)[0] ?? ''
  return {
    system: one('system'),
    family: (['apt', 'dnf'] as const).find(name => name === one('family')),
    architecture: one('architecture'),
    problems: all('problem'),
    notes: all('note'),
    bootId: one('boot'),
    freeMib: Math.floor(Math.min(...all('free').map(Number)) / 1024),
    addresses: all('address'),
    shoalVersion: one('shoal'),
    clusterData: all('cluster')[0],
    hasDockerd: one('dockerd') !== '',
    dockerContainers: Number(one('containers')),
  }
}

/** The version of the Shoal package on the host; empty if it is not installed. */
export async function installedVersion(host: SshHost): Promise<string> {
  return /^shoal=(.*)/m.exec(await host.run(INSTALLED_VERSION))?.[1] ?? ''
}
