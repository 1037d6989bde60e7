import { familyOf } from '../../../../../src/base/ip-address.ts'
import { lanAddress, PORTS, prefixOf, type Family, type Layout, type Protocol } from './layout.ts'
import type { Machine, Place } from './site.ts'

/** An address, named in the same way for both engines. */
export interface Target {
  /** A place's name, or `vip:SERVICE`. */
  readonly owner: string
  /** A network of the layout, or one of `lan`, `second`, `loopback`, `ingress` and `gateway-bridge`. */
  readonly network: string
  readonly address: string
}

export interface Probe {
  readonly from: Place
  readonly to: Target
  readonly family: Family
  readonly protocol: Protocol
  /** 0 for ICMP. */
  readonly port: number
}

export interface Outcome {
  /** The server that was reached; for ICMP `echo`. */
  readonly by: string
  /** Else a datagram has arrived, and its answer has not. */
  readonly isAnswered: boolean
}

export const callOf = ({ protocol, port }: Probe): string => (protocol === 'icmp' ? 'ping' : `${port}/${protocol}`)
export const keyOf = (probe: Probe): string =>
  [probe.from.name, probe.to.owner, probe.to.network, probe.family, callOf(probe)].join(' ')

const FAMILIES = [4, 6] as const
const INGRESS_PREFIX = '10.0.0.'

export function networkOf({ networks }: Layout, address: string): string {
  const own = networks.find(network => address.startsWith(prefixOf(network, familyOf(address))))
  return own?.name ?? (address.startsWith(INGRESS_PREFIX) ? 'ingress' : 'gateway-bridge')
}

function targetsOf(layout: Layout, { name: owner, member, machine, addresses }: Place): readonly Target[] {
  const named = (address: string): Target => {
    const family = familyOf(address)
    if (address === lanAddress(machine.number, family)) return { owner, network: 'lan', address }
    const isSecond = address.startsWith(lanAddress(0, family).slice(0, -1))
    return { owner, network: isSecond ? 'second' : networkOf(layout, address), address }
  }
  const loopback = FAMILIES.map(family => ({ owner, network: 'loopback', address: family === 4 ? '127.0.0.1' : '::1' }))
  return [...addresses.map(named), ...(member === undefined ? loopback : [])]
}

/** From every place to every address: ping, the ports that servers listen on, and published ports where they may be. */
export function listProbes(layout: Layout, places: readonly Place[], vips: readonly Target[] = []): readonly Probe[] {
  const listening = PORTS.flatMap(port => (['tcp', 'udp'] as const).map(protocol => ({ protocol, port })))
  const published = layout.members.flatMap(({ ports }) =>
    ports.map(({ protocol, published: port }) => ({ protocol, port })),
  )
  const probesTo = (from: Place, to: Target, isHost: boolean): readonly Probe[] =>
    [
      { protocol: 'icmp' as const, port: 0 },
      ...listening,
      ...(isHost || to.network === 'ingress' ? published : []),
    ].map(call => ({ from, to, family: familyOf(to.address), ...call }))
  return places.flatMap(from => [
    ...vips.flatMap(vip => probesTo(from, vip, false)),
    ...places.flatMap(place =>
      targetsOf(layout, place)
        .filter(target => isMeant(from, place, target))
        .flatMap(target => probesTo(from, target, place.member === undefined && 'docker' in place.machine)),
    ),
  ])
}

/** Some addresses mean something else on each machine. The outside has a route to the first host's gateway bridge. */
function isMeant(from: Place, to: Place, { network }: Target): boolean {
  if (network === 'loopback') return from === to
  // Such a call never leaves the container.
  if (from === to && from.member !== undefined) return false
  if (network !== 'gateway-bridge') return true
  return 'docker' in from.machine ? from.machine === to.machine : to.machine.name === 'h1'
}

/**
 * Tries all probes at once, with one program on each machine. Returns the open ones by their keys.
 * @param round differs from that of earlier calls for these places
 */
export async function tryProbes(
  places: readonly Place[],
  probes: readonly Probe[],
  { round, quietMs }: { readonly round: number; readonly quietMs: number },
): Promise<ReadonlyMap<string, Outcome>> {
  const machines = [...new Set(places.map(place => place.machine))]
  const batches = machines.map((machine, at) => ({
    machine,
    id: round * machines.length + at,
    asked: probes.filter(probe => probe.from.machine === machine),
  }))
  const answers = await Promise.all(batches.map(async ({ machine, id, asked }) => ask(machine, id, asked, quietMs)))
  const heard = await Promise.all(machines.map(async machine => takeHeard(machine, places)))
  const open = new Map<string, Outcome>()
  const note = (lines: readonly string[], isAnswered: boolean): void => {
    for (const line of lines.flatMap(text => text.split('\n'))) {
      const [, id, at, by = ''] = /^(\d+)\.(\d+) (.*)/.exec(line) ?? []
      const probe = batches.find(batch => batch.id === Number(id))?.asked[Number(at)]
      if (probe !== undefined) open.set(keyOf(probe), { by, isAnswered })
    }
  }
  note(heard, false)
  note(answers, true)
  return open
}

async function ask(machine: Machine, id: number, probes: readonly Probe[], quietMs: number): Promise<string> {
  if (probes.length === 0) return ''
  const lines = probes.map(({ from, protocol, to, port }) => `${from.namespace} ${protocol} ${to.address} ${port}\n`)
  return machine.sh(`${machine.folder}/probe ask ${id} ${quietMs}`, lines.join(''))
}

async function takeHeard(machine: Machine, places: readonly Place[]): Promise<string> {
  const files = places.flatMap(place => (place.machine === machine ? [place.heardFile] : [])).join(' ')
  return machine.sh(`cat ${files}; truncate -s 0 ${files}`)
}
