import { parseIp } from '../../src/base/ip-address.ts'
import { STEPS, type Budget } from './budget.ts'
import { badDockerfile } from './dockerfile-error.ts'

const PORT_MAX = 65_535

/** The parts of an EXPOSE word, "[[ADDRESS:]HOST:]PORTS[/PROTOCOL]"; '' for missing ones. */
export function splitPort(word: string): Readonly<Record<'address' | 'host' | 'ports' | 'protocol', string>> {
  const parts = word.split(':')
  const [ports = '', ...protocol] = (parts.pop() ?? '').split('/')
  const host = parts.pop() ?? ''
  return { address: parts.join(':'), host, ports, protocol: protocol.join('/') }
}

/** The container ports of an EXPOSE word such as "80", "80-82/udp" or "8080:80/tcp". @throws `bad-dockerfile` */
export function exposedPorts(word: string, budget: Budget): readonly string[] {
  const { address, host, ports, protocol } = splitPort(word)
  if (ports === '') throw badDockerfile(`invalid port: ${JSON.stringify(word)}: no port specified`)
  if (!/^(tcp|udp|sctp|)$/i.test(protocol))
    throw badDockerfile(`invalid port: ${JSON.stringify(word)}: invalid proto: ${protocol}`)
  const bare = address.replace(/^\[(.*)\]$/, '$1')
  if (bare !== '' && parseIp(bare) === undefined) throw badDockerfile(`invalid IP address: ${bare}`)
  const { first, count } = rangeOf(ports, 'containerPort')
  if (host !== '' && rangeOf(host, 'hostPort').count !== count && count > 1)
    throw badDockerfile(`invalid ranges specified for container and host Ports: ${ports} and ${host}`)
  // Charge the Dockerfile's work limit for each port. STEPS holds cost units, not build steps.
  budget.work(count * STEPS.word)
  return Array.from({ length: count }, (_none, at) => `${first + at}/${protocol.toLowerCase() || 'tcp'}`)
}

function rangeOf(text: string, what: string): { readonly first: number; readonly count: number } {
  const [, first = '', last = first] = /^\+?(\d+)(?:-\+?(\d+))?$/.exec(text) ?? []
  if (first === '' || Number(last) > PORT_MAX || Number(first) > Number(last))
    throw badDockerfile(`Invalid ${what}: ${text}`)
  return { first: Number(first), count: Number(last) - Number(first) + 1 }
}
