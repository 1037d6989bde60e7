import { readAddresses } from './http/http-values.ts'
import type { Labels } from './label-values.ts'
import { misplacedLabels, misplacedText } from './misplaced-labels.ts'
import type { ServiceSpec } from './specs.ts'
import { invalidSpec } from './validate-annotations.ts'

/** Label of a service or a container: the sources that may reach its published ports. */
const PORT_SOURCES_LABEL = 'shoal.ports.allow'
/** The label for all ports, or for one by its published number: `shoal.ports.5432.allow`. */
const NAME = /^shoal\.ports\.(?:([1-9]\d{0,4})\.)?allow$/
/** Includes likely mistakes, such as `shoal.port.allow`, which would leave a port open. */
const NEAR_NAME = /^shoal\.ports?\b/i

/** The labels that restrict ports, or are meant to. */
export function portSourceLabels(labels: Labels | undefined): Labels {
  return Object.fromEntries(Object.entries(labels ?? {}).filter(([name]) => NEAR_NAME.test(name)))
}

/** The labels that restrict one of these published ports. */
export function labelsForPorts(labels: Labels | undefined, publishedPorts: readonly number[]): Labels {
  const isMeant = (name: string): boolean => publishedPorts.some(port => (portOfLabel(name) ?? port) === port)
  return Object.fromEntries(Object.entries(portSourceLabels(labels)).filter(([name]) => isMeant(name)))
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
  return name === undefined ? undefined : readAddresses({ name, value: labels[name] ?? '' })
}

/**
 * Refuses labels that would restrict nothing.
 * @param publishedPorts 0 for a port whose number is chosen later
 * @throws ShoalError `invalid-spec`
 */
export function checkPortSources(labels: Labels, publishedPorts: readonly number[]): void {
  for (const [name, value] of Object.entries(portSourceLabels(labels))) {
    if (!NAME.test(name))
      throw invalidSpec(`label ${name} is unknown; write ${PORT_SOURCES_LABEL}, or shoal.ports.PORT.allow for one port`)
    readAddresses({ name, value })
    const port = portOfLabel(name)
    if (publishedPorts.length === 0)
      throw invalidSpec(`label ${name}: no port is published. For a host name, use the label shoal.http.allow`)
    if (port !== undefined && !publishedPorts.includes(port))
      throw invalidSpec(`label ${name}: port ${port} is not published. Name the host's port, not the container's`)
  }
}

/** @throws ShoalError `invalid-spec` */
export function checkServicePortSources(spec: ServiceSpec): void {
  const misplaced = misplacedLabels(spec).find(name => NEAR_NAME.test(name))
  if (misplaced !== undefined) throw invalidSpec(misplacedText(misplaced))
  checkPortSources(spec.annotations?.labels ?? {}, spec.endpoint?.ports.map(port => port.publishedPort) ?? [])
}
