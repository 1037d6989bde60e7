import type { HostSubnets } from '../../base/address-pool.ts'
import { dependenciesFor, packagesFor } from '../../base/host-needs.ts'
import { parseIpv4Block } from '../../base/ip-address.ts'
import type { MachineDeps } from '../machine-deps.ts'
import { TEXT as PACKAGE_MANAGER } from '../scripts/package-manager.sh.js'
import { TEXT as PLAN_PACKAGES } from '../scripts/plan-packages.sh.js'
import { TEXT as SURVEY_HOST } from '../scripts/survey-host.sh.js'
import type { SshHost } from '../ssh/ssh-host.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import { isPrivate } from './cluster-address.ts'
import { parseDisks, type HostDisks } from './disks.ts'
import { valuesIn, type HostFacts } from './host-facts.ts'
import { findOutsideAddress } from './nat.ts'

/** Wider routes than the largest private range act as default routes. */
const PREFIX_MIN = 8
const CONTAINER_LINK = / dev (docker|br-|shoal)/

/** A program that serves a port, or a range of them. */
export interface Listener {
  readonly program: string
  readonly protocol: string
  readonly first: number
  readonly last: number
  readonly isLoopback: boolean
}

/** What else uses a host, and how it is connected. */
export interface Survey {
  /** Undefined if the host lacks the program `ss`. */
  readonly listeners: readonly Listener[] | undefined
  readonly subnets: HostSubnets
  /** The private networks that the host has a route to, without those of containers. */
  readonly privateSubnets: readonly string[]
  /** The host's default route is for IPv6 only. */
  readonly lacksIpv4: boolean
  readonly lacksWireGuard: boolean
  readonly isInDockerSwarm: boolean
  readonly disks: HostDisks
  /** The address that NAT translates to the host's own. */
  readonly outsideAddress?: string | undefined
}

/** The packages that the installation of Shoal's would bring. */
export interface PackagePlan {
  readonly installs: readonly string[]
  readonly upgrades: readonly string[]
  /** Why the package manager cannot plan the installation. */
  readonly failure: string | undefined
}

export async function surveyHost(host: SshHost, { addresses }: HostFacts, deps: MachineDeps): Promise<Survey> {
  const outsideAddress = await findOutsideAddress(host.target, addresses, deps)
  return { ...parseSurvey(await host.run(SURVEY_HOST)), outsideAddress }
}

export async function planPackages(host: Pick<SshHost, 'run'>, { family = 'apt' }: HostFacts): Promise<PackagePlan> {
  const needs = ['runtime', 'required', 'recommended'] as const
  const wanted = family === 'apt' ? dependenciesFor(family) : needs.flatMap(need => packagesFor(family, need))
  const all = valuesIn(await host.run(withArguments(PACKAGE_MANAGER + PLAN_PACKAGES, family, ...wanted)))
  return { installs: [...all('install')].sort(), upgrades: [...all('upgrade')].sort(), failure: all('failure')[0] }
}

/** @param output that of survey-host.sh */
export function parseSurvey(output: string): Survey {
  const all = valuesIn(output)
  const routes = all('route').map(line => {
    const [to = ''] = line.split(' ')
    const subnet = to === 'default' ? '0.0.0.0/0' : to.includes('/') ? to : `${to}/32`
    return { line, subnet, prefix: parseIpv4Block(subnet)?.prefixLength ?? 0, isFar: line.includes(' via ') }
  })
  const specific = routes.filter(({ prefix }) => prefix >= PREFIX_MIN)
  const subnetsOf = (some: typeof routes): readonly string[] => [...new Set(some.map(({ subnet }) => subnet))]
  // Containers come first, since their names say more than the proxy that holds their ports.
  const listeners = [...all('container').flatMap(parseContainer), ...all('socket').map(parseSocket)]
  return {
    listeners: all('lacks').includes('ss') ? undefined : listeners,
    subnets: {
      near: [...all('near'), ...subnetsOf(specific.filter(({ isFar }) => !isFar))],
      far: subnetsOf(specific.filter(({ isFar }) => isFar)),
    },
    privateSubnets: subnetsOf(
      specific.filter(
        ({ line, subnet, prefix }) =>
          prefix < 32 && isPrivate(subnet.split('/')[0] ?? '') && !CONTAINER_LINK.test(line),
      ),
    ),
    lacksIpv4: specific.length === routes.length && all('route6').length > 0,
    lacksWireGuard: all('lacks').includes('wireguard'),
    isInDockerSwarm: all('swarm').length > 0,
    disks: parseDisks(all),
  }
}

/** A line of `ss`: `tcp LISTEN 0 511 0.0.0.0:80 0.0.0.0:* users:(("nginx",pid=7,fd=6))`. */
function parseSocket(line: string): Listener {
  const [protocol = '', , , , address = ''] = line.split(/\s+/)
  const port = Number(address.split(':').at(-1))
  const program = /users:\(\("(.*?)",pid=/.exec(line)?.[1] ?? 'the kernel'
  return { program, protocol, first: port, last: port, isLoopback: isLoopback(address) }
}

/** A line of `docker ps`: `web 0.0.0.0:9000-9001->80-81/tcp, 443/tcp`. */
function parseContainer(line: string): readonly Listener[] {
  const program = `Docker's container ${line.split(' ')[0] ?? ''}`
  return [...line.matchAll(/(\S+):(\d+)(?:-(\d+))?->[\d-]+\/(\w+)/g)].map(
    ([, address = '', first, last = first, protocol = '']) => ({
      program,
      protocol,
      first: Number(first),
      last: Number(last),
      isLoopback: isLoopback(address),
    }),
  )
}

function isLoopback(address: string): boolean {
  return /^(127\.|\[?::1(\]|$))/.test(address)
}
