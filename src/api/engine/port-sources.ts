import { ShoalError } from '../../base/errors.ts'
import { bitsOf, parseIp } from '../../base/ip-address.ts'

type Labels = Readonly<Record<string, string>>

/** Label of a service or a container: the sources that may reach its published ports. */
const PORT_SOURCES_LABEL = 'shoal.ports.allow'
/** The label for all ports, or for one by its published number: `shoal.ports.5432.allow`. */
const NAME = /^shoal\.ports\.(?:([1-9]\d{0,4})\.)?allow$/
/** Matches the port labels and likely misspellings, such as `shoal.port.allow`, which would leave a port open. */
const NEAR_NAME = /^shoal\.ports?\b/i
const SOURCES_MAX = 1_000

/** The labels that restrict ports, or are meant to. */
export function portSourceLabels(labels: Labels | undefined): Labels {
  return Object.fromEntries(Object.entries(labels ?? {}).filter(([name]) => NEAR_NAME.test(name)))
}

/** The labels that restrict one of these published ports. */
export function labelsForPorts(labels: Labels | undefined, publishedPorts: readonly number[]): Labels {
  const appliesToPorts = (name: string): boolean => publishedPorts.some(port => (portOfLabel(name) ?? port) === port)
  return Object.fromEntries(Object.entries(portSourceLabels(labels)).filter(([name]) => appliesToPorts(name)))
}

/** The port that a label is for; undefined if it is for all. */
function portOfLabel(name: string): number | undefined {
  const [, port] = NAME.exec(name) ?? []
  return port === undefined ? undefined : Number(port)
}

/**
 * The addresses and subnets that may reach a published port; undefined if all may.
 * @throws ShoalError `invalid-spec`
 */
export function portSources(labels: Labels, publishedPort: number): readonly string[] | undefined {
  const name = [`shoal.ports.${publishedPort}.allow`, PORT_SOURCES_LABEL].find(each => each in labels)
  return name === undefined ? undefined : readSources(name, labels[name] ?? '')
}

/**
 * Refuses labels that would restrict nothing.
 * @param publishedPorts 0 for a port whose number is chosen later
 * @throws ShoalError `invalid-spec`
 */
export function checkPortSources(labels: Labels, publishedPorts: readonly number[]): void {
  for (const [name, value] of Object.entries(portSourceLabels(labels))) {
    if (!NAME.test(name))
      throw badLabel(`label ${name} is unknown; write ${PORT_SOURCES_LABEL}, or shoal.ports.PORT.allow for one port`)
    readSources(name, value)
    const port = portOfLabel(name)
    if (publishedPorts.length === 0)
      throw badLabel(`label ${name}: no port is published. For a host name, use the label shoal.http.allow`)
    if (port !== undefined && !publishedPorts.includes(port))
      throw badLabel(`label ${name}: port ${port} is not published. Name the host's port, not the container's`)
  }
}

/** Rejects source labels where ports are open without being published, since no rule would see their traffic. */
export function refusePortSources(labels: Labels, network: string): void {
  const [name] = Object.keys(portSourceLabels(labels))
  if (name !== undefined)
    throw badLabel(
      `label ${name} cannot restrict ports on ${network}: use a firewall, or publish them from a bridge or overlay`,
    )
}

function readSources(name: string, value: string): readonly string[] {
  // Logs of servers show an IPv4 client as ::ffff:192.0.2.7.
  const sources = value.split(/[\s,]+/).flatMap(text => text.replace(/^::ffff:(?=[\d.]+$)/i, '') || [])
  if (sources.length > SOURCES_MAX) throw badLabel(`label ${name}: more than ${SOURCES_MAX} addresses; join subnets`)
  const wrong = sources.length === 0 ? '' : sources.find(text => !isSource(text))
  if (wrong === undefined) return sources
  throw badLabel(`label ${name}: "${wrong.slice(0, 60)}" is not an address or a subnet such as 192.0.2.7 or 10.0.0.0/8`)
}

function isSource(text: string): boolean {
  const [, address = '', prefix = '0'] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? []
  const ip = parseIp(address)
  return ip !== undefined && Number(prefix) <= bitsOf(ip.family)
}

function badLabel(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-spec', message)
}
