export type Family = 4 | 6
export type Protocol = 'tcp' | 'udp' | 'icmp'

/** Every container and every machine listens on these, for TCP and UDP. The last one is never published. */
export const PORTS = [7001, 7002, 7003] as const
export const IMAGE = 'probe:latest'
/** In a container: the datagrams that have reached it. */
export const HEARD_FILE = '/heard'

/** A command for a host: `docker …`, or a line for its shell. */
export interface Step {
  readonly host: number
  readonly line: string
}

export interface Network {
  readonly name: string
  /** Says which subnets it has. */
  readonly number: number
  readonly hasIpv6: boolean
  readonly isInternal: boolean
  /** The driver's, without `com.docker.network.bridge.`. */
  readonly options: Readonly<Record<string, string>>
}

export interface Port {
  readonly protocol: 'tcp' | 'udp'
  readonly published: number
  readonly target: number
  /** An address of the host, or empty for all; of a service `ingress` or `host`. */
  readonly on: string
}

/** A container or a service. */
export interface Member {
  readonly name: string
  readonly networks: readonly Network[]
  readonly ports: readonly Port[]
}

export interface Layout {
  readonly seed: number
  readonly daemonFlags: readonly string[]
  /** Lines for the host's shell before the daemon starts. */
  readonly savedRules: readonly string[]
  readonly steps: readonly Step[]
  readonly networks: readonly Network[]
  readonly members: readonly Member[]
  readonly containerCount: number
}

/** What all addresses of a network begin with. */
export const prefixOf = ({ number }: Pick<Network, 'number'>, family: Family): string =>
  family === 4 ? `10.130.${number}.` : `fd00:130:${number}::`
export const subnetOf = (network: Pick<Network, 'number'>, family: Family): string =>
  prefixOf(network, family) + (family === 4 ? '0/24' : '/64')

/** A machine's address on the lab's network. */
export const lanAddress = (number: number, family: Family): string =>
  family === 4 ? `10.99.0.${number}` : `fd00:99::${number}`

export const serveWords = (name: string, file: string): string => `serve ${name} ${file} ${PORTS.join(' ')}`

export function describeLayout({ daemonFlags, savedRules, steps }: Layout): string {
  return [
    ...savedRules.map(line => `h1: ${line}`),
    `the daemon starts with: ${daemonFlags.join(' ')}`,
    ...steps.map(({ host, line }) => `h${host}: ${line}`),
  ].join('\n')
}
